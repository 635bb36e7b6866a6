// The expected state of one hash. Its client sends one request at a time, and never uses a field name twice.
#pragma once

#include "apps/simulation/world/world.hpp"

#include <map>
#include <optional>
#include <set>

namespace crema::simulation {

class field_ledger {
public:
  struct life {
    expiry_ms deadline = 0; ///< As the primary has reported it. 0: none.
    sim_time safe_until{};  ///< With mostly right clocks, the field cannot expire before.
  };
  struct reading {
    std::set<std::string> fields;
    sim_time answered{};
    uint64_t primary_ms = 0; ///< The time of the request at its primary. 0: unknown.
    bool clocks_are_right = true;
  };
  struct verdict {
    std::optional<violation> fault{};
    std::set<expiry_ms> passed{}; ///< The deadlines of the fields that this reading is the first to miss.
  };

  /// Nothing: a change of the field may take effect at any time.
  const std::map<std::string, std::optional<life>>& live() const { return live_; }
  /// @pre The field exists, or has existed.
  void note(const std::string& field, std::optional<life> x) { live_[field] = x; }
  verdict on_read(const reading& seen);

private:
  std::map<std::string, std::optional<life>> live_;
  std::set<std::string> gone_;
};

} // namespace crema::simulation
