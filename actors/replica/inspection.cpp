#include "actors/replica/inspection.hpp"

#include "base/text.hpp"
#include "config/json_text.hpp"
#include "protocol/convergent/large/stored_key.hpp"
#include "protocol/convergent/read.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <map>
#include <utility>

namespace crema {

namespace {

using nlohmann::json;

uint64_t live_bytes(const key_outline& x, uint64_t now_ms) {
  uint64_t sum = 0;
  for (const auto& value : x.values)
    sum += expired(value.expires_at, now_ms) ? 0 : value.bytes;
  return sum;
}

json json_of_outline(const key_outline& x, uint64_t now_ms) {
  constexpr size_t values_max = 8;
  // Replicas remove an expired key at different times.
  auto has_expired =
      !x.values.empty() && all_of(x.values, [now_ms](const auto& v) { return expired(v.expires_at, now_ms); });
  json row{
      {"holds", x.holds}, {"digest", fmt::format("{:016x}", has_expired ? 0 : x.digest)}, {"bytes", live_bytes(x, 0)}};
  if (x.elements)
    row["elements"] = *x.elements;
  if (x.values.size() > 1)
    row["siblings"] = x.values.size();
  auto& values = row["values"] = json::array();
  for (const auto& value : x.values) {
    if (values.size() == values_max)
      break;
    values.push_back({{"text", value.text},
                      {"bytes", value.bytes},
                      {"replica", value.id.replica},
                      {"counter", value.id.counter},
                      {"written_ms", to_micros(value.time) / 1000}});
    if (value.expires_at != 0)
      values.back().update({{"expires_at", value.expires_at}, {"expired", expired(value.expires_at, now_ms)}});
  }
  return row;
}

/// The requests of the lane wait meanwhile, so one call examines a bounded number of records.
result<inspect_reply> find_largest(inspected_vnode& vnode, const std::string& after, uint64_t now_ms) {
  constexpr size_t kept = 10, records_max = 5000, bytes_max = size_t{4} << 20, with_parts_max = 32;
  inspect_reply reply;
  std::multimap<size_t, std::pair<std::string, std::string>> by_size;
  std::vector<std::pair<std::string, std::string>> candidates;
  size_t records = 0, examined = 0, bytes = 0;
  CREMA_CHECK(vnode.scan(after, [&](std::string_view key, std::string_view record) {
    if (!record.empty() && vnode.has_parts(record))
      candidates.emplace_back(key, record);
    else if (!record.empty() && (by_size.size() < kept || record.size() > by_size.begin()->first))
      by_size.emplace(record.size(), std::pair{std::string{key}, std::string{record}});
    if (by_size.size() > kept)
      by_size.erase(by_size.begin());
    examined += record.empty() ? 0 : 1;
    bytes += key.size() + record.size();
    if (!key.empty() && (++records >= records_max || bytes >= bytes_max || candidates.size() >= with_parts_max))
      reply.after = key;
    return reply.after.empty();
  }));
  for (auto& [size, candidate] : by_size)
    candidates.push_back(std::move(candidate));
  auto sizes = json::array();
  for (auto& [key, record] : candidates)
    if (auto x = vnode.outline_of(key, record); live_bytes(x, now_ms) > 0) {
      sizes.push_back({{"type", x.holds}, {"bytes", live_bytes(x, now_ms)}});
      if (x.elements)
        sizes.back()["elements"] = *x.elements;
      reply.keys.push_back(std::move(key));
    }
  reply.json = json_text(json{{"examined", examined}, {"sizes", std::move(sizes)}});
  return reply;
}

class leaderless_vnode final : public inspected_vnode {
public:
  leaderless_vnode(const held_vnode& at, storage::store& store, uint64_t now_ms, bool uses_periods)
      : at_(at), store_(store), now_ms_(now_ms), uses_periods_(uses_periods) {}

  result<std::string> read(const std::string& key) override {
    auto stored = store_.get(at_.node.id(), key);
    CREMA_CHECK(to_result(stored.what));
    for (const auto& [id, time] : protocol::writes_in(stored.object.value_or("")))
      writes.add(id);
    return std::move(stored.object).value_or("");
  }

  result<void> scan(const std::string& after, const visitor& visit) override {
    return to_result(store_.scan_with_gaps(at_.node.id(), after, {}, visit).value());
  }

  bool has_parts(std::string_view record) const override {
    return at_.node.rule() == conflict_rule::crdt && protocol::convergent::is_head(record);
  }

  key_outline outline_of(const std::string& key, std::string_view record) override {
    if (at_.node.rule() == conflict_rule::crdt)
      return has_parts(record) ? of_large_key(record) : of_convergent(key, record);
    if (auto x = protocol::decode_lww(record))
      return {x->tombstone ? "tombstone" : "string",
              {{key_outline::beginning_of(x->value), x->value.size(), x->id, x->time, x->expires_at}},
              std::nullopt,
              x->tombstone ? 0 : protocol::digest_lww(x)};
    auto all = protocol::view_siblings(record);
    if (!all)
      return {"damaged record"};
    key_outline x{all->siblings.empty() ? "tombstone" : "string", {}, std::nullopt, protocol::digest_siblings(*all)};
    protocol::keep_live_siblings(*all, 0);
    for (const auto& s : all->siblings)
      x.values.push_back({key_outline::beginning_of(s.value), s.value.size(), s.id, s.time, s.expires_at});
    return x;
  }

  protocol::dot_clock writes; // Those of the key that was read.

private:
  static key_outline of_large_key(std::string_view record) {
    auto head = protocol::convergent::large_head::of(record);
    if (!head)
      return {"damaged record"};
    constexpr std::array<const char*, 3> types{"set", "zset", "hash"}; // As large_head::kinds.
    const auto* most = std::max_element(head->counted.begin(), head->counted.end(),
                                        [](const auto& a, const auto& b) { return a.count < b.count; });
    return {types.at(static_cast<size_t>(most - head->counted.begin())),
            {{"", head->bytes, {}, most->time}},
            most->count,
            head->hash};
  }

  key_outline of_convergent(const std::string& key, std::string_view record) const {
    auto object = at_.node.expanded(record, nullptr, uses_periods_);
    auto shown = object ? protocol::convergent::visible(*object, now_ms_) : std::nullopt;
    if (shown && !shown->exists && at_.role != protocol::vnode_role::owner)
      return {"change", {}, std::nullopt, 1}; // A hint may only remove members, or set an expiry.
    if (!shown || !shown->exists)
      return {shown ? "tombstone" : "damaged record"};
    auto type = static_cast<commands::value_type>(shown->type);
    auto is_string = type == commands::value_type::string;
    protocol::change members{protocol::change::kind::collection, key};
    if (!is_string)
      members.commands.push_back(protocol::command_for_members(type, shown->value));
    return {std::string{commands::type_name(type)},
            {{is_string ? key_outline::beginning_of(shown->value) : key_outline::text_of(members),
              shown->value.size(),
              {},
              shown->time,
              shown->expires_at}},
            is_string ? std::nullopt : std::optional{shown->members},
            protocol::not_zero(storage::object_cache::hash(shown->value) + shown->expires_at)};
  }

  const held_vnode& at_;
  storage::store& store_;
  uint64_t now_ms_;
  bool uses_periods_;
};

const char* state_in_words(const held_vnode& at) {
  using state = protocol::vnode_state;
  return at.role != protocol::vnode_role::owner ? "holds hints"
         : at.state == state::complete          ? "complete"
         : at.state == state::damaged           ? "damaged"
         : at.state == state::catching_up       ? "catching up"
                                                : "being filled";
}

} // namespace

std::string key_outline::beginning_of(std::string_view bytes) {
  constexpr size_t shown_max = 200;
  bytes = bytes.substr(0, shown_max);
  auto is_control = [](unsigned char c) { return (c < ' ' && c != '\n' && c != '\t') || c == 0x7f || c >= 0xf8; };
  if (none_of(bytes, is_control))
    return std::string{bytes};
  return joined(bytes, "", [](unsigned char c) {
    return c >= ' ' && c < 0x7f ? std::string(1, static_cast<char>(c)) : fmt::format("\\x{:02x}", c);
  });
}

std::string key_outline::text_of(const protocol::change& x) {
  return beginning_of(joined(x.commands, " ", [](const commands::arguments& words) {
    return joined(std::vector<std::string>{std::next(words.begin()), words.end()}, " ");
  }));
}

result<inspect_reply> inspect_vnode(inspected_vnode& vnode, json standing, const inspect_request& request,
                                    uint64_t now_ms) {
  if (request.finds_largest)
    return standing["state"] == "complete" ? find_largest(vnode, request.key, now_ms)
                                           : fail(errc::no_quorum, "its copy is not complete");
  CREMA_TRY(auto record, vnode.read(request.key));
  standing.update(json_of_outline(record.empty() ? key_outline{} : vnode.outline_of(request.key, record), now_ms));
  return inspect_reply{message_version_newest, json_text(standing)};
}

result<inspect_reply> inspect_leaderless(vnode_table& vnodes, group_commit& commit, const inspect_request& request,
                                         uint64_t now_ms) {
  const auto* at = vnodes.get(request.vnode());
  inspect_reply reply;
  if (at != nullptr) {
    leaderless_vnode vnode{*at, commit.store(), now_ms, vnodes.ring().uses_periods()};
    json standing{{"state", state_in_words(*at)}};
    if (at->former)
      standing["role"] = "former owner";
    CREMA_TRY(reply, inspect_vnode(vnode, std::move(standing), request, now_ms));
    reply.clock = at->node.clock().encode();
    reply.writes = vnode.writes.encode();
  }
  reply.replica = vnodes.self();
  return reply;
}

} // namespace crema
