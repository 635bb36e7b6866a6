// A table of command rows with their handlers, searched by name.
#pragma once

#include "base/text.hpp"
#include "commands/spec.hpp"

#include <initializer_list>
#include <vector>

namespace crema::commands {

template <class Handler>
struct row : command_spec {
  row(const command_spec& spec, Handler handler) : command_spec(spec), run(handler) {}
  row(std::string_view row_name, int row_arity, uint64_t row_flags, key_specs row_keys, Handler handler,
      std::string_view row_since, std::string_view row_summary, std::string_view row_tips = {})
      : row({row_name, row_arity, row_flags, row_keys, row_since, row_summary, row_tips}, handler) {}
  row(std::string_view row_name, int row_arity, uint64_t row_flags, key_specs row_keys, Handler handler,
      std::string_view row_since, std::string_view row_summary, convergence row_convergence)
      : row(row_name, row_arity, row_flags, row_keys, handler, row_since, row_summary) {
    converges = row_convergence;
  }

  Handler run;
};

template <class Handler>
class row_table {
public:
  using row_type = row<Handler>;

  /// @param category the ACL categories that the flags do not imply, separated by spaces; may be empty.
  void add(std::string_view group, std::string_view category, std::initializer_list<row_type> rows) {
    add(group, category, 0, rows);
  }

  /// @param flags are added to each row.
  void add(std::string_view group, std::string_view category, uint64_t flags, std::initializer_list<row_type> rows) {
    for (auto x : rows) {
      x.group = group;
      x.category = category;
      auto moves = x.keys.runs[0].is_movable() || x.keys.runs[1].is_movable();
      x.flags |= flags | x.run.implied_flags(x) | (moves ? uint64_t{flag::movablekeys} : 0);
      rows_.push_back(x);
    }
  }

  /// Sorts the rows by name and indexes them. Nothing may be added afterwards.
  void seal() {
    std::sort(rows_.begin(), rows_.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
    by_name_.resize(slots);
    for (auto& x : rows_) {
      x.number = static_cast<size_t>(&x - rows_.data());
      by_name_[slot_of(x.name)] = &x;
    }
  }

  /// Includes the subcommands.
  const std::vector<row_type>& rows() const { return rows_; }

  /// @param name, subcommand in any case. @returns null if there is no such row.
  const row_type* find(std::string_view name, std::string_view subcommand = {}) const {
    constexpr size_t name_bytes_max = 40;
    if (name.size() + subcommand.size() >= name_bytes_max)
      return nullptr;
    char lower[name_bytes_max];
    size_t size = 0;
    for (auto part : {name, std::string_view{"|", subcommand.empty() ? 0U : 1U}, subcommand})
      for (auto x : part)
        lower[size++] = to_lower(x);
    return by_name_[slot_of({lower, size})];
  }

  /// The subcommand that the arguments name, or else the command. @pre There is an argument.
  template <class Arguments>
  const row_type* find_for(const Arguments& args) const {
    const auto* found = find(args.front());
    if (found == nullptr || found->is_subcommand())
      return nullptr;
    const auto* subcommand = found->has(flag::container) && args.size() > 1 ? find(found->name, args[1]) : nullptr;
    return subcommand != nullptr ? subcommand : found;
  }

private:
  static constexpr size_t slots = 4096; // Several times the number of rows.

  /// The slot that has the name, or the free one where it belongs. A command is looked up several times on its way,
  /// and std::unordered_map would take a twentieth of a pipelined GET.
  size_t slot_of(std::string_view name) const {
    size_t slot = 0;
    for (auto x : name)
      slot = (slot * 33 + static_cast<unsigned char>(x)) % slots;
    while (by_name_[slot] != nullptr && by_name_[slot]->name != name)
      slot = (slot + 1) % slots;
    return slot;
  }

  std::vector<row_type> rows_;
  std::vector<const row_type*> by_name_;
};

} // namespace crema::commands
