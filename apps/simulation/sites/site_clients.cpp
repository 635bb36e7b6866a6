#include "apps/simulation/sites/site_clients.hpp"

#include "apps/simulation/sites/site_settings.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::simulation {

void site_clients::start() {
  for (size_t i = 0; i < (options_.clients + 1) / 2; ++i)
    write_later(add_visitor());
}

site_clients::visitor& site_clients::add_visitor() {
  constexpr size_t first_client = 1'000'000; // Above the numbers of all other clients.
  clients_.push_back({{w_, h_, first_client + clients_.size(), random_, options_.acknowledged}});
  return clients_.back();
}

bool site_clients::has_ended() const {
  return stopped_ || (options_.operations_max != 0 && h_.operations().size() >= options_.operations_max);
}

client_request site_clients::new_write(visitor& c, const protocol::bucket& b, std::string key, bool removes) {
  client_request r;
  r.what = removes ? client_request::kind::remove : client_request::kind::put;
  r.bucket = b.id;
  r.key = std::move(key);
  if (!removes)
    r.value = fmt::format("z-{}", ++writes_);
  r.read_first = b.conflict != conflict_rule::lww;
  c.written.emplace_back(r.bucket, r.key);
  return r;
}

void site_clients::write_later(visitor& c) {
  w_.after(std::chrono::milliseconds{random_.between(1, 1500)}, [this, &c] {
    if (has_ended())
      return;
    const auto& buckets = w_.rings().front().ring->buckets; // These are never dropped.
    const auto& b = buckets[random_.below(buckets.size())];
    b.has_primaries() ? write_later(c) : write(c, b);
  });
}

void site_clients::write(visitor& c, const protocol::bucket& b) {
  auto key = fmt::format("z{}", static_cast<uint64_t>(w_.now() / std::chrono::seconds{1}) + random_.below(8));
  auto r = new_write(c, b, std::move(key), random_.one_in(3));
  if (random_.one_in(4)) // A node that is cut off accepts it, and then has the only copy.
    r.read.level = r.write.level = protocol::quorum_level::kind::one;
  c.connection.move();
  send(c, std::move(r), [this, &c] { read(c, 2); });
}

/// Reads the last written key, mostly in the writer's zone, and then an older key anywhere.
void site_clients::read(visitor& c, uint64_t count) {
  constexpr size_t age_max = 12;
  if (count == 0 || stopped_)
    return write_later(c);
  client_request r;
  auto age = count > 1 ? 0 : random_.below(std::min(c.written.size(), age_max));
  std::tie(r.bucket, r.key) = c.written[c.written.size() - 1 - age];
  if (random_.one_in(8))
    r.repair = protocol::read_repair::foreground;
  const auto* writer = member_at(w_, c.connection.node());
  c.connection.move();
  if (writer != nullptr && count > 1 && !random_.one_in(4)) {
    auto near = members_by_zone(w_).at(writer->zone);
    c.connection.use(near[random_.below(near.size())]);
  }
  send(c, std::move(r), [this, &c, count] { read(c, count - 1); });
}

void site_clients::write_probes(const std::vector<size_t>& nodes, bool is_local) {
  auto& c = add_visitor();
  c.is_local = is_local;
  const auto& ring = w_.newest_ring();
  for (const auto& b : ring.buckets) {
    std::set<partition_id> covered;
    for (size_t i = 0; !b.has_primaries() && !has_ended() && covered.size() < ring.partitions(); ++i) {
      auto key = fmt::format("probe{}-{}", clients_.size(), i);
      auto owners = w_.owners(b.id, key);
      auto owner = std::find_first_of(owners.begin(), owners.end(), nodes.begin(), nodes.end());
      if (!covered.insert(b.partition_of(key, ring.partitions())).second || owner == owners.end())
        continue;
      c.connection.use(*owner);
      send(c, new_write(c, b, std::move(key), false), [] {});
    }
  }
}

void site_clients::read_probes(const std::vector<size_t>& nodes) {
  auto& c = clients_.back();
  for (auto node : nodes)
    for (const auto& where : c.written) {
      client_request r;
      std::tie(r.bucket, r.key) = where;
      c.connection.use(node);
      c.connection.carry_session();
      send(c, std::move(r), [] {});
    }
}

void site_clients::send(visitor& c, client_request r, const std::function<void()>& then) {
  using level = protocol::quorum_level::kind;
  auto rules = w_.newest_ring().find_bucket(r.bucket)->zones;
  if (rules.n_per_zone != 0 && (c.is_local || random_.one_in(4)))
    r.read.level = r.write.level = level::local;
  auto is_local = r.write.level == level::local || (r.write.level == level::bucket_default && rules.local_w);
  auto check = [this, then, must_serve = is_local && expects_service_,
                index = h_.operations().size()](const client_reply* reply) {
    if (must_serve && expects_service_ && reply != nullptr && reply->status != errc::ok &&
        reply->status != errc::unseen)
      w_.report({"each site serves alone", describe(h_[index], w_.cluster()), w_.now()});
    then();
  };
  c.connection.send({{std::move(r), check}}, false);
}

void site_clients::read_everything() {
  std::set<std::pair<bucket_id, std::string>> keys;
  for (const auto& c : clients_)
    keys.insert(c.written.begin(), c.written.end());
  auto members = w_.members();
  for (const auto& where : keys) {
    client_request r;
    std::tie(r.bucket, r.key) = where;
    r.read.level = protocol::quorum_level::kind::all;
    auto& connection = clients_.front().connection;
    connection.use(members[random_.below(members.size())]);
    connection.send({{std::move(r), [](const client_reply*) {}}}, true);
  }
}

} // namespace crema::simulation
