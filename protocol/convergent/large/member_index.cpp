#include "protocol/convergent/large/member_index.hpp"

#include "base/pause_point.hpp"
#include "commands/collections/hash_fields.hpp"
#include "commands/collections/sorted_set.hpp"
#include "commands/convergence.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/convergent/view.hpp"
#include "protocol/data/page.hpp"
#include "protocol/modes/strong/request.hpp"

namespace crema::protocol::convergent {

namespace {

commands::tree::element by_score(std::string_view member, std::string_view stored) {
  return commands::sorted_set::index_element(member, commands::sorted_set::score_in(stored));
}

/// The read that lists what a ZREMRANGEBY command removes.
commands::arguments listing_of(std::string_view trim, commands::arguments args) {
  args.front() = trim == "zremrangebyrank" ? "zrange" : trim == "zremrangebylex" ? "zrangebylex" : "zrangebyscore";
  return args;
}

} // namespace

member_index::member_index(row_changes& rows, uint64_t index_id, slot_kind kind) : rows_(rows), kind_(kind) {
  head_.numbers.tree_id = row_prefix(index_id) + static_cast<char>(kind);
  auto row = rows.get(head_.numbers.tree_id);
  if (row.empty())
    return;
  auto page = decode_page(row);
  auto head = page ? commands::collection_head::decode(page->body) : std::nullopt;
  if (!head)
    throw damaged_rows{};
  head_ = std::move(*head);
}

std::string member_index::stored_value(const slot_content& visible) {
  auto computed = computed_value(kind_, visible);
  auto value = computed ? *computed : shown_cell(visible).value;
  if (kind_ != slot_kind::hash)
    return std::string{value};
  auto position = totals_of({kind_}, visible).position;
  head_.meta =
      commands::hash_meta{std::max(commands::hash_meta::decode(head_.meta).next_serial, position + 1)}.encode();
  return commands::stored_field(position, value);
}

void member_index::put(std::string_view member, const slot_content& visible) {
  std::optional<std::string> old, value;
  if (visible.cells.empty() && visible.runs.empty()) {
    old = tree_at(0).erase(commands::member_key(member));
  } else {
    value = stored_value(visible);
    tree_at(0).update(commands::member_key(member), [&](std::optional<std::string_view> found) {
      old = found;
      return old == value ? std::nullopt : value;
    });
  }
  has_changed_ |= old != value;
  if (kind_ != slot_kind::zset || old == value)
    return;
  if (old)
    tree_at(1).erase(by_score(member, *old).first);
  if (value) {
    auto [key, sign] = by_score(member, *value);
    tree_at(1).put(key, sign);
  }
}

void member_index::collect(std::string_view member, const slot_content& visible) {
  auto value = stored_value(visible);
  if (kind_ == slot_kind::zset)
    commands::metered_push(meter_, collected_[1], by_score(member, value));
  commands::metered_push(meter_, collected_[0], {commands::member_key(member), std::move(value)});
  has_changed_ = true;
}

void member_index::save() {
  if (!has_changed_)
    return;
  for (size_t i = 0; i < collected_.size() && !collected_.at(i).empty(); ++i) {
    commands::metered_sort(meter_, collected_.at(i), 0, [](const auto& a, const auto& b) { return a.first < b.first; });
    tree_at(i).append_all(collected_.at(i));
    commands::metered_clear(meter_, collected_.at(i));
  }
  for (const auto& [name, x] : pages_.take_changes())
    save_page(name, x);
  save_page(head_.numbers.tree_id, {commands::page_change::kind::changed, head_.encode()});
}

void member_index::save_page(const std::string& name, const commands::page_change& x) {
  if (x.what == commands::page_change::kind::erased)
    return rows_.put(name, {});
  auto old = x.what == commands::page_change::kind::created ? "" : rows_.get(name);
  auto base = decode_page(old);
  if (base && base->body == x.bytes)
    return;
  auto record = page_record(base, {0, base ? base->stamp.counter + 1 : 0}, x.bytes);
  auto page = join_page(old, record).value_or("");
  rows_.put(name, std::move(page), is_patch(record) ? record : "");
}

slot_names member_index::first_members(size_t count, const slot_names& excluded) {
  slot_names found;
  tree_at(0).visit_all([&](std::string_view key, std::string_view /*value*/) {
    if (auto name = slot_name{kind_, commands::member_of(key)}.encode(); !excluded.contains(name))
      found.insert(std::move(name));
    return found.size() < count;
  });
  return found;
}

std::optional<std::string> member_index::answer(const query& asked, slot_names& trimmed) {
  auto request = strong::decode_request(asked.request);
  if (!request)
    return std::nullopt;
  expires_at_ = asked.expires_at;
  commands::keyspace keys{*this, asked.now_ms, {commands::collection_support::on_request, 0, asked.seed}};
  std::string replies;
  auto run = [&](const commands::arguments& args) {
    try {
      commands::check_request_bytes(replies.size());
      return commands::run(args, keys);
    } catch (commands::request_aborted& x) {
      return commands::reply::error(std::move(x.error));
    }
  };
  for (const auto& args : request->commands) {
    const auto* command = args.empty() ? nullptr : commands::data_commands().find_for(args);
    if (command == nullptr || !command->accepts(args.size()) || !command->has(commands::flag::converges))
      continue; // The coordinator reports the error.
    auto access = commands::access_of(*command, {args, 0});
    auto trims = access.what == commands::effect::trims;
    auto found = run(trims ? listing_of(command->name, args) : args);
    if (trims) {
      if (!request->transaction && found.items.size() > selection::trimmed_max)
        found.items.resize(selection::trimmed_per_step);
      for (const auto& x : found.items) {
        meter_.charge_items();
        trimmed.insert(slot_name{kind_, x.text}.encode());
      }
      if (request->transaction) // Later commands see the removal.
        run(args);
    }
    pause_scope pauses{meter_};
    if (access.needs_all)
      byte_writer{replies}.bytes(strong::encode_and_free(std::move(found)));
  }
  return replies;
}

std::optional<commands::entry> member_index::read(const std::string& /*key*/) {
  return commands::entry{head_.encode(), expires_at_, static_cast<commands::value_type>(static_cast<int>(kind_) - 1)};
}

std::string member_index::read_page(const std::string& name) {
  auto row = rows_.get(name);
  auto page = decode_page(row);
  if (!page)
    throw damaged_rows{};
  row.erase(0, row.size() - page->body.size());
  return row;
}

/// For a collection that a query creates, and that is never stored.
std::string member_index::new_tree_id() { return row_prefix(0) + row_prefix(++scratch_trees_); }

} // namespace crema::protocol::convergent
