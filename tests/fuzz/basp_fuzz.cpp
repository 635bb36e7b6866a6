// libFuzzer: whatever an unauthenticated peer sends to the peer port, nothing of it reaches CAF but what makes a link.
#include "protocol/link/basp_gate.hpp"

#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using crema::protocol::basp_gate;
  if (size == 0)
    return 0;
  auto dialled = (data[0] & 1) != 0;
  basp_gate gate{dialled ? basp_gate::side::dialled : basp_gate::side::accepted, std::string(basp_gate::id_bytes, 's')};
  std::string_view in(reinterpret_cast<const char*>(data) + 1, size - 1);
  while (in.size() >= basp_gate::header_bytes) {
    auto operation = in[0];
    auto length = gate.begin(in.substr(0, basp_gate::header_bytes));
    in.remove_prefix(basp_gate::header_bytes);
    if (!length || *length > in.size())
      return 0;
    if (gate.known())
      std::abort(); // Nobody told it so, and who was dialled has greeted: see below.
    auto payload = in.substr(0, *length);
    in.remove_prefix(*length);
    auto verdict = gate.judge(payload);
    if (verdict == basp_gate::verdict::close || gate.known())
      return 0;
    auto says = [&](std::string_view type) { return payload.contains(type); };
    if (verdict == basp_gate::verdict::pass && operation == 2 && !says("@<>+crema::hello") &&
        !says("@<>+crema::join_request"))
      std::abort();
    if (gate.peer().size() != basp_gate::id_bytes || (verdict == basp_gate::verdict::pass && operation == 3))
      std::abort();
  }
  return 0;
}
