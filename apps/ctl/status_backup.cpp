#include "apps/ctl/status_backup.hpp"

#include "apps/ctl/ctl_client.hpp"
#include "apps/ctl/status_table.hpp"

namespace crema::cli {

void show_backup(nlohmann::json& status) {
  const auto& backup = field_in(status, "backup");
  if (!backup.is_object())
    return;
  auto duration = [&backup](const char* name) { return format_duration(number_in(backup, name)); };
  auto outcome = text_in(backup, "outcome");
  auto except = text_in(backup, "except");
  auto line = outcome + (except.empty() ? "" : " except for " + except) + ", " + duration("outcome_age_ms") + " ago";
  if (outcome != "complete")
    line += backup.contains("age_ms") ? "; the last complete one is " + duration("age_ms") + " old"
                                      : "; none has been complete";
  if (field_in(backup, "late") == true)
    line += "; late (expected within " + duration("late_after_ms") + "): check the job that runs `crema backup`";
  else if (field_in(backup, "failed") == true)
    line += ": see the output of `crema backup`";
  status["backup"] = line;
}

} // namespace crema::cli
