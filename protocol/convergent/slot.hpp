// The parts of a convergent object. A slot is a member of one type, a string, or an expiry period. It holds cells,
// which are assigned values, and runs, which are increments. Views point into encoded bytes, which are persisted:
//
//   object  u8 form | bytes past | bytes `seen` | if form & 8: bytes ahead | in an excerpt, head or part: bytes summary
//           | slots, sorted by name
//   slot    u8 kind | bytes member | bytes live | bytes wholly reset runs | `seen`
//   live    empty, or: varint count of cells | cells | runs; each sorted by dot
//   `seen` of a slot: varint 0 (none), 1 (the same as in the last slot that has one), or 1 + size and then the clock
#pragma once

#include "commands/score_bound.hpp"
#include "protocol/convergent/exact_sum.hpp"
#include "protocol/convergent/object.hpp"

#include <tuple>

namespace crema::protocol::convergent {

/// Types have the numbers of commands::value_type, plus one.
enum class slot_kind : uint8_t { expiry = 0, string = 1, set = 3, zset = 4, hash = 5 };

struct slot_name {
  slot_kind kind = slot_kind::expiry;
  std::string_view member{}; ///< A period has its beginning as a be64. The expiry of release 0.4 has nothing.

  bool is_member() const { return kind > slot_kind::string; }
  /// A removal of the whole key leaves such a slot.
  bool is_period() const { return kind == slot_kind::expiry && !member.empty(); }

  /// The encodings have the order of the names.
  std::string encode() const { return static_cast<char>(kind) + std::string{member}; }
  static slot_name decode(std::string_view bytes) {
    return bytes.empty() ? slot_name{} : slot_name{static_cast<slot_kind>(bytes[0]), bytes.substr(1)};
  }
  friend bool operator==(const slot_name& a, const slot_name& b) { return a.kind == b.kind && a.member == b.member; }
  friend bool operator<(const slot_name& a, const slot_name& b) {
    return a.kind != b.kind ? a.kind < b.kind : a.member < b.member;
  }
};

constexpr expiry_ms never = UINT64_MAX;
/// Converts from and to the deadlines of commands and encodings, where 0 means never.
constexpr expiry_ms or_never(expiry_ms x) { return x == 0 ? never : x; }
constexpr expiry_ms or_zero(expiry_ms x) { return x == never ? 0 : x; }

struct expiry {
  timestamp stamp = 0; ///< The time of the write that set it.
  expiry_ms deadline = never;

  void encode(byte_writer& out) const {
    out.varint(stamp);
    out.varint(or_zero(deadline));
  }
  static expiry decode(byte_reader& in) { return {in.varint(), or_never(in.varint())}; }
  friend bool operator==(const expiry& a, const expiry& b) { return a.stamp == b.stamp && a.deadline == b.deadline; }
  friend bool operator<(const expiry& a, const expiry& b) {
    return std::tie(a.stamp, a.deadline) < std::tie(b.stamp, b.deadline);
  }
};

struct cell {
  dot id{}; ///< In an intent it is zero, except in the periods that were read.
  timestamp time = 0;
  /// The cluster's time of the write, which is compared with deadlines. An expiry has the latest of what it saw.
  uint64_t born_ms = 0;
  uint64_t position = 0;    ///< Orders the fields of a hash.
  bool is_sketch = false;   ///< Readers merge the value with concurrent HyperLogLogs.
  std::string_view value{}; ///< As in commands::plain_member. An expiry has its deadline as a varint.
  expiry copy{};            ///< The expiry that the writer saw.
  commands::score_bound bound = commands::score_bound::none; ///< The cell only raises, or only lowers, the score.

  dot last_write() const { return id; }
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
  expiry copy{};
  bool is_final = false; ///< It is wholly reset, and its replica will not continue it.

  dot last_write() const { return {id.replica, last.counter}; }
  bool is_live() const { return last.counter != reset.counter || id.counter == 0; }
};

struct encoded_slot {
  slot_name name{};
  std::string_view live{}, reset_runs{}, seen{};

  size_t content_bytes() const { return live.size() + reset_runs.size() + seen.size(); }
};

struct slot_content {
  std::vector<cell> cells{};
  std::vector<run> runs{}; ///< Includes those that are wholly reset.

  /// Replaces the content. @returns false if the slot is malformed.
  [[nodiscard]] bool decode(const encoded_slot& slot);
  /// Adds the run, or joins it with the run of the same name.
  void join_run(const run& other);
  const run* find_run(const dot& id) const;
  /// For the slot of an intent.
  bool has_increment() const { return !runs.empty() && runs.front().id.counter == 0; }
  bool has_live_run() const {
    return any_of(runs, [](const run& x) { return x.is_live(); });
  }
  /// Asks `keeps` once for each cell and live run, and drops all other runs. @returns false if nothing is left.
  template <class Predicate>
  bool keep_items(Predicate keeps) {
    std::erase_if(cells, [&](const cell& x) { return !keeps(x); });
    std::erase_if(runs, [&](const run& x) { return !x.is_live() || !keeps(x); });
    return !cells.empty() || !runs.empty();
  }
};

struct object_head {
  form what = form::object;
  std::string_view past{}, seen{}, summary{};
  /// Set in the expanded objects of replicas that use periods: the part of `seen` that is not in their clocks. Also set
  /// in intents that use periods. One that adds to a HyperLogLog has the clocks of its read here.
  std::optional<std::string_view> ahead{};

  bool has_summary() const { return what != form::object && what != form::intent; }
};
/// Copies the slots without reading them. @pre `object` begins with a well-formed head, or is empty.
std::string with_head(std::string_view object, const object_head& head);

/// An empty clock has no bytes.
std::string encode_seen(const dot_clock& seen);
std::optional<dot_clock> decode_seen(std::string_view bytes);
std::string encode_deadline(expiry_ms deadline);
inline expiry_ms deadline_in(const cell& x) { return byte_reader{x.value}.varint(); }
inline uint64_t since_in(const slot_name& x) { return x.member.empty() ? 0 : byte_reader{x.member}.be64(); }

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

/// Calls visit(a's slot, b's slot) for each name in either object. A missing slot is empty, but has the name.
/// @returns false if an object is malformed.
template <class Visit>
bool visit_pairs(std::string_view a, std::string_view b, Visit visit) {
  slot_reader x{a}, y{b};
  while (x.more() || y.more()) {
    auto name = !y.more() || (x.more() && x.slot().name < y.slot().name) ? x.slot().name : y.slot().name;
    auto in_x = x.more() && x.slot().name == name, in_y = y.more() && y.slot().name == name;
    visit(in_x ? x.slot() : encoded_slot{name}, in_y ? y.slot() : encoded_slot{name});
    if (in_x)
      x.next();
    if (in_y)
      y.next();
  }
  return x.ok() && y.ok();
}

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
