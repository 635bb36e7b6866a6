#include "apps/import/key_parts.hpp"

#include "base/whole_number.hpp"
#include "commands/numbers.hpp"
#include "config/json_reader.hpp"

#include <cmath>

namespace crema::cli::importer {

namespace {

namespace rdb = commands::rdb;
using commands::stream_id;

uint8_t heat_after_idle(uint32_t seconds) {
  constexpr double steps_per_doubling = 7;
  return static_cast<uint8_t>(UINT8_MAX - steps_per_doubling * std::log2(seconds + 1.0));
}

class part_cutter final : public rdb::visitor {
public:
  /// @param restored replaces the name and expiry of the key, which a payload lacks.
  part_cutter(source_handler& out, std::function<result<void>()> after_part, const key_part* restored = nullptr)
      : out_(out), after_part_(std::move(after_part)), restored_(restored) {}

  result<void> aux(std::string_view name, std::string_view value) override {
    if (name == "key-idle")
      next_heat_ = heat_after_idle(protocol::parse_whole<uint32_t>(value).value_or(UINT32_MAX));
    else if (name == "key-frequency")
      next_heat_ = next_frequency_ = static_cast<uint8_t>(protocol::parse_whole<uint32_t>(value).value_or(0));
    else
      out_.on_aux(name, value);
    return {};
  }

  result<void> function(std::string_view code) override { return out_.on_function(std::string{code}); }

  result<void> unsupported(const rdb::unsupported_item& item) override {
    if (item.key || restored_ != nullptr)
      report(item.db, restored_ != nullptr ? restored_->key : std::string{*item.key}, item.description);
    else
      out_.on_unsupported(std::nullopt, item.description);
    return {};
  }

  result<void> begin_key(const rdb::key_header& key) override {
    part_ = restored_ != nullptr ? *restored_ : key_part{key.db, std::string{key.name}, {}, {}};
    part_.heat = std::exchange(next_heat_, 0);
    part_.frequency = std::exchange(next_frequency_, 0);
    part_.content.type = commands::type_name(key.type);
    if (key.expires_at_ms)
      part_.content.expires_at = static_cast<uint64_t>(std::max<int64_t>(*key.expires_at_ms, 1));
    weight_ = 0;
    if (auto flaw = flaw_of_key(part_.key); !flaw.empty())
      cancel(flaw);
    if (key.expires_at_ms && is_held(part_.content.expires_at))
      cancel(reserved_time);
    return {};
  }

  result<void> end_key(const rdb::position& /*after*/) override { return pass_on(std::move(part_)); }

  result<void> string_value(std::string_view value) override {
    if (value.size() > value_bytes_max)
      cancel("a string of more than 16 MiB");
    else
      part_.value = value;
    return {};
  }

  result<void> list_element(std::string_view element) override { return add("rpush", {element}); }
  result<void> set_member(std::string_view member) override { return add("sadd", {member}); }

  result<void> zset_member(std::string_view member, double score) override {
    return add("zadd", {commands::double_text(score), member});
  }

  result<void> hash_field(std::string_view field, std::string_view value, uint64_t expires_at_ms) override {
    CREMA_CHECK(add("hset", {field, value}));
    if (expires_at_ms != 0 && !part_.content.cancelled)
      expiring_[expires_at_ms].emplace_back(field);
    return {};
  }

  result<void> stream_entry(stream_id id, const std::vector<std::string_view>& fields) override {
    command_words command{"xadd", id.text()};
    command.insert(command.end(), fields.begin(), fields.end());
    return add_command(std::move(command));
  }

  result<void> stream_state(const rdb::stream_counters& x) override {
    if (x.length == 0) // XSETID needs an existing stream.
      CREMA_CHECK(add_command({"xadd", "maxlen", "0", "0-1", "", ""}));
    return add_command({"xsetid", x.last_id.text(), "entriesadded", std::to_string(std::max(x.entries_added, x.length)),
                        "maxdeletedid", std::min(x.max_deleted_id, x.last_id).text()});
  }

  result<void> stream_group(std::string_view name, stream_id last_id, std::optional<int64_t> entries_read) override {
    group_ = name;
    return add_command(
        {"xgroup", "create", group_, last_id.text(), "entriesread", std::to_string(entries_read.value_or(-1))});
  }

  result<void> stream_consumer(std::string_view name, uint64_t /*seen_ms*/, uint64_t /*active_ms*/) override {
    consumer_ = name;
    return add_command({"xgroup", "createconsumer", group_, consumer_});
  }

  result<void> stream_pending(stream_id id, uint64_t delivered_ms, uint64_t deliveries) override {
    return add_command(
        {"kv.xpending", group_, consumer_, id.text(), std::to_string(delivered_ms), std::to_string(deliveries)});
  }

private:
  static constexpr size_t part_weight_max = size_t{256} << 10, word_weight = 40, command_words_max = 1000;

  void report(uint64_t db, const std::string& key, const std::string& what) {
    out_.on_unsupported(db, "key " + config::quoted(key) + ": " + what);
  }

  void cancel(const std::string& flaw) {
    if (!std::exchange(part_.content.cancelled, true))
      report(part_.db, part_.key, flaw);
    part_.content.commands.clear();
    expiring_.clear();
  }

  result<void> pass_on(key_part&& part) {
    for (auto& [at, fields] : std::exchange(expiring_, {})) {
      fields.insert(fields.begin(), {"hpexpireat", std::to_string(at), "fields", std::to_string(fields.size())});
      part.content.commands.push_back(std::move(fields));
    }
    CREMA_CHECK(out_.on_part(std::move(part)));
    return after_part_();
  }

  /// Begins the next part if this one is full. @returns false if the key is cancelled.
  template <class Words>
  result<bool> make_room_for(const Words& words) {
    size_t weight = 0;
    for (const auto& word : words) {
      weight += word.size() + word_weight;
      if (word.size() > value_bytes_max)
        cancel("an element of more than 16 MiB");
    }
    if (weight > command_weight_max || words.size() >= 1'000'000)
      cancel("a stream entry of more than 48 MiB or 500,000 fields");
    auto& content = part_.content;
    if (content.cancelled)
      return false;
    if (weight_ > 0 && weight_ + weight > part_weight_max) {
      collection_part full{content.type, content.number++,   false,
                           false,        content.expires_at, std::exchange(content.commands, {})};
      CREMA_CHECK(pass_on({part_.db, part_.key, {}, std::move(full), part_.heat}));
      weight_ = 0;
    }
    weight_ += weight;
    return true;
  }

  result<void> add(const char* name, std::initializer_list<std::string_view> words) {
    CREMA_TRY(auto goes_on, make_room_for(words));
    auto& all = part_.content.commands;
    if (goes_on && (all.empty() || all.back().size() > command_words_max))
      all.push_back({name});
    if (goes_on)
      all.back().insert(all.back().end(), words.begin(), words.end());
    return {};
  }

  result<void> add_command(command_words command) {
    CREMA_TRY(auto goes_on, make_room_for(command));
    if (goes_on)
      part_.content.commands.push_back(std::move(command));
    return {};
  }

  source_handler& out_;
  std::function<result<void>()> after_part_;
  const key_part* restored_;
  key_part part_;
  std::map<uint64_t, command_words> expiring_; // The fields of this part, by their deadline.
  size_t weight_ = 0;
  uint8_t next_heat_ = 0, next_frequency_ = 0;
  std::string group_, consumer_;
};

struct payload_handler final : source_handler {
  result<void> on_part(key_part&& part) override { return take(std::move(part)); }
  void on_unsupported(std::optional<uint64_t> /*db*/, const std::string& what) override {
    if (unsupported.empty())
      unsupported = what;
  }

  std::function<result<void>(key_part&&)> take;
  std::string unsupported;
};

} // namespace

std::string flaw_of_key(const std::string& key) {
  constexpr std::string_view reserved_prefix = "\xff\xfe\xc0page\xf5"; // See docs/reference/differences.md.
  return key.empty()                                             ? "an empty name"
         : key.size() > key_bytes_max                            ? "a name of more than 64 KiB"
         : key == marker_key || key.starts_with(reserved_prefix) ? "a name that crema reserves"
                                                                 : "";
}

result<void> read_rdb(rdb::source& in, source_handler& out, const std::function<result<void>()>& after_part) {
  part_cutter cutter{out, after_part};
  CREMA_CHECK(rdb::read_file(in, cutter));
  return {};
}

result<std::string> read_restored(std::string_view payload, const std::string& key, uint64_t expires_at,
                                  const std::function<result<void>(key_part&&)>& on_part) {
  payload_handler out;
  out.take = on_part;
  key_part restored;
  restored.key = key;
  restored.content.expires_at = expires_at;
  part_cutter cutter{out, [] { return result<void>{}; }, &restored};
  CREMA_CHECK(rdb::read_payload(payload, cutter));
  return std::move(out.unsupported);
}

std::vector<command_words> commands_for_part(key_part&& part, uint64_t expires_at) {
  std::vector<command_words> all;
  auto& content = part.content;
  if (content.cancelled) {
    if (content.number > 1)
      all.push_back({"DEL", part.key});
    return all;
  }
  if (part.is_string()) {
    auto& set = all.emplace_back(command_words{"SET", part.key});
    set.push_back(std::move(part.value));
    if (expires_at > 0)
      set.insert(set.end(), {"PXAT", std::to_string(expires_at)});
    return all;
  }
  if (content.number == 1)
    all.push_back({"DEL", part.key});
  for (auto& command : content.commands)
    all.push_back(with_key(std::move(command), part.key));
  if (content.last && expires_at > 0)
    all.push_back(expiry_command(part.key, expires_at));
  return all;
}

command_words deadlines_question(const std::string& key, command_words fields) {
  fields.insert(fields.begin(), {"HPEXPIRETIME", key, "FIELDS", std::to_string(fields.size())});
  return fields;
}

} // namespace crema::cli::importer
