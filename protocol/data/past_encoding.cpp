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
//
// The filters are a string of bits:
//
//   filters    16 bits: count of origins and summaries, modulo 2^16 | origins in order | prefixes of each summary
//   origin     prefixes (key_prefixes.hpp) | 1 if marks follow | marks (mark_set.hpp)
//
// These bits are stored as further replica ids, above the largest one that an entry names. Releases before message
// version 32 accept ids that no entry names, and drop them whenever they change a past. So they can read every past,
// and never pass on a filter that lacks a key. Without filters, or with malformed ones, the entries count for all keys.
#include "protocol/canonical.hpp"
#include "protocol/data/bit_string.hpp"
#include "protocol/data/past.hpp"

#include <algorithm>
#include <bit>
#include <cstring>

namespace crema::protocol {

namespace {

constexpr size_t id_bytes = 8;

uint64_t number_of(vnode_id x) { return uint64_t{x.bucket} << 16 | x.partition; }

constexpr size_t filter_count_bits = 16;

/// The bits that each of `count` ids above `largest` can hold. Id i is largest + 1 + (i << width | bits), so they
/// ascend.
size_t filter_bits_per_id(replica_id largest, uint64_t count) {
  auto values = (UINT64_MAX - largest) / count;
  return values > 0 ? static_cast<size_t>(std::bit_width(values)) - 1 : 0;
}

/// Appends nothing if there is too little room above the last id, which is all but impossible for a random one.
void append_filter_ids(std::vector<replica_id>& ids, const bit_string& filters) {
  constexpr size_t width_min = 8;
  auto largest = ids.empty() ? 0 : ids.back();
  size_t count = 0, width = 63;
  while (count * width < filters.size()) {
    count = (filters.size() + width - 1) / width;
    width = filter_bits_per_id(largest, count);
    if (width < width_min)
      return;
  }
  for (uint64_t i = 0; i < count; ++i)
    ids.push_back(largest + 1 + (i << width | filters.at(i * width, width)));
}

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
      into_ != nullptr ? add_part(where) : read_part(where.bucket, nullptr);
    }
    if (in_.ok() && in_.left() > 0)
      read_marks_and_summaries();
    if (!in_.finished() || !has_newest_)
      return false;
    if (into_ != nullptr)
      add_filters_and_summaries();
    return true;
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
        summaries_.push_back({static_cast<bucket_id>(bucket), node_set{present}, applied});
    }
  }

  bit_string filter_bits() const {
    replica_id largest = 0;
    for (const auto& [from, has_rest] : origins_)
      largest = std::max(largest, from.second);
    auto end = ids_.size() / id_bytes, first = end;
    while (first > 0 && id(first - 1) > largest)
      --first;
    bit_string bits;
    for (auto i = first; i < end; ++i)
      bits.append(id(i) - largest - 1, filter_bits_per_id(largest, end - first));
    return bits;
  }

  void add_filters_and_summaries() {
    auto bits = filter_bits();
    bit_reader in{bits};
    in.require(in.read(filter_count_bits) == static_cast<uint16_t>(origins_.size() + summaries_.size()));
    for (const auto& [from, has_rest] : origins_) {
      key_filter x{key_prefixes::decode(in), {}};
      in.require(in.read(1) == (has_rest ? 1 : 0));
      if (has_rest)
        x.marks = mark_set::decode(in);
      into_->filters_[from].join(in.ok() ? x : key_filter::of_all_keys(has_rest));
    }
    for (auto& x : summaries_) {
      if (auto keys = key_prefixes::decode(in); in.ok())
        x.keys = std::move(keys);
      into_->add(std::move(x));
    }
  }

  void add_part(vnode_id where) {
    auto& x = into_->parts_.try_emplace(into_->parts_.end(), where)->second;
    auto before = x.writes.size();
    read_part(where.bucket, &x);
    // Known dots in `rest` can come with further keys.
    if (changed_ != nullptr && (x.writes.size() != before || !x.rest.empty()))
      changed_->push_back(where);
  }

  void read_part(bucket_id bucket, part* x) {
    auto writes = number();
    write before{};
    for (uint64_t i = 0; i < writes && in_.ok(); ++i) {
      auto mark = number();
      write w{static_cast<uint32_t>(mark), {id(number()), number()}, time()}; // Braces evaluate from left to right.
      require(mark <= UINT32_MAX && valid(w.id) && (i == 0 || before < w));
      before = w;
      if (x != nullptr && in_.ok()) {
        x->add(w);
        origins_.try_emplace({bucket, w.id.replica}, false);
      }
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
      if (x != nullptr && in_.ok()) {
        x->rest.add(dot_range{first.replica, first.counter, last.counter});
        origins_[{bucket, first.replica}] = true;
      }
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
    return std::endian::native == std::endian::little ? little_endian : std::byteswap(little_endian);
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
  origin_map origins_;                   // These are collected only for `into_`,
  std::vector<write_summary> summaries_; // because their filters are read last.
};

/// Empty if no filter excludes any key.
bit_string past::encode_filters() const {
  bit_string out;
  if (all_of(filters_, [](const auto& x) { return x.second.has_all_keys(); }) &&
      all_of(summaries_, [](const write_summary& x) { return x.keys.has_all_keys(); }))
    return out;
  out.append(filters_.size() + summaries_.size(), filter_count_bits);
  for (const auto& [from, x] : filters_) {
    x.prefixes.encode(out);
    out.append(x.marks.empty() ? 0 : 1, 1);
    if (!x.marks.empty())
      x.marks.encode(out);
  }
  for (const auto& x : summaries_)
    x.keys.encode(out);
  return out;
}

std::string past::encode() const { return encode_with(encode_filters()); }

std::string past::encode_with(const bit_string& filters) const {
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
  auto with_filters = ids;
  append_filter_ids(with_filters, filters);
  out.varint(with_filters.size());
  for (auto id : with_filters)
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
