#include "apps/simulation/checkers/spread_service.hpp"

#include "apps/simulation/checkers/strong_watch.hpp"
#include "protocol/modes/strong/primary/snapshots.hpp"
#include "protocol/modes/strong/primary_spread.hpp"

#include <fmt/format.h>

namespace crema::simulation {

void check_primaries_stay_spread(world& w, size_t node) {
  auto are_spread = [&w] {
    const auto& ring = w.newest_ring();
    protocol::strong::primary_spread spread;
    spread.on_ring(ring, true, {});
    return all_of(ring.roles, [&spread](const auto& x) {
      return spread.assigned(x.first, x.second.primary, {}).value_or(x.second.primary) == x.second.primary;
    });
  };
  // An abandoned snapshot keeps its primary in place until it expires, which would also hide a wrong move.
  if (!w.run_until(w.now() + protocol::strong::snapshots::listing_idle_max) ||
      !w.run_until(are_spread, std::chrono::minutes{10}))
    return;
  constexpr int waves = 50;
  for (int wave = 0; wave < waves && are_spread(); ++wave) {
    ask_every_primary(w, node);
    if (!w.run_until(w.now() + std::chrono::milliseconds{200}) || !w.await_answers())
      return;
  }
  if (!are_spread())
    w.report({"primaries stay spread", fmt::format("not in epoch {}", w.newest_ring().epoch), w.now()});
}

} // namespace crema::simulation
