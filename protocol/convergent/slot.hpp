// The parts of a convergent object. A slot is a member of one type, a string, or the key's expiry. It holds cells,
// which are assigned values, and runs, which are increments. Views point into encoded bytes, which are persisted:
//
//   object  u8 form | bytes past | bytes `seen` | in an excerpt: bytes summary | slots, sorted by name
//   slot    u8 kind | bytes member | bytes live | bytes wholly reset runs | `seen`
//   live    empty, or: varint count of cells | cells | runs; each sorted by dot
//   `seen` of a slot: varint 0 (none), 1 (the same as in the last slot that has one), or 1 + size and then the clock
#pragma once

#include "protocol/convergent/exact_sum.hpp"
#include "protocol/convergent/object.hpp"

namespace crema::protocol::convergent {

/// Types have the numbers of commands::value_type, plus one.
enum class slot_kind : uint8_t { expiry = 0, string = 1, set = 3, zset = 4, hash = 5 };

struct slot_name {
  slot_kind kind = slot_kind::expiry;
  std::string_view member{};

  friend bool operator==(const slot_name& a, const slot_name& b) { return a.kind == b.kind && a.member == b.member; }
  friend bool operator<(const slot_name& a, const slot_name& b) {
    return a.kind != b.kind ? a.kind < b.kind : a.member < b.member;
  }
};

struct cell {
  dot id{}; ///< In an intent it is zero.
  timestamp time = 0;
  /// The cluster's time of the write, which is compared with deadlines. An expiry has the latest of what it saw.
  uint64_t born_ms = 0;
  uint64_t position = 0;    ///< Orders the fields of a hash.
  bool is_sketch = false;   ///< Readers merge the value with concurrent HyperLogLogs.
  std::string_view value{}; ///< As in commands::plain_member. An expiry has its deadline as a varint.
};

/// The total of a run after one of its increments.
struct run_mark {
  uint64_t counter = 0; ///< Of the increment's dot. 0: before the first one.
  timestamp time = 0;   ///< Of the increment, or of the reset.
  exact_sum total{};
};

/// One replica's running total of increments.
struct run {
  dot id{}; ///< The first increment. In an intent, the run with the zero dot is the new increment.
  run_mark last{}, reset{};
  // These belong to `last`.
  uint64_t born_ms = 0, position = 0;
  bool has_floats = false;

  bool is_live() const { return last.counter != reset.counter || id.counter == 0; }
};

struct encoded_slot {
  slot_name name{};
  std::string_view live{}, reset_runs{}, seen{};
};

struct slot_content {
  std::vector<cell> cells{};
  std::vector<run> runs{}; ///< Includes those that are wholly reset.

  /// Replaces the content. @returns false if the slot is malformed.
  [[nodiscard]] bool decode(const encoded_slot& slot);
  /// Adds the run, or joins it with the run of the same name.
  void join_run(const run& other);
};

struct object_head {
  form what = form::object;
  std::string_view past{}, seen{}, summary{};
};

/// An empty clock has no bytes.
std::string encode_seen(const dot_clock& seen);
std::optional<dot_clock> decode_seen(std::string_view bytes);
std::string encode_deadline(expiry_ms deadline);
inline expiry_ms deadline_in(const cell& expiry) { return byte_reader{expiry.value}.varint(); }

///   for (slot_reader in{bytes}; in.more(); in.next()) use(in.slot());
class slot_reader {
public:
  explicit slot_reader(std::string_view object);

  const object_head& head() const { return head_; }
  bool more() const { return has_slot_ && ok(); }
  const encoded_slot& slot() const { return slot_; }
  void next();
  /// Decodes the current slot. A malformed one is empty, and fails the reader.
  void decode(slot_content& content);
  /// False if anything so far was malformed.
  bool ok() const { return in_.ok(); }

private:
  byte_reader in_;
  object_head head_;
  encoded_slot slot_;
  std::string_view last_seen_;
  bool has_slot_ = false;
};

/// Slots are added in order. Empty ones are left out.
class slot_writer {
public:
  explicit slot_writer(const object_head& head, size_t expected_bytes = 256);

  void add(const encoded_slot& slot);
  void add(const slot_name& name, const slot_content& content, std::string_view seen);
  std::string take() { return std::move(bytes_); }
  /// As take(), but the empty object has no bytes.
  std::string take_stored();

private:
  void add_seen(std::string_view seen);

  std::string bytes_;
  size_t last_seen_at_ = 0, last_seen_size_ = 0;
};

} // namespace crema::protocol::convergent
