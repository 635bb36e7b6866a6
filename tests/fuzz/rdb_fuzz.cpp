// libFuzzer: no RDB file and no payload of RESTORE makes the reader crash, hang or break a law of rdb_properties.hpp.
// An input without the header of a file is the body of a payload, and gets a valid checksum here.
#include "tests/commands/rdb_properties.hpp"

#include <cstdlib>

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace crema::commands;
  using namespace rdb_properties;
  std::string bytes(reinterpret_cast<const char*>(data), size);
  if (!(rdb::has_file_header(bytes) ? holds_for_file(bytes) : holds_for_payload(sealed(bytes))))
    std::abort();
  return 0;
}
