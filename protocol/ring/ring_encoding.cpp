// The layouts state the stored bytes, for both directions (base/byte_layout.hpp). A ring that was read is then checked.
#include "protocol/ring/ring_encoding.hpp"

#include "base/byte_layout.hpp"
#include "protocol/ring/ring_features.hpp"
#include "protocol/ring/slot.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {

using stored_roles = std::map<vnode_id, strong::partition_roles>;

/// The oldest format that can hold the ring, so that older releases read it for as long as possible.
ring_format::id format_of(const ring& x) {
  auto oldest = ring_format::plain;
  for (const auto& feature : features_of(x))
    oldest = std::max(oldest, feature.format);
  return oldest;
}

template <class Io, class Members>
void members_layout(Io& io, Members& members, uint8_t format) {
  io.list(members, [&](auto& m) {
    io(m.id, m.name, m.host, m.zone, m.weight);
    if (format != ring_format::first)
      io(as_be16(m.peer_port), as_be16(m.resp_port), as_u64(m.directory), m.state, m.named);
    if (format >= ring_format::sites)
      io(m.expelled);
  });
}

template <class Io, class Groups>
void groups_layout(Io& io, Groups& groups) {
  io.list(groups, [&](auto& g) { io(g.name, g.nodes); });
}

/// @param x quorums, or a bucket.
template <class Io, class Quorums>
void quorums_layout(Io& io, Quorums& x, uint8_t format) {
  io(x.n, x.r, x.w);
  if (format >= ring_format::sites)
    io(as_u8(x.zones.n_per_zone), x.zones.local_r, x.zones.local_w);
}

template <class Io, class Buckets>
void buckets_layout(Io& io, Buckets& buckets, uint8_t format) {
  io.list(buckets, [&](auto& b) {
    io(as_be16(b.id), as_be16(b.db), b.name, b.mode);
    quorums_layout(io, b, format);
    io(b.conflict, b.sloppy, b.durability, b.read_repair);
    if (io.has(b.other))
      quorums_layout(io, *b.other, format);
    io(b.created);
    if (format >= ring_format::roles)
      io(b.in_one_partition);
    if (format >= ring_format::min_in_sync)
      io(as_u8(b.min_in_sync));
    if (format >= ring_format::budgets)
      io(b.maxmemory, b.maxmemory_policy);
    if (format >= ring_format::pipelines)
      io(b.ordered_pipelines);
    if (format >= ring_format::sites)
      io(b.primary_zone);
    if (format >= ring_format::sharding) {
      bucket_id predecessor = b.predecessor ? *b.predecessor + 1 : 0;
      io(b.stage, predecessor, b.shards);
      if constexpr (Io::reads)
        b.predecessor = predecessor != 0 ? std::optional<bucket_id>{predecessor - 1} : std::nullopt;
    }
    if (format >= ring_format::owner_quorums)
      io(as_u8(b.pr), as_u8(b.pw));
    if (format >= ring_format::changes)
      io(b.keep_changes_s, b.keep_changes_bytes);
  });
}

template <class Io, class Roles>
void roles_layout(Io& io, Roles& roles) {
  io.list(roles, [&](auto& entry) {
    auto& [vnode, x] = entry;
    io(vnode, x.since, x.term, x.primary, x.in_sync, x.deposed);
  });
}

template <class Io, class Ring>
void ring_layout(Io& io, Ring& x, uint8_t format) {
  io(x.epoch);
  members_layout(io, x.members, format);
  io(x.owners);
  if (format == ring_format::first)
    return;
  io(x.next, x.former);
  for (size_t p = 0; p < x.owners.size(); ++p) {
    if constexpr (Io::reads)
      io(x.since.emplace_back());
    else
      io(x.since_of(static_cast<partition_id>(p)));
  }
  io(as_u64(x.origin), x.next_id);
  io.list(x.removed, [&](auto& m) { io(m.id, m.name, as_u64(m.directory)); });
  groups_layout(io, x.groups);
  buckets_layout(io, x.buckets, format);
  if (format >= ring_format::sharding) {
    buckets_layout(io, x.hidden, format);
    if (auto& job = x.sharding; io.has(job))
      io(job->id, as_be16(job->source), as_be16(job->target), job->term, job->paused, job->has_failed, job->note);
  }
  io(as_be16(x.next_bucket));
  if (format >= ring_format::roles)
    roles_layout(io, x.roles);
  if (format >= ring_format::users)
    io(x.users);
  if (format >= ring_format::settings) {
    if constexpr (Io::reads)
      x.settings = ring_settings::read(io.in);
    else
      x.settings.write(io.out);
  }
  if (format >= ring_format::sites)
    io(x.last_vacating);
  if (format >= ring_format::kept)
    io(x.kept, x.kept_beside, x.unsettled);
  if (auto& job = x.job; io.has(job)) {
    io(job->id, job->paused, job->changes);
    members_layout(io, job->members_before, format);
    groups_layout(io, job->groups_before);
  }
}

template <class List, class Test>
bool all_pass(const List& all, Test test) {
  return all_of(all, test);
}

template <class List>
bool ids_ascend(const List& all) {
  return std::adjacent_find(all.begin(), all.end(), [](auto& a, auto& b) { return a.id >= b.id; }) == all.end();
}

bool are_valid_members(const std::vector<member>& members, uint8_t format) {
  auto last_state = format >= ring_format::kept    ? member_state::returned
                    : format >= ring_format::sites ? member_state::vacated
                                                   : member_state::gone;
  return ids_ascend(members) && all_pass(members, [last_state](const member& m) {
           return m.state <= last_state && (m.expelled == 0 || m.state == member_state::gone);
         });
}

bool are_valid_quorums(const quorums& x) {
  auto is_count = [](uint32_t number) { return number >= 1 && number <= copies_max; };
  return (is_count(x.n) || x.n == whole_group) && is_count(x.r) && is_count(x.w) &&
         (is_count(x.zones.n_per_zone) || x.zones == zone_rules{});
}

bool are_valid_buckets(const ring& x, const std::vector<bucket>& buckets, bool are_serving) {
  return ids_ascend(buckets) && all_pass(buckets, [&](const bucket& b) {
           return b.mode <= bucket_modes.back() && b.conflict <= conflict_rule::crdt &&
                  b.durability <= durability::fsync && b.read_repair <= read_repair::foreground &&
                  b.maxmemory_policy <= eviction_policy::volatile_ttl && b.stage <= bucket_stage::retired &&
                  (b.stage == bucket_stage::serving) == are_serving && are_valid_quorums(b.present()) &&
                  are_valid_quorums(b.beside()) && std::max(b.pr, b.pw) <= copies_max && b.shards <= x.partitions() &&
                  (b.shards & (b.shards - 1)) == 0;
         });
}

/// Each row names some members, and each kept row belongs to a vnode.
bool has_valid_rows(const ring& x) {
  auto is_row = [&x](const std::vector<node_id>& row) {
    return !row.empty() && all_pass(row, [&x](node_id node) { return x.find(node) != nullptr; });
  };
  auto is_table = [&](const ring_table& table) {
    return table.empty() || (table.size() == x.partitions() && all_pass(table, is_row));
  };
  auto is_kept = [&](const kept_rows::value_type& row) {
    return is_row(row.second) && x.find_bucket(row.first.bucket) != nullptr && row.first.partition < x.partitions();
  };
  return valid_partition_count(x.owners.size()) && is_table(x.owners) && is_table(x.next) && is_table(x.former) &&
         all_pass(x.kept, is_kept) && all_pass(x.kept_beside, is_kept) && all_pass(x.unsettled, is_kept);
}

/// Each partition belongs to a bucket with primaries, and has a replica in sync.
bool are_valid_roles(const ring& x, const stored_roles& roles) {
  return all_pass(roles, [&x](const stored_roles::value_type& entry) {
    const auto* b = x.find_bucket(entry.first.bucket);
    return b != nullptr && b->has_primaries() && entry.first.partition < x.partitions() &&
           !entry.second.in_sync.empty();
  });
}

bool is_valid_ring(const ring& x, uint8_t format) {
  return are_valid_members(x.members, format) && (!x.job || are_valid_members(x.job->members_before, format)) &&
         are_valid_buckets(x, x.buckets, true) && are_valid_buckets(x, x.hidden, false) && has_valid_rows(x) &&
         are_valid_roles(x, x.roles) &&
         (!x.sharding ||
          (x.find_bucket(x.sharding->source) != nullptr && x.find_bucket(x.sharding->target) != nullptr));
}

} // namespace

std::string encode_ring(const ring& x) {
  std::string bytes;
  layout_writer io{byte_writer{bytes}};
  auto format = format_of(x);
  io(format);
  ring_layout(io, x, format);
  return bytes;
}

std::optional<ring> decode_ring(std::string_view bytes) {
  byte_reader in{bytes};
  auto format = in.u8();
  if (format != ring_format::first && (format < ring_format::plain || format > ring_format::newest))
    return {};
  ring x;
  layout_reader io{in};
  ring_layout(io, x, format);
  if (!in.finished() || !is_valid_ring(x, format))
    return {};
  if (format == ring_format::first) {
    x.since.assign(x.owners.size(), x.epoch);
    x.next_id = to_index(x.members.back().id) + 1;
  }
  return x;
}

std::string encode_roles(const stored_roles& roles) {
  std::string bytes;
  layout_writer io{byte_writer{bytes}};
  roles_layout(io, roles);
  return bytes;
}

std::optional<stored_roles> decode_roles(std::string_view bytes, const ring& known) {
  byte_reader in{bytes};
  layout_reader io{in};
  stored_roles roles;
  roles_layout(io, roles);
  return in.finished() && are_valid_roles(known, roles) ? std::optional{std::move(roles)} : std::nullopt;
}

} // namespace crema::protocol
