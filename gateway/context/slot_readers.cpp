#include "gateway/context/slot_readers.hpp"

#include "base/bytes.hpp"

#include <xxhash.h>

namespace crema::gateway::resp {

namespace {

uint64_t origin_hash(std::string_view text, uint64_t seed = 0) {
  return XXH3_64bits_withSeed(text.data(), text.size(), seed);
}

/// Without the port, and without the brackets of an IPv6 address.
std::string_view client_host(const client_info& client) {
  auto host = std::string_view{client.address}.substr(0, client.address.rfind(':'));
  return host.size() >= 2 && host.front() == '[' ? host.substr(1, host.size() - 2) : host;
}

uint64_t application_hash(const client_info& client) { return origin_hash(client.library, origin_hash(client.user)); }

void append_origin(std::string& encoded, std::pair<uint64_t, uint64_t> origin) {
  protocol::byte_writer out{encoded};
  out.u64(origin.first);
  out.u64(origin.second);
}

} // namespace

bool slot_readers::insert(origin x) {
  if (!known_.insert(x).second)
    return false;
  ++additions_;
  by_age_.push_back(x);
  if (by_age_.size() > origins_max) {
    known_.erase(by_age_.front());
    by_age_.pop_front();
  }
  return true;
}

std::string slot_readers::add(const client_info& client, std::string_view own_host) {
  auto seen_as = client_host(client);
  auto is_local = client.on_unix_socket || seen_as.starts_with("127.") || seen_as == "::1";
  std::string added;
  std::lock_guard lock{mutex_};
  for (auto host : {seen_as, is_local ? own_host : seen_as})
    if (origin x{origin_hash(host), application_hash(client)}; insert(x))
      append_origin(added, x);
  return added;
}

void slot_readers::learn(std::string_view encoded) {
  std::lock_guard lock{mutex_};
  for (protocol::byte_reader in{encoded}; in.left() >= 2 * sizeof(uint64_t);)
    insert({in.u64(), in.u64()}); // The elements of a braced list are evaluated in order.
}

std::string slot_readers::encoded() const {
  std::string all;
  std::lock_guard lock{mutex_};
  for (auto x : by_age_)
    append_origin(all, x);
  return all;
}

bool slot_readers::has(const client_info& client) const {
  std::lock_guard lock{mutex_};
  return known_.contains({origin_hash(client_host(client)), application_hash(client)});
}

bool slot_readers::has_host_of(const client_info& client) const {
  auto host = origin_hash(client_host(client));
  std::lock_guard lock{mutex_};
  auto found = known_.lower_bound({host, 0});
  return found != known_.end() && found->first == host;
}

uint64_t slot_readers::additions() const {
  std::lock_guard lock{mutex_};
  return additions_;
}

} // namespace crema::gateway::resp
