// What a cluster knows of its backups. `crema backup` reports each run to one node, and the nodes exchange and store
// the record with their events. Merging keeps the later report, so the order of exchanges does not matter.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace crema::gateway {

class backup_record {
public:
  /// Suits a nightly backup that takes up to two hours longer than the one before.
  static constexpr uint64_t usual_late_after_ms = uint64_t{26} * 3600 * 1000;

  /// True for "complete", "partial" and "failed". The words are stored and sent.
  static bool is_outcome(std::string_view word);
  static backup_record from_json(const nlohmann::json& tree);

  bool empty() const { return last_.order == 0; }
  struct report {
    std::string outcome;                   ///< @pre is_outcome(outcome)
    std::string except;                    ///< What a complete backup may lack, in words.
    std::optional<uint64_t> late_after_ms; ///< 0: never. Nothing: as before.
    uint64_t due_ms = 0;                   ///< Not 0: a continuous backup, which is late sooner. It is not remembered.
  };
  void add(report x, uint64_t now_ms);
  /// @returns true if this record has changed.
  bool merge(const backup_record& other);

  nlohmann::json to_json() const;
  /// The field `backup` of the status. @pre !empty()
  nlohmann::json status(uint64_t now_ms) const;

private:
  struct run {
    /// The time, raised above the order of every known run, so that a clock that ran ahead hides no later run. 0: none.
    uint64_t order = 0;
    uint64_t time_ms = 0; ///< Since 1970.
    std::string outcome;
    uint64_t late_after_ms = usual_late_after_ms;
    std::string except{};
    uint64_t due_ms = 0;
  };

  run last_, last_complete_;
};

} // namespace crema::gateway
