#include "protocol/agreement/patched_record.hpp"

#include "base/bytes.hpp"
#include "base/tunable.hpp"

#include <xxhash.h>

#include <algorithm>
#include <cstring>

namespace crema::protocol {

namespace {

constexpr uint8_t patched_format = 2;
constexpr tunable<size_t> patch_block_bytes{256, 4, 16};

/// A value with a longer patch becomes the base.
size_t patch_bytes_max(std::string_view value) { return std::max(value.size() / 32, 8 * patch_block_bytes()); }

/// Looks for the blocks of the base in order. The search reaches further with each missing block, to get past an
/// insertion, and ends when the patch can no longer be short.
std::string patch_between(std::string_view base, std::string_view value) {
  std::string patch;
  if (value.empty())
    return patch;
  const auto block = patch_block_bytes(), limit = patch_bytes_max(value);
  size_t copy_begin = 0, copy_end = 0, missing = 0;
  auto write_step = [&](size_t literal_bytes) {
    byte_writer out{patch};
    out.varint(copy_begin);
    out.varint(copy_end - copy_begin);
    out.bytes(value.substr(0, literal_bytes));
    value.remove_prefix(literal_bytes);
  };
  for (size_t at = 0; at + block <= base.size() && missing <= limit; at += block) {
    if (at != copy_end || value.substr(0, block) != base.substr(at, block)) {
      auto reach = std::min(value.size(), 4 * (at + block - copy_end));
      const auto* found = static_cast<const char*>(memmem(value.data(), reach, base.data() + at, block));
      if (found == nullptr) {
        missing += block;
        continue;
      }
      write_step(static_cast<size_t>(found - value.data()));
      copy_begin = at;
    }
    copy_end = at + block;
    value.remove_prefix(block);
  }
  write_step(value.size());
  return patch;
}

/// Replaces a patch by its value. @returns false if it is malformed.
bool expand_patch(std::string_view base, std::string& text) {
  std::string value;
  for (byte_reader in{text}; in.left() > 0;) {
    byte_reader source{base};
    source.raw(in.varint());
    value += source.raw(in.varint());
    value += in.bytes();
    if (!in.ok() || !source.ok() || value.size() > agreed_value_bytes_max)
      return false;
  }
  text = std::move(value);
  return true;
}

} // namespace

record_patcher::patched record_patcher::patch(const agreement_record& x) {
  patched made;
  auto has_vote = !x.cast.value.empty();
  const auto& newest = has_vote ? x.cast.value : x.value;
  auto difference = base_ ? patch_between(*base_, newest) : "";
  if (!base_ || difference.size() > patch_bytes_max(newest)) {
    made.new_base = base_.emplace(newest);
    base_hash_ = XXH3_64bits(newest.data(), newest.size());
    difference = patch_between(newest, newest);
  }
  agreement_record patches{x.number, {}, {x.cast.number, x.cast.promised, x.cast.accepted, {}}, x.round};
  (has_vote ? patches.cast.value : patches.value) = std::move(difference);
  if (has_vote)
    patches.value = patch_between(*base_, x.value);
  byte_writer out{made.record};
  out.u8(patched_format);
  out.u64(base_hash_);
  out.raw(encode(patches));
  return made;
}

bool is_patched_record(std::string_view stored) { return byte_reader{stored}.u8() == patched_format; }

std::optional<agreement_record> expand_record(std::string_view stored, std::string_view base) {
  byte_reader in{stored};
  if (in.u8() != patched_format || in.u64() != XXH3_64bits(base.data(), base.size()))
    return std::nullopt;
  auto x = decode_agreement_record(in.rest());
  if (!x || !expand_patch(base, x->value) || !expand_patch(base, x->cast.value))
    return std::nullopt;
  return x;
}

} // namespace crema::protocol
