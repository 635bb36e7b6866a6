#include "protocol/data/page.hpp"

#include "base/bytes.hpp"
#include "base/tunable.hpp"

#include <algorithm>
#include <cstring>

namespace crema::protocol {

namespace {

constexpr char tag_page = 0x30, tag_patch = 0x31, tag_damaged_page = 0x32;
constexpr tunable<size_t> wear_max{32, 2, 6};

void write_stamp(byte_writer& out, dot stamp) {
  out.varint(stamp.replica);
  out.varint(stamp.counter);
}

dot read_stamp(byte_reader& in) { return {in.varint(), in.varint()}; }

std::string page_header(char tag, dot stamp, size_t wear, size_t more_bytes) {
  std::string bytes;
  bytes.reserve(24 + more_bytes);
  byte_writer out{bytes};
  out.u8(static_cast<uint8_t>(tag));
  write_stamp(out, stamp);
  out.u8(static_cast<uint8_t>(wear));
  return bytes;
}

constexpr size_t compared_block = 16;

size_t common_prefix(std::string_view a, std::string_view b) {
  size_t size = 0, most = std::min(a.size(), b.size());
  while (size + compared_block <= most && std::memcmp(&a[size], &b[size], compared_block) == 0)
    size += compared_block;
  while (size < most && a[size] == b[size])
    ++size;
  return size;
}

size_t common_suffix(std::string_view a, std::string_view b) {
  size_t size = 0, most = std::min(a.size(), b.size());
  auto block_before = [&size](std::string_view x) { return &x[x.size() - size - compared_block]; };
  while (size + compared_block <= most && std::memcmp(block_before(a), block_before(b), compared_block) == 0)
    size += compared_block;
  while (size < most && a[a.size() - size - 1] == b[b.size() - size - 1])
    ++size;
  return size;
}

/// If the size has changed, one splice covers all changes. Otherwise each run of changed bytes gets its own.
std::string splices_between(std::string_view old, std::string_view body) {
  constexpr size_t gap_min = 4; // A shorter gap costs less than another splice.
  auto suffix = common_suffix(old, body);
  old.remove_suffix(suffix);
  body.remove_suffix(suffix);
  std::string splices;
  byte_writer out{splices};
  while (!old.empty() || !body.empty()) {
    auto kept = common_prefix(old, body);
    old.remove_prefix(kept);
    body.remove_prefix(kept);
    auto removed = old.size(), inserted = body.size();
    if (removed == inserted) {
      for (removed = 1; removed < old.size() && old.substr(removed, gap_min) != body.substr(removed, gap_min);)
        ++removed;
      inserted = removed;
    }
    out.varint(kept);
    out.varint(removed);
    out.bytes(body.substr(0, inserted));
    old.remove_prefix(removed);
    body.remove_prefix(inserted);
  }
  return splices;
}

} // namespace

bool is_page_record(std::string_view bytes) {
  return !bytes.empty() && bytes[0] >= tag_page && bytes[0] <= tag_damaged_page;
}

bool is_patch(std::string_view bytes) { return !bytes.empty() && bytes[0] == tag_patch; }

std::optional<page_view> decode_page(std::string_view bytes) {
  byte_reader in{bytes};
  auto tag = in.u8();
  page_view x{read_stamp(in), in.u8(), in.rest()};
  return in.ok() && tag == tag_page ? std::optional{x} : std::nullopt;
}

std::string page_record(const std::optional<page_view>& base, dot stamp, std::string_view body) {
  if (base) {
    auto splices = splices_between(base->body, body);
    auto wear = base->wear + 1 + splices.size() * wear_max() / (body.size() + 1);
    if (wear < wear_max()) {
      auto patch = page_header(tag_patch, stamp, wear, 16 + splices.size());
      byte_writer out{patch};
      write_stamp(out, base->stamp);
      out.raw(splices);
      return patch;
    }
  }
  auto page = page_header(tag_page, stamp, 0, body.size());
  page += body;
  return page;
}

std::optional<std::string> join_page(std::string_view stored, std::string_view record) {
  if (!is_patch(record))
    return std::string{record};
  if (is_patch(stored))
    return std::nullopt;
  byte_reader in{record.substr(1)};
  auto stamp = read_stamp(in);
  auto page = page_header(tag_page, stamp, in.u8(), stored.size() + record.size());
  auto base = decode_page(stored);
  if (!base || !(base->stamp == read_stamp(in)))
    in.fail();
  byte_reader old{base ? base->body : ""};
  while (in.ok() && in.left() > 0) {
    page += old.raw(in.varint());
    old.raw(in.varint());
    page += in.bytes();
  }
  page += old.rest();
  if (!in.ok() || !old.ok())
    return std::string(1, tag_damaged_page);
  return page;
}

} // namespace crema::protocol
