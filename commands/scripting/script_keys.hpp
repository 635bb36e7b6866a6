// The keys as a script sees them. What it changes stays here until keep(), so that a script can be given up.
#pragma once

#include "commands/script_call.hpp"
#include "commands/script_pops.hpp"
#include "commands/script_reads.hpp"
#include "commands/scripting/script_settings.hpp"
#include "commands/table.hpp"

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace crema {

class script_keys final : commands::stored_keys {
public:
  /// @param all, is_client_command, ask_node outlive it.
  script_keys(commands::keyspace& all, bool read_only, const script_name_check& is_client_command,
              const script_node_commands& ask_node);
  ~script_keys() override;

  /// All other keys are refused, unless they match a pattern among the entries that deny() has got.
  void allow_only(std::set<std::string> keys);
  /// These commands are refused.
  void deny(std::vector<std::string> commands) { denied_ = std::move(commands); }
  /// KEYS, FLUSHDB and their like are refused.
  void refuse_all_keys() { all_refused_ = true; }
  /// The script may add data on a disk that is at its reserve, and above the budget.
  void allow_oom() { changes_.may_use_reserve = true; }
  /// True if the budget does not let the script add data. One that declares flags and may write is then not begun.
  bool is_over_budget() const { return changes_.options().is_over_budget && !changes_.may_use_reserve && !read_only_; }
  work_meter& meter() override { return all_.meter(); }
  /// See keyspace_options::script_goes_on.
  const std::function<bool()>* goes_on() const { return all_.options().script_goes_on; }
  uint64_t draw_seed() { return changes_.random_below(UINT64_MAX); }
  bool wanted_all_keys() const { return all_wanted_; }

  /// What redis.call does. Errors are worded as Redis does for scripts.
  commands::reply run(const commands::arguments& args);
  /// Do the user's permissions let redis.call run the command? Nothing: there is no such command.
  std::optional<bool> permits(const commands::arguments& args);
  /// Hands over what was changed. @returns the script's result, with what it has published.
  commands::reply keep(commands::reply result);
  /// The memory for changes and messages. Keys that were only read do not count, because the keyspace keeps few of
  /// them.
  size_t bytes() const { return published_bytes_ + changes_.held_bytes(); }

private:
  std::optional<commands::entry> read(const std::string& key) override;
  std::string sample(uint64_t seed) override { return all_.sample(seed); }
  bool is_whole_bucket() override { return all_.is_whole_bucket(); }
  commands::listed_page list(const listed_range& range, size_t count) override { return all_.list(range, count); }
  uint64_t cursor_after(const scan_place& place, uint64_t previous) override {
    return all_.cursor_after(place, previous);
  }
  scan_place place_of_cursor(uint64_t cursor) override { return all_.place_of_cursor(cursor); }
  std::string read_page(const std::string& name) override { return all_.pages().read_page(name); }
  std::string new_tree_id() override { return all_.pages().new_tree_id(); }
  std::optional<uint64_t> count() override { return all_.count(); }
  bool may_flush() override { return all_.may_flush(); }
  bool may_have_pages(const std::string& key) override { return all_.may_have_pages(key); }
  result<void> check_permission(const commands::data_command& command, const commands::arguments& args);
  commands::reply run_without_keys(const commands::arguments& args);
  commands::reply publish(const commands::arguments& args);
  result<commands::reply> select(const commands::arguments& args) const;
  result<commands::reply> wait(const commands::arguments& args) const;
  result<commands::reply> memory_usage(const commands::arguments& args);
  result<void> check_memory_usage(const commands::arguments& args) const;
  result<void> check_pubsub(const commands::arguments& args) const;
  bool may_publish(std::string_view channel) const;
  bool is_disabled(std::string_view command) const;
  result<void> check_not_denied(std::string_view command) const;
  /// @param use of commands::key_use.
  bool is_allowed(const std::string& key, unsigned use) const;

  commands::keyspace& all_;
  commands::keyspace changes_;
  bool read_only_;
  const script_name_check& is_client_command_;
  const script_node_commands& ask_node_;
  bool all_refused_ = false, all_wanted_ = false, has_flushed_ = false;
  std::optional<std::set<std::string>> allowed_;
  std::vector<std::string> denied_;
  std::vector<commands::key_pattern> patterns_;
  std::vector<commands::reply> published_; // Channel and text in turns.
  size_t published_bytes_ = 0;
  commands::script_pops pops_;
  commands::script_reads reads_; // Only for a client that tracks keys.
};

} // namespace crema
