// What a primary or backup holds, for operators (actors/replica/inspection.hpp).
#include "actors/modes/strong/strong_rules.hpp"
#include "actors/replica/inspection.hpp"
#include "commands/collections/paged_string.hpp"
#include "commands/table.hpp"
#include "protocol/modes/strong/records.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace crema {

namespace {

class inspected_partition final : public inspected_vnode {
public:
  explicit inspected_partition(strong_store& store) : store_(store) {}

  result<std::string> read(const std::string& key) override {
    return protocol::strong::is_page_name(key) ? "" : store_.read(key);
  }

  result<void> scan(const std::string& after, const visitor& visit) override {
    store_.scan(after, visit);
    return {};
  }

  bool has_parts(std::string_view record) const override {
    auto x = protocol::skim_lww(record);
    return x && protocol::strong::needs_pages(*x);
  }

  key_outline outline_of(const std::string& key, std::string_view record) override {
    auto x = protocol::decode_lww(record);
    if (!x)
      return {"damaged record"};
    auto type = protocol::strong::type_of(*x);
    key_outline outline{
        std::string{commands::type_name(type)},
        {{x->head_type ? "" : key_outline::beginning_of(x->value), x->value.size(), x->id, x->time, x->expires_at}},
        std::nullopt,
        protocol::digest_lww(x)};
    if (!x->head_type)
      return outline;
    try {
      one_key stored{store_, protocol::strong::entry_of(*x)};
      commands::keyspace keys{stored, 0};
      auto described = commands::describe_key(key, keys);
      if (type != commands::value_type::string)
        outline.elements = static_cast<uint64_t>(described.items.at(1).number);
      outline.values.front().bytes = static_cast<uint64_t>(described.items.at(2).number);
      constexpr size_t read_bytes = 1024; // More than an outline shows.
      outline.values.front().text =
          type == commands::value_type::string
              ? key_outline::beginning_of(commands::read_string(keys, keys.find(key), 0, read_bytes))
              : key_outline::text_of(protocol::change_of_record(key, record));
    } catch (const commands::request_aborted&) { // A copy that is being filled can have a head without its pages.
      outline.values.front().text = "(some of its pages are missing)";
    }
    return outline;
  }

private:
  class one_key final : public commands::stored_keys {
  public:
    one_key(strong_store& store, commands::entry holds) : store_(store), holds_(std::move(holds)) {}
    std::optional<commands::entry> read(const std::string& /*key*/) override { return holds_; }
    std::string read_page(const std::string& name) override {
      auto record = store_.read(protocol::strong::full_page_name(name));
      auto page = protocol::decode_page(record);
      if (!page)
        throw commands::request_aborted{};
      return std::string{page->body};
    }

  private:
    strong_store& store_;
    commands::entry holds_;
  };

  strong_store& store_;
};

} // namespace

result<inspect_reply> strong_rules::inspect_keys(const inspect_request& request) {
  auto* x = held_.find(request.vnode());
  if (x == nullptr || !x->partition)
    return inspect_reply{};
  const auto& copy = x->partition->copy();
  const auto* state = !copy.lost().empty() ? "damaged" : copy.whole() ? "complete" : "catching up";
  inspected_partition vnode{x->store};
  auto reply =
      inspect_vnode(vnode, {{"state", state}, {"log", fmt::format("{}.{}", copy.last().term, copy.last().index)}},
                    request, context_.env().wall_ms());
  return x->store.has_failed() ? fail(errc::storage_failure, "its disk cannot be read") : reply;
}

} // namespace crema
