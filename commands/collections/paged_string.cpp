// The meta of a paged string is: varint size | varint chunk size. All chunks but the last have the chunk size.
#include "commands/collections/paged_string.hpp"

#include "commands/collections/head.hpp"

#include <algorithm>

namespace crema::commands {

namespace {

constexpr protocol::tunable<size_t> usual_chunk_bytes{size_t{16} << 10, 3, 40};
/// The first page makes a downgrade impossible, so only a much larger string is a reason to write it.
constexpr protocol::tunable<size_t> paged_bytes_min{size_t{4} << 10, 5, 30};
constexpr size_t first_paged_bytes_min = size_t{128} << 10;

class paged_string {
public:
  paged_string() = default;
  explicit paged_string(const entry& x) {
    auto head = collection_head::decode(x.value);
    if (!head)
      abort_as_damaged();
    head_ = std::move(*head);
    protocol::byte_reader in{head_.meta};
    size_ = in.varint();
    chunk_bytes_ = in.varint();
    if (!in.finished() || chunk_bytes_ == 0)
      abort_as_damaged();
  }

  size_t size() const { return size_; }

  std::string read(page_overlay& pages, size_t offset, size_t size) {
    std::string bytes;
    auto end = std::min(size_, offset + std::min(size, size_));
    if (offset >= end)
      return bytes;
    bytes.reserve(end - offset);
    chunks(pages).visit(offset / chunk_bytes_, (end - 1) / chunk_bytes_ + 1, [&](auto /*key*/, std::string_view chunk) {
      bytes += chunk.substr(bytes.empty() ? offset % chunk_bytes_ : 0, end - offset - bytes.size());
      return true;
    });
    return bytes;
  }

  void write(page_overlay& pages, size_t offset, std::string_view part) {
    auto all = chunks(pages);
    auto end = offset + part.size();
    for (auto index = std::min(offset, size_) / chunk_bytes_; index * chunk_bytes_ < end; ++index) {
      auto begin = index * chunk_bytes_;
      auto is_new = index == all.size();
      auto chunk = is_new ? std::string{} : all.at(index).second;
      chunk.resize(std::max(chunk.size(), std::min(chunk_bytes_, end - begin)));
      if (auto from = std::max(begin, offset); from < begin + chunk.size())
        part.copy(&chunk[from - begin], begin + chunk.size() - from, from - offset);
      is_new ? all.insert_at(index, chunk) : all.replace_at(index, chunk);
    }
    size_ = std::max(size_, end);
  }

  entry to_entry(expiry_ms expires_at) {
    head_.meta.clear();
    protocol::byte_writer out{head_.meta};
    out.varint(size_);
    out.varint(chunk_bytes_);
    return {head_.encode(), expires_at, value_type::string, 0, true};
  }

private:
  tree chunks(page_overlay& pages) { return {pages, head_.numbers, head_.roots[0]}; }

  collection_head head_;
  size_t size_ = 0, chunk_bytes_ = usual_chunk_bytes();
};

} // namespace

entry to_paged(keyspace& keys, const entry& plain) {
  paged_string paged;
  paged.write(keys.pages(), 0, plain.value);
  return paged.to_entry(plain.expires_at);
}

bool is_worth_paging(const keyspace& keys, size_t size) {
  auto support = keys.options().collections;
  return (support == collection_support::enabled && size >= paged_bytes_min()) ||
         (support == collection_support::ready && size >= first_paged_bytes_min);
}

size_t string_size(const entry* x) { return x == nullptr ? 0 : x->paged ? paged_string{*x}.size() : x->length(); }

std::string read_string(keyspace& keys, const entry* x, size_t offset, size_t size) {
  if (x != nullptr && x->paged)
    return paged_string{*x}.read(keys.pages(), offset, size);
  keys.meter().charge_bytes(std::min(size, string_size(x)));
  return offset < string_size(x) ? x->value.substr(offset, size) : "";
}

size_t write_string(keyspace& keys, const std::string& key, size_t offset, std::string_view part) {
  const auto* old = keys.find(key);
  auto changed = old != nullptr ? *old : entry{};
  auto size = std::max(string_size(old), offset + part.size());
  if (!changed.paged && is_worth_paging(keys, size))
    changed = to_paged(keys, changed);
  if (changed.paged) {
    paged_string paged{changed};
    paged.write(keys.pages(), offset, part);
    changed = paged.to_entry(changed.expires_at);
  } else {
    changed.value.resize(size);
    changed.value.replace(offset, part.size(), part);
  }
  keys.update(key, std::move(changed));
  return size;
}

} // namespace crema::commands
