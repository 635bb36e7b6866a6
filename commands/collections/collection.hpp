// A collection that a command has opened. Its trees change pages at once, and save() writes the head. So a command
// checks its arguments first, and it calls save() after any change.
#pragma once

#include "commands/collections/head.hpp"
#include "commands/keyspace.hpp"
#include "commands/metered.hpp"

namespace crema::commands {

class collection {
public:
  /// A new, empty collection. When it is saved, it replaces whatever the key holds.
  collection(keyspace& keys, std::string key, value_type type) : keys_(&keys), key_(std::move(key)), type_(type) {}
  /// @pre found.is_head()
  collection(keyspace& keys, std::string key, const entry& found);
  /// The collection is empty if the key does not exist. Fails with WRONGTYPE. @pre `type` is not string.
  static result<collection> open(keyspace& keys, const std::string& key, value_type type);

  const std::string& key() const { return key_; }
  value_type type() const { return type_; }
  keyspace& keys() const { return *keys_; }
  work_meter& meter() const { return keys_->meter(); }
  bool exists() const { return exists_; }
  uint64_t size() const { return head_.roots[0].count; }
  tree elements() { return {keys_->pages(), head_.numbers, head_.roots[0]}; }
  /// The second tree: the order of a sorted set, the deadlines of a hash, or the consumer groups of a stream.
  tree index() { return {keys_->pages(), head_.numbers, head_.roots[1]}; }
  std::string& meta() { return head_.meta; }
  void set_expiry(expiry_ms at) { expires_at_ = at; }
  entry to_entry() const { return {head_.encode(), expires_at_, type_, 0, type_ == value_type::string}; }

  /// Writes the head, or removes the key if the collection is empty and not a stream.
  /// @param event the keyspace notification; may be empty.
  void save(std::string_view event);

private:
  keyspace* keys_;
  std::string key_;
  value_type type_;
  bool exists_ = false;
  expiry_ms expires_at_ = 0;
  collection_head head_;
};

/// Bounds the memory of a command that collects elements, and charges for their copies. It aborts the request beyond
/// request_bytes_max.
class work_bytes {
public:
  explicit work_bytes(work_meter& meter) : meter_(meter) {}

  void add(size_t element_bytes) {
    meter_.charge(50 + element_bytes / 2);
    check_request_bytes(bytes_ += element_bytes + 48);
  }
  /// Counts an element and appends it.
  template <class Item>
  void push(std::vector<Item>& items, Item x, size_t element_bytes) {
    add(element_bytes);
    metered_push(meter_, items, std::move(x));
  }
  size_t total() const { return bytes_; }

private:
  work_meter& meter_;
  size_t bytes_ = 0;
};

} // namespace crema::commands
