// The stored form of a collection's page, and of a change to it. On disk and on the wire:
//
//   page     tag | stamp | u8 wear | body
//   patch    tag | stamp | u8 wear | stamp of its base | per splice: varint kept | varint removed | bytes inserted
//   damaged  tag
//   stamp    varint term | varint index, of the log entry that wrote it
//
// Replicas store a patch without reading the page, as a merge operand. `wear` counts the patches since the page was
// last written whole, weighted by their size. It bounds the number of operands that a read has to apply.
#pragma once

#include "base/types.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace crema::protocol {

struct page_view {
  dot stamp;
  uint8_t wear = 0;
  std::string_view body;
};

/// Nothing: the bytes are empty, a patch, or the mark of a damaged page.
std::optional<page_view> decode_page(std::string_view bytes);
bool is_page_record(std::string_view bytes);
bool is_patch(std::string_view bytes);

/// The record that gives a page this body: a patch of `base` while that is worthwhile, and else the whole page.
std::string page_record(const std::optional<page_view>& base, dot stamp, std::string_view body);

/// The result of merging `record` into `stored`. A patch that does not fit yields a damaged page and never fails,
/// because a failed merge would stop RocksDB's compactions. Nothing: both are patches, which cannot be combined.
/// @pre is_page_record(record)
std::optional<std::string> join_page(std::string_view stored, std::string_view record);

} // namespace crema::protocol
