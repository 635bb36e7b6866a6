// What a dump says about itself, in forms that older releases and other programs pass over. These bytes are stored.
//
// A *mark* is a sentence on what the dump may lack. It is the value of a key that has long expired.
// The *frame* shows whether the dump has ended. It is white space behind the first and the last line of JSON, so that
// a dump without marks has only lines with keys. In RESP it is two empty arrays.
#pragma once

#include "apps/transfer/dump_mark.hpp"

#include <cstdint>
#include <string_view>

namespace crema::cli {

constexpr uint64_t mark_expires_at = 1;

struct dump_frame {
  std::string_view begin, end;
};
constexpr dump_frame json_frame{" \t ", "\t \t"}, resp_frame{"*0\r\n", "*-1\r\n"};

} // namespace crema::cli
