#include "protocol/modes/strong/primary/read_ahead.hpp"

#include "commands/convergence.hpp"
#include "protocol/data/object.hpp"
#include "protocol/modes/strong/transactions/request_plan.hpp"

namespace crema::protocol::strong {

/// The records that are in memory. Commands run on them without effect.
class read_ahead::scout final : public stored_keys {
public:
  scout(const read_ahead& of, const std::string& cold, size_t loads_max, const peek_fn& peek)
      : of_(of), peek_(peek), cold_{cold}, loads_max_(loads_max) {}

  bool has_to_stop() {
    constexpr tunable<uint64_t> units_max{1'000'000, 1, 10'000};
    return cold_.size() > loads_max_ || meter().spent() >= units_max();
  }

  /// Empty if the record is absent or cold.
  std::string record(const std::string& name) {
    meter().charge(commands::stored_read_units + name.size());
    auto found = !cold_.contains(name) ? peek_(name) : std::nullopt;
    if (!found)
      cold_.insert(name);
    meter().charge_bytes(found ? found->size() : 0);
    return std::move(found).value_or("");
  }

  std::optional<entry> read(const std::string& key) override {
    const auto& settings = of_.settings_;
    auto object = settings.is_whole_bucket() || settings.has_key(key) ? record(key) : "";
    auto x = decode_lww(object);
    return x ? std::optional{entry_of(*x)} : std::nullopt;
  }

  std::string read_page(const std::string& name) override {
    auto stored = has_to_stop() ? "" : record(full_page_name(name));
    auto page = decode_page(stored);
    if (!page)
      throw commands::request_aborted{};
    return std::string{page->body};
  }

  void try_command(const arguments& args) {
    commands::keyspace_options options;
    options.collections = commands::collection_support::enabled;
    keyspace scratch{*this, of_.wall_.ms, options};
    try {
      commands::run(args, scratch);
    } catch (const commands::request_aborted&) { // It has met a cold page, which is on its way now.
    }
  }

private:
  const read_ahead& of_;
  const peek_fn& peek_;
  std::set<std::string> cold_;
  size_t loads_max_;
};

void read_ahead::go_on(const std::string& cold, size_t loads_max, const peek_fn& peek) {
  constexpr size_t passes_max = 4; // Each gets one level deeper into the trees.
  if (passes_ == passes_max)
    return;
  scout keys{*this, cold, loads_max, peek};
  if (!visit_records(keys))
    return;
  for (; needs_.commands != nullptr && commands_ < needs_.commands->size(); ++commands_, parts_ = 0)
    if (keys.has_to_stop() || !visit_command(keys, (*needs_.commands)[commands_]))
      return;
  ++passes_;
  records_ = commands_ = 0;
}

bool read_ahead::visit_records(scout& keys) {
  auto key_count = needs_.keys != nullptr ? needs_.keys->size() : 0;
  for (; records_ < key_count + (needs_.pages != nullptr ? needs_.pages->size() : 0); ++records_) {
    if (keys.has_to_stop())
      return false;
    keys.record(records_ < key_count ? (*needs_.keys)[records_]
                                     : full_page_name((*needs_.pages)[records_ - key_count]));
  }
  return true;
}

bool read_ahead::visit_command(scout& keys, const arguments& args) {
  auto names = declared_keys_of(args);
  if (names.size() == 1) {
    auto head = keys.read(*names.front());
    return !head || !head->is_head() || visit_pages(keys, args, *names.front(), head->type);
  }
  for (; parts_ < names.size() && !keys.has_to_stop(); ++parts_)
    keys.read(*names[parts_]);
  return parts_ == names.size();
}

bool read_ahead::visit_pages(scout& keys, const arguments& args, const std::string& key, commands::value_type type) {
  using commands::value_type;
  constexpr size_t short_arguments_max = 16;
  const auto* command = commands::data_commands().find_for(args);
  if (command == nullptr) // A script.
    return true;
  auto members = commands::access_of(*command, {args, 0}).members;
  if (members.size() < 2) {
    if (command->has(commands::flag::fast) && args.size() <= short_arguments_max)
      keys.try_command(args);
    return true;
  }
  const auto* look_up = type == value_type::hash ? "hexists" : type == value_type::set ? "sismember" : "zscore";
  for (; parts_ < members.size() && !keys.has_to_stop(); ++parts_)
    keys.try_command({look_up, key, std::string{members[parts_]}});
  return parts_ >= members.size();
}

} // namespace crema::protocol::strong
