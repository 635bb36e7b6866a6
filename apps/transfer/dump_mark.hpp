// A mark is a sentence on what a dump may lack. apps/dump/marks.hpp says how it is stored.
#pragma once

#include <cstddef>
#include <string_view>

namespace crema::cli {

constexpr std::string_view mark_key = "crema:dump-mark";
/// A tool that reads a mark shows so many bytes of it, behind these words.
constexpr size_t mark_bytes_max = 4096;
constexpr const char* mark_warning = "warning: the dump is marked: ";

} // namespace crema::cli
