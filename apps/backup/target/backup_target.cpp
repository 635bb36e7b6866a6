#include "apps/backup/target/backup_target.hpp"

#include "apps/backup/target/local_target.hpp"

namespace crema::cli {

result<std::unique_ptr<backup_target>> open_target(const std::string& place, backup_target::use what) {
  if (auto end = place.find("://"); end != std::string::npos && end < place.find('/'))
    return fail("backups cannot be kept at " + place.substr(0, end) + ":// (allowed: a directory)");
  std::unique_ptr<backup_target> target = std::make_unique<local_target>(place);
  CREMA_CHECK(target->lock(what));
  return target;
}

} // namespace crema::cli
