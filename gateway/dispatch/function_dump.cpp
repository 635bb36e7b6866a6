#include "gateway/dispatch/function_dump.hpp"

#include "commands/rdb/format.hpp"
#include "commands/rdb/input.hpp"
#include "commands/rdb/writer.hpp"

namespace crema::gateway::resp {

namespace rdb = commands::rdb;

std::string dump_libraries(const std::vector<commands::function_library>& libraries) {
  std::string payload;
  for (const auto& x : libraries)
    rdb::append_function(payload, x.code);
  work_meter meter;
  rdb::seal_payload(payload, meter);
  return payload;
}

result<std::vector<std::string>> read_library_dump(std::string_view payload) {
  work_meter meter;
  auto opened = rdb::open_payload(payload, meter);
  if (!opened)
    return fail(rdb::wrong_payload_footer);
  rdb::memory_source bytes{opened->body};
  rdb::read_options limits;
  limits.string_bytes_max = UINT64_MAX; // A size beyond the payload is damage.
  limits.expanded_bytes_max = commands::function_library::bytes_max;
  std::vector<std::string> codes;
  auto room = commands::function_library::bytes_max;
  for (rdb::input in{bytes, limits}; in.offset() < opened->body.size();) {
    if (in.byte() != uint8_t{rdb::code::function})
      return fail("ERR given type is not a function");
    auto read = in.string(codes.emplace_back());
    if (!read && read.error().why != errc::too_big)
      return fail("ERR Failed loading library payload");
    if (!read || codes.back().size() > room)
      return fail(commands::function_library::too_large);
    room -= codes.back().size();
  }
  return codes;
}

} // namespace crema::gateway::resp
