// The bytes of a past. Persisted, on the wire and in tokens. All numbers but the u64 are varints.
//
//   past       u64 newest time | count, u64 replica ids in order | count, partitions in order
//              | unless all are 0: vacating, sole source | count, summaries in order
//   summary    bucket | size, bitmap of the present members | age
//   partition  (bucket << 16 | partition), less that of the one before | count, writes in order
//              | count, ranges in order | if there are ranges: age of the newest of them
//   write      mark of the key | number of the replica id | counter | age
//   range      2 * number of the replica id, + 1 if it begins at 1 | if not: first counter | last - first
//
// Releases before message version 31 refuse a past that goes on after its partitions.
// A write with a check (past::add_with_check) is two writes with one dot.
// An age is the newest time minus the entry's time. A partition that has only a clock takes about ten bytes.
#include "protocol/canonical.hpp"
#include "protocol/data/past.hpp"

#include <algorithm>
#include <cstring>

namespace crema::protocol {

namespace {

constexpr size_t id_bytes = 8;

uint64_t number_of(vnode_id x) { return uint64_t{x.bucket} << 16 | x.partition; }

} // namespace

/// Validates an encoded past, and joins it into `into` unless that is null.
class past::reader {
public:
  reader(std::string_view bytes, past* into, std::vector<vnode_id>* changed = nullptr)
      : in_(bytes), into_(into), changed_(changed) {}

  bool read() {
    newest_ = in_.u64();
    auto ids = number();
    require(ids <= in_.left() / id_bytes);
    ids_ = in_.raw(in_.ok() ? ids * id_bytes : 0);
    for (uint64_t i = 0; i < ids && in_.ok(); ++i)
      require(id(i) > (i > 0 ? id(i - 1) : 0));
    uint64_t at = 0;
    for (uint64_t i = 0, count = number(); i < count && in_.ok(); ++i) {
      auto step = number();
      require((step > 0 || i == 0) && step <= UINT32_MAX - at);
      at += step;
      vnode_id where{static_cast<bucket_id>(at >> 16), static_cast<partition_id>(at)};
      into_ != nullptr ? add_part(where) : read_part(nullptr);
    }
    if (in_.ok() && in_.left() > 0)
      read_marks_and_summaries();
    return in_.finished() && has_newest_;
  }
  bool has_summaries() const { return has_summaries_; }

private:
  void read_marks_and_summaries() {
    session_marks marks{number(), number()};
    auto count = number();
    require((count > 0 || !marks.empty()) && marks.sole_source != session_marks::any_source);
    has_newest_ = has_newest_ || newest_ == 0;
    has_summaries_ = count > 0;
    if (into_ != nullptr)
      into_->take_marks(marks);
    std::pair<uint64_t, std::string_view> before;
    for (uint64_t i = 0; i < count && in_.ok(); ++i) {
      auto bucket = number();
      std::string_view present = in_.raw(number());
      auto applied = time();
      require(bucket <= UINT16_MAX && !present.empty() && present.back() != '\0' &&
              before < std::pair{bucket, present});
      before = {bucket, present};
      if (into_ != nullptr && in_.ok())
        into_->add({static_cast<bucket_id>(bucket), node_set{present}, applied});
    }
  }

  void add_part(vnode_id where) {
    auto& x = into_->parts_.try_emplace(into_->parts_.end(), where)->second;
    auto size = [&] {
      // NOLINTNEXTLINE(clang-analyzer-core.CallAndMessage): it takes the null test in read_part() to apply to x.
      return changed_ != nullptr ? std::pair{x.writes.size(), x.rest.size()} : std::pair<size_t, uint64_t>{};
    };
    auto before = size();
    read_part(&x);
    if (changed_ != nullptr && size() != before)
      changed_->push_back(where);
  }

  void read_part(part* x) {
    auto writes = number();
    write before{};
    for (uint64_t i = 0; i < writes && in_.ok(); ++i) {
      auto mark = number();
      write w{static_cast<uint32_t>(mark), {id(number()), number()}, time()}; // Braces evaluate from left to right.
      require(mark <= UINT32_MAX && valid(w.id) && (i == 0 || before < w));
      before = w;
      if (x != nullptr && in_.ok())
        x->add(w);
    }
    auto ranges = number();
    dot last;
    for (uint64_t i = 0; i < ranges && in_.ok(); ++i) {
      auto head = number();
      auto from_one = head % 2 == 1;
      dot first{id(head / 2), from_one ? 1 : number()};
      auto more = number();
      require(valid(first) && from_one == (first.counter == 1) && more <= counter_max - first.counter &&
              dot{last.replica, last.counter + 1} < first);
      last = {first.replica, first.counter + more};
      if (x != nullptr && in_.ok())
        x->rest.add(dot_range{first.replica, first.counter, last.counter});
    }
    require(writes > 0 || ranges > 0);
    if (auto newest = ranges > 0 ? time() : 0; x != nullptr)
      x->newest = std::max(x->newest, newest);
  }

  void require(bool condition) {
    if (!condition)
      in_.fail();
  }
  uint64_t number() { return canonical_varint(in_); }
  /// The replica id with index `i`, or 0 if the index is out of range.
  replica_id id(uint64_t i) const {
    uint64_t little_endian = 0; // One load: this runs for each entry whenever an object is decoded.
    if (i < ids_.size() / id_bytes)
      std::memcpy(&little_endian, ids_.data() + i * id_bytes, id_bytes);
    return __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__ ? little_endian : __builtin_bswap64(little_endian);
  }
  timestamp time() {
    auto age = number();
    require(age <= newest_);
    has_newest_ = has_newest_ || age == 0;
    return newest_ - age;
  }

  byte_reader in_;
  past* into_;
  std::vector<vnode_id>* changed_;
  timestamp newest_ = 0;
  bool has_newest_ = false, has_summaries_ = false;
  std::string_view ids_;
};

std::string past::encode() const {
  std::string bytes;
  if (empty())
    return bytes;
  std::vector<replica_id> ids;
  auto place_of = [&ids](replica_id id) { return std::lower_bound(ids.begin(), ids.end(), id); };
  auto note = [&](replica_id id) {
    if (auto at = place_of(id); at == ids.end() || *at != id)
      ids.insert(at, id);
  };
  std::vector<std::vector<dot_range>> ranges;
  ranges.reserve(parts_.size());
  for (const auto& [where, x] : parts_) {
    for (const auto& w : x.writes)
      note(w.id.replica);
    for (const auto& r : ranges.emplace_back(x.rest.ranges()))
      note(r.replica);
  }
  auto index_of = [&](replica_id id) { return static_cast<uint64_t>(place_of(id) - ids.begin()); };
  auto time = newest();
  byte_writer out(bytes);
  out.u64(time);
  out.varint(ids.size());
  for (auto id : ids)
    out.u64(id);
  out.varint(parts_.size());
  uint64_t before = 0;
  auto rest = ranges.begin();
  for (const auto& [where, x] : parts_) {
    out.varint(number_of(where) - before);
    before = number_of(where);
    out.varint(x.writes.size());
    for (const auto& w : x.writes)
      for (auto field : {uint64_t{w.mark}, index_of(w.id.replica), w.id.counter, time - w.time})
        out.varint(field);
    out.varint(rest->size());
    for (const auto& r : *rest++) {
      out.varint(2 * index_of(r.replica) + (r.first == 1 ? 1 : 0));
      if (r.first != 1)
        out.varint(r.first);
      out.varint(r.last - r.first);
    }
    if (!x.rest.empty())
      out.varint(time - x.newest);
  }
  if (summaries_.empty() && marks_.empty())
    return bytes;
  for (auto field : {marks_.vacating, marks_.sole_source, uint64_t{summaries_.size()}})
    out.varint(field);
  for (const auto& x : summaries_) {
    out.varint(x.bucket);
    out.bytes(x.present.bytes());
    out.varint(time - x.time);
  }
  return bytes;
}

std::optional<past> past::decode(std::string_view bytes) {
  past result;
  return bytes.empty() || reader{bytes, &result}.read() ? std::optional{std::move(result)} : std::nullopt;
}

void past::absorb(std::string_view bytes, std::vector<vnode_id>* changed) {
  if (!bytes.empty() && is_valid(bytes))
    reader{bytes, this, changed}.read();
}

bool past::is_valid(std::string_view bytes) { return bytes.empty() || reader{bytes, nullptr}.read(); }

bool past::has_summaries(std::string_view bytes) {
  reader in{bytes, nullptr};
  return in.read() && in.has_summaries();
}

timestamp newest_of_past(std::string_view bytes) { return byte_reader{bytes}.u64(); }

} // namespace crema::protocol
