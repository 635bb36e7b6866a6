#include "protocol/ring/ring_encoding.hpp"

#include "base/bytes.hpp"
#include "protocol/ring/ring_features.hpp"
#include "protocol/ring/slot.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {

/// The oldest format that can hold the ring, so that older releases read it for as long as possible.
uint8_t format_of(const ring& x) {
  auto oldest = ring_format::plain;
  for (const auto& feature : features_of(x))
    oldest = std::max(oldest, feature.format);
  return oldest;
}

void write_table(byte_writer& out, const ring_table& table) {
  out.varint(table.size());
  for (const auto& owners : table) {
    out.varint(owners.size());
    for (auto o : owners)
      out.varint(to_index(o));
  }
}

void write_kept(byte_writer& out, const kept_rows& rows) {
  out.varint(rows.size());
  for (const auto& [vnode, row] : rows) {
    out.be16(vnode.bucket);
    out.be16(vnode.partition);
    out.varint(row.size());
    for (auto node : row)
      out.varint(to_index(node));
  }
}

void write_members(byte_writer& out, const std::vector<member>& members, uint8_t its_format) {
  out.varint(members.size());
  for (const auto& m : members) {
    out.varint(to_index(m.id));
    out.bytes(m.name);
    out.bytes(m.host);
    out.bytes(m.zone);
    out.varint(m.weight);
    out.be16(m.peer_port);
    out.be16(m.resp_port);
    out.u64(m.directory);
    out.u8(static_cast<uint8_t>(m.state));
    out.varint(m.named);
    if (its_format >= ring_format::sites)
      out.varint(m.fenced);
  }
}

void write_groups(byte_writer& out, const std::vector<replica_group>& groups) {
  out.varint(groups.size());
  for (const auto& g : groups) {
    out.bytes(g.name);
    out.varint(g.nodes.size());
    for (auto n : g.nodes)
      out.varint(to_index(n));
  }
}

void write_quorums(byte_writer& out, const quorums& x, uint8_t its_format) {
  out.varint(x.n);
  out.varint(x.r);
  out.varint(x.w);
  if (its_format >= ring_format::sites) {
    out.u8(static_cast<uint8_t>(x.zones.n_per_zone));
    out.u8(x.zones.local_r ? 1 : 0);
    out.u8(x.zones.local_w ? 1 : 0);
  }
}

void write_buckets(byte_writer& out, const std::vector<bucket>& buckets, uint8_t its_format) {
  out.varint(buckets.size());
  for (const auto& b : buckets) {
    out.be16(b.id);
    out.be16(b.db);
    out.bytes(b.name);
    out.u8(static_cast<uint8_t>(b.mode));
    write_quorums(out, b.present(), its_format);
    out.u8(static_cast<uint8_t>(b.conflict));
    out.u8(b.sloppy ? 1 : 0);
    out.u8(static_cast<uint8_t>(b.durability));
    out.u8(static_cast<uint8_t>(b.read_repair));
    out.u8(b.other ? 1 : 0);
    if (b.other)
      write_quorums(out, *b.other, its_format);
    out.varint(b.created);
    if (its_format >= ring_format::roles)
      out.u8(b.in_one_partition ? 1 : 0);
    if (its_format >= ring_format::min_in_sync)
      out.u8(static_cast<uint8_t>(b.min_in_sync));
    if (its_format >= ring_format::budgets) {
      out.varint(b.maxmemory);
      out.u8(static_cast<uint8_t>(b.maxmemory_policy));
    }
    if (its_format >= ring_format::pipelines)
      out.u8(b.ordered_pipelines ? 1 : 0);
    if (its_format >= ring_format::sites)
      out.bytes(b.primary_zone);
    if (its_format >= ring_format::sharding) {
      out.u8(static_cast<uint8_t>(b.stage));
      out.varint(b.predecessor ? *b.predecessor + 1U : 0);
      out.varint(b.shards);
    }
  }
}

void write_sharding(byte_writer& out, const std::optional<sharding_job>& x) {
  out.u8(x ? 1 : 0);
  if (!x)
    return;
  out.varint(x->id);
  out.be16(x->source);
  out.be16(x->target);
  out.varint(x->term);
  out.u8(x->paused ? 1 : 0);
  out.u8(x->has_failed ? 1 : 0);
  out.bytes(x->note);
}

void write_nodes(byte_writer& out, const std::set<node_id>& nodes) {
  out.varint(nodes.size());
  for (auto node : nodes)
    out.varint(to_index(node));
}

void write_roles(byte_writer& out, const std::map<vnode_id, strong::partition_roles>& roles) {
  out.varint(roles.size());
  for (const auto& [vnode, x] : roles) {
    out.be16(vnode.bucket);
    out.be16(vnode.partition);
    out.varint(x.since);
    out.varint(x.term);
    out.varint(to_index(x.primary));
    write_nodes(out, x.in_sync);
    write_nodes(out, x.deposed);
  }
}

void write_texts(byte_writer& out, const std::map<std::string, std::string>& texts) {
  out.varint(texts.size());
  for (const auto& [name, text] : texts) {
    out.bytes(name);
    out.bytes(text);
  }
}

void read_texts(byte_reader& in, std::map<std::string, std::string>& texts) {
  for (auto count = in.varint(); count > 0 && in.ok(); --count) {
    std::string name{in.bytes()};
    texts[std::move(name)] = in.bytes();
  }
}

void read_nodes(byte_reader& in, std::set<node_id>& nodes) {
  auto count = in.varint();
  for (uint64_t i = 0; i < count && in.ok(); ++i)
    nodes.insert(static_cast<node_id>(in.varint()));
}

/// Fails if a partition is none of a bucket with primaries, or nobody is in sync.
void read_roles(byte_reader& in, const ring& ring, std::map<vnode_id, strong::partition_roles>& roles) {
  auto count = in.varint();
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    vnode_id vnode;
    vnode.bucket = in.be16();
    vnode.partition = in.be16();
    auto& x = roles[vnode];
    x.since = in.varint();
    x.term = in.varint();
    x.primary = static_cast<node_id>(in.varint());
    read_nodes(in, x.in_sync);
    read_nodes(in, x.deposed);
    const auto* bucket = ring.find_bucket(vnode.bucket);
    if (bucket == nullptr || !bucket->has_primaries() || vnode.partition >= ring.partitions() || x.in_sync.empty())
      in.fail();
  }
}

/// @returns false if it is malformed, or names somebody who is no member.
bool read_table(byte_reader& in, const ring& x, uint64_t partitions, ring_table& table) {
  for (uint64_t p = 0; p < partitions && in.ok(); ++p) {
    std::vector<node_id> owners;
    auto count = in.varint();
    for (uint64_t i = 0; i < count && in.ok(); ++i) {
      owners.push_back(static_cast<node_id>(in.varint()));
      if (x.find(owners.back()) == nullptr)
        return false;
    }
    if (owners.empty())
      return false;
    table.push_back(std::move(owners));
  }
  return in.ok();
}

/// A table that need not be there.
bool read_other_table(byte_reader& in, const ring& x, ring_table& table) {
  auto partitions = in.varint();
  return in.ok() && (partitions == 0 || partitions == x.partitions()) && read_table(in, x, partitions, table);
}

/// @returns false if a row is malformed, or belongs to no vnode.
bool read_kept(byte_reader& in, const ring& x, kept_rows& rows) {
  for (auto count = in.varint(); count > 0 && in.ok(); --count) {
    vnode_id vnode{in.be16(), in.be16()};
    ring_table one;
    if (!read_table(in, x, 1, one) || x.find_bucket(vnode.bucket) == nullptr || vnode.partition >= x.partitions())
      return false;
    rows[vnode] = std::move(one.front());
  }
  return in.ok();
}

member_state last_state_of(uint8_t its_format) {
  if (its_format >= ring_format::kept)
    return member_state::returned;
  return its_format >= ring_format::sites ? member_state::vacated : member_state::gone;
}

bool read_members(byte_reader& in, uint8_t its_format, std::vector<member>& members) {
  auto count = in.varint();
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    member m;
    m.id = static_cast<node_id>(in.varint());
    m.name = in.bytes();
    m.host = in.bytes();
    m.zone = in.bytes();
    m.weight = static_cast<uint32_t>(in.varint());
    if (its_format != ring_format::first) {
      m.peer_port = in.be16();
      m.resp_port = in.be16();
      m.directory = in.u64();
      auto state = in.u8();
      if (state > static_cast<uint8_t>(last_state_of(its_format)))
        return false;
      m.state = static_cast<member_state>(state);
      m.named = in.varint();
      m.fenced = its_format >= ring_format::sites ? in.varint() : 0;
      if (m.fenced != 0 && m.state != member_state::gone)
        return false;
    }
    if (!members.empty() && !(members.back().id < m.id))
      return false;
    members.push_back(std::move(m));
  }
  return in.ok();
}

void read_groups(byte_reader& in, std::vector<replica_group>& groups) {
  auto count = in.varint();
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    replica_group g;
    g.name = in.bytes();
    auto nodes = in.varint();
    for (uint64_t j = 0; j < nodes && in.ok(); ++j)
      g.nodes.push_back(static_cast<node_id>(in.varint()));
    groups.push_back(std::move(g));
  }
}

/// @returns nothing if it is malformed.
std::optional<quorums> read_quorums(byte_reader& in, uint8_t its_format) {
  quorums x;
  for (auto* number : {&x.n, &x.r, &x.w}) {
    auto read = in.varint();
    if (read < 1 || (read > copies_max && (read != whole_group || number != &x.n))) // Since message version 22.
      return std::nullopt;
    *number = static_cast<uint32_t>(read);
  }
  if (its_format >= ring_format::sites)
    x.zones = {in.u8(), in.u8() != 0, in.u8() != 0};
  if (x.zones.n_per_zone > copies_max || (x.zones.n_per_zone == 0 && (x.zones.local_r || x.zones.local_w)))
    return std::nullopt;
  return x;
}

template <class Enum>
bool read_enum(byte_reader& in, Enum last, Enum& x) {
  auto read = in.u8();
  x = static_cast<Enum>(read);
  return read <= static_cast<uint8_t>(last);
}

bool read_shards(byte_reader& in, bucket& b) {
  auto has_stage = read_enum(in, bucket_stage::retired, b.stage);
  auto predecessor = in.varint(), shards = in.varint();
  if (predecessor != 0)
    b.predecessor = static_cast<bucket_id>(predecessor - 1);
  b.shards = static_cast<uint32_t>(shards);
  return has_stage && predecessor <= UINT16_MAX && shards <= slot_count && (shards & (shards - 1)) == 0;
}

bool read_buckets(byte_reader& in, uint8_t its_format, std::vector<bucket>& buckets) {
  auto count = in.varint();
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    bucket b;
    b.id = in.be16();
    b.db = in.be16();
    b.name = in.bytes();
    if (!read_enum(in, bucket_modes.back(), b.mode))
      return false;
    auto present = read_quorums(in, its_format);
    if (!present || !read_enum(in, conflict_rule::crdt, b.conflict))
      return false;
    b.set(*present);
    b.sloppy = in.u8() != 0;
    if (!read_enum(in, durability::fsync, b.durability) || !read_enum(in, read_repair::foreground, b.read_repair))
      return false;
    if (in.u8() != 0 && !(b.other = read_quorums(in, its_format)))
      return false;
    b.created = in.varint();
    b.in_one_partition = its_format >= ring_format::roles && in.u8() != 0;
    b.min_in_sync = its_format >= ring_format::min_in_sync ? in.u8() : 0;
    b.maxmemory = its_format >= ring_format::budgets ? in.varint() : 0;
    if (its_format >= ring_format::budgets && !read_enum(in, eviction_policy::volatile_ttl, b.maxmemory_policy))
      return false;
    b.ordered_pipelines = its_format >= ring_format::pipelines && in.u8() != 0;
    if (its_format >= ring_format::sites)
      b.primary_zone = in.bytes();
    if (its_format >= ring_format::sharding && !read_shards(in, b))
      return false;
    if (!buckets.empty() && buckets.back().id >= b.id)
      return false;
    buckets.push_back(std::move(b));
  }
  return in.ok();
}

/// Reads the hidden buckets and the job. @returns false if they do not fit the ring's other buckets.
bool read_sharding(byte_reader& in, ring& x) {
  if (!read_buckets(in, ring_format::sharding, x.hidden))
    return false;
  if (in.u8() != 0)
    x.sharding = {in.varint(), in.be16(), in.be16(), in.varint(), in.u8() != 0, in.u8() != 0, std::string{in.bytes()}};
  auto all_fit = [&x](const std::vector<bucket>& all, bool are_serving) {
    return std::all_of(all.begin(), all.end(), [&](const bucket& b) {
      return (b.stage == bucket_stage::serving) == are_serving && b.shards <= x.partitions();
    });
  };
  return all_fit(x.buckets, true) && all_fit(x.hidden, false) &&
         (!x.sharding ||
          (x.find_bucket(x.sharding->source) != nullptr && x.find_bucket(x.sharding->target) != nullptr));
}

bool read_rest(byte_reader& in, uint8_t its_format, ring& x) {
  if (!read_other_table(in, x, x.next) || !read_other_table(in, x, x.former))
    return false;
  for (size_t p = 0; p < x.owners.size(); ++p)
    x.since.push_back(in.varint());
  x.origin = in.u64();
  x.next_id = static_cast<uint32_t>(in.varint());
  auto removed = in.varint();
  for (uint64_t i = 0; i < removed && in.ok(); ++i) {
    former_member m;
    m.id = static_cast<node_id>(in.varint());
    m.name = in.bytes();
    m.directory = in.u64();
    x.removed.push_back(std::move(m));
  }
  read_groups(in, x.groups);
  if (!read_buckets(in, its_format, x.buckets) || (its_format >= ring_format::sharding && !read_sharding(in, x)))
    return false;
  x.next_bucket = in.be16();
  if (its_format >= ring_format::roles)
    read_roles(in, x, x.roles);
  if (its_format >= ring_format::users)
    read_texts(in, x.users);
  if (its_format >= ring_format::settings)
    x.settings = ring_settings::read(in);
  if (its_format >= ring_format::sites)
    x.last_vacating = in.varint();
  if (its_format >= ring_format::kept &&
      !(read_kept(in, x, x.kept) && read_kept(in, x, x.kept_beside) && read_kept(in, x, x.unsettled)))
    return false;
  if (in.u8() == 0)
    return in.ok();
  x.job.emplace();
  x.job->id = in.varint();
  x.job->paused = in.u8() != 0;
  auto changes = in.varint();
  for (uint64_t i = 0; i < changes && in.ok(); ++i)
    x.job->changes.emplace_back(in.bytes());
  if (!read_members(in, its_format, x.job->members_before))
    return false;
  read_groups(in, x.job->groups_before);
  return in.ok();
}

} // namespace

std::string encode_ring(const ring& x) {
  std::string bytes;
  byte_writer out{bytes};
  auto its_format = format_of(x);
  out.u8(its_format);
  out.varint(x.epoch);
  write_members(out, x.members, its_format);
  write_table(out, x.owners);
  write_table(out, x.next);
  write_table(out, x.former);
  for (size_t p = 0; p < x.owners.size(); ++p)
    out.varint(x.since_of(static_cast<partition_id>(p)));
  out.u64(x.origin);
  out.varint(x.next_id);
  out.varint(x.removed.size());
  for (const auto& m : x.removed) {
    out.varint(to_index(m.id));
    out.bytes(m.name);
    out.u64(m.directory);
  }
  write_groups(out, x.groups);
  write_buckets(out, x.buckets, its_format);
  if (its_format >= ring_format::sharding) {
    write_buckets(out, x.hidden, its_format);
    write_sharding(out, x.sharding);
  }
  out.be16(x.next_bucket);
  if (its_format >= ring_format::roles)
    write_roles(out, x.roles);
  if (its_format >= ring_format::users)
    write_texts(out, x.users);
  if (its_format >= ring_format::settings)
    x.settings.write(out);
  if (its_format >= ring_format::sites)
    out.varint(x.last_vacating);
  if (its_format >= ring_format::kept) {
    write_kept(out, x.kept);
    write_kept(out, x.kept_beside);
    write_kept(out, x.unsettled);
  }
  out.u8(x.job ? 1 : 0);
  if (!x.job)
    return bytes;
  out.varint(x.job->id);
  out.u8(x.job->paused ? 1 : 0);
  out.varint(x.job->changes.size());
  for (const auto& c : x.job->changes)
    out.bytes(c);
  write_members(out, x.job->members_before, its_format);
  write_groups(out, x.job->groups_before);
  return bytes;
}

std::optional<ring> decode_ring(std::string_view bytes) {
  byte_reader in{bytes};
  ring x;
  auto its_format = in.u8();
  if (its_format != ring_format::first && (its_format < ring_format::plain || its_format > ring_format::newest))
    return {};
  x.epoch = in.varint();
  if (!read_members(in, its_format, x.members) || x.members.empty())
    return {};
  auto partitions = in.varint();
  if (!in.ok() || !valid_partition_count(partitions) || !read_table(in, x, partitions, x.owners))
    return {};
  if (its_format == ring_format::first) {
    x.since.assign(x.owners.size(), x.epoch);
    x.next_id = to_index(x.members.back().id) + 1;
  } else if (!read_rest(in, its_format, x)) {
    return {};
  }
  if (!in.finished())
    return {};
  return x;
}

std::string encode_roles(const std::map<vnode_id, strong::partition_roles>& roles) {
  std::string bytes;
  byte_writer out{bytes};
  write_roles(out, roles);
  return bytes;
}

std::optional<std::map<vnode_id, strong::partition_roles>> decode_roles(std::string_view bytes, const ring& known) {
  byte_reader in{bytes};
  std::map<vnode_id, strong::partition_roles> roles;
  read_roles(in, known, roles);
  return in.finished() ? std::optional{std::move(roles)} : std::nullopt;
}

} // namespace crema::protocol
