// Which clients may have cached which keys (CLIENT TRACKING without BCAST). A key leaves the table when its clients are
// told to drop it, and enters again with their next read.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol {

class tracking_table {
public:
  /// @returns false if the client was noted for this key already.
  bool add(uint64_t client, std::string_view key);
  void remove(uint64_t client, std::string_view key);
  void remove(uint64_t client);
  /// Removes the clients of a key, except `spared`, and returns them.
  std::vector<uint64_t> take(std::string_view key, uint64_t spared = 0);
  /// The key to take() next while the table is above a limit. The choice goes round the table in the order of keys.
  std::optional<std::string> next_to_evict(size_t keys_max, size_t bytes_max);

  size_t keys() const { return clients_by_key_.size(); }
  /// Pairs of a client and a key.
  size_t items() const { return items_; }
  size_t bytes() const { return key_bytes_ + keys() * bytes_per_key + items_ * bytes_per_item; }

private:
  static constexpr size_t bytes_per_key = 144, bytes_per_item = 96; // The nodes of the maps and sets.
  using key_map = std::map<std::string, std::set<uint64_t>, std::less<>>;

  void erase(uint64_t client, key_map::iterator key);

  key_map clients_by_key_;
  std::map<uint64_t, std::set<const std::string*>> keys_by_client_; // They point into clients_by_key_.
  std::string last_evicted_;
  size_t items_ = 0, key_bytes_ = 0;
};

} // namespace crema::protocol
