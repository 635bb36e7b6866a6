// Why a peer cannot be reached. Code decides by this value, and people read the text that travels with it.
#pragma once

#include <cstdint>

namespace crema {

enum class link_loss : uint8_t {
  other,  ///< For example, the peer has stopped in good order, refuses the link, or was never linked.
  broken, ///< The connection ended without notice, as it does after a crash.
  silent, ///< The connection stands, but the peer's heartbeats do not arrive.
};

} // namespace crema
