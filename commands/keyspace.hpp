// The keys of a partition as commands see them: what is stored, under what the commands before have changed. One
// command, a transaction and a script are the same thing here: a list of commands with one set of changes, which is
// applied as a whole or not at all. What is replicated are the changes, never the commands.
#pragma once

#include "base/result.hpp"
#include "base/tunable.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace crema::commands {

/// Redis' types of values. Only strings can be created so far.
enum class value_type : uint8_t { string, list, set, zset, hash, stream };
/// As TYPE reports it.
std::string_view type_name(value_type type);

/// What a key holds.
struct entry {
  std::string value;
  expiry_ms expires_at = 0; ///< 0: never.
  value_type type = value_type::string;
  size_t omitted_bytes = 0; ///< The length of a value that was not fetched (flag `metadata_only`).

  size_t length() const { return value.size() + omitted_bytes; }
  friend bool operator==(const entry& a, const entry& b) {
    return a.value == b.value && a.expires_at == b.expires_at && a.type == b.type;
  }
};

using key_names = std::set<std::string>;

class stored_keys {
public:
  static constexpr size_t names_max = 100'000, name_bytes_max = size_t{16} << 20;

  virtual ~stored_keys() = default;
  /// Nothing: there is no such key. What has expired may still be there.
  virtual std::optional<entry> read(const std::string& key) = 0;
  /// Of all keys of the bucket that live at that time. Nothing: they are not all here, or too many.
  virtual std::optional<key_names> names(uint64_t /*now_ms*/) { return std::nullopt; }
};

class keyspace {
public:
  /// @param now_ms the moment at which everything happens.
  keyspace(stored_keys& stored, uint64_t now_ms) : stored_(stored), now_ms_(now_ms) {}

  uint64_t now_ms() const { return now_ms_; }
  /// Null: there is no such key, or it has expired. Valid until the key is changed, or two others are asked for.
  const entry* find(const std::string& key);
  /// As find(), but fails with WRONGTYPE if the key holds another type.
  result<const entry*> find_string(const std::string& key);
  void put(const std::string& key, entry x);
  /// @param at 0: never. @pre The key exists.
  void set_expiry(const std::string& key, expiry_ms at);
  /// @returns whether the key was there.
  bool erase(const std::string& key);
  /// Whatever was there. Nothing in place of an entry: the key is removed.
  void change(const std::string& key, std::optional<entry> x);
  /// Of the values that were put, and are still there.
  size_t bytes() const { return changed_bytes_; }
  /// As stored_keys::names.
  std::optional<key_names> names();

  /// Nothing in place of an entry: the key is removed.
  std::map<std::string, std::optional<entry>> take();

private:
  static constexpr protocol::tunable<size_t> read_bytes_max{size_t{32} << 20, 1,
                                                            200}; // Then they are read again if they are needed.
  using entries = std::map<std::string, std::optional<entry>>;
  const std::optional<entry>& at(const std::string& key);

  stored_keys& stored_;
  uint64_t now_ms_;
  entries read_, changed_; // No key is in both.
  std::string last_read_;
  size_t read_bytes_ = 0, changed_bytes_ = 0;
};

} // namespace crema::commands
