#include "apps/backup/target/backup_target.hpp"

#include "apps/backup/target/local_target.hpp"
#include "apps/backup/target/s3_target.hpp"
#include "base/text.hpp"

namespace crema::cli {

namespace {

result<std::unique_ptr<backup_target>> target_at(const std::string& place) {
  constexpr std::string_view s3_scheme = "s3://";
  if (iequals(place.substr(0, s3_scheme.size()), s3_scheme)) {
    CREMA_TRY(auto settings, read_s3_settings(place.substr(s3_scheme.size())));
    return std::make_unique<s3_target>(std::move(settings));
  }
  // "gs://bucket", "host:/path" and a mistyped "s3:bucket" must not become local folders.
  if (auto first = to_lower(place.substr(0, place.find('/')));
      !first.empty() && (first.back() == ':' || first.starts_with("s3:")))
    return fail("backups cannot be kept at " + first.substr(0, first.find(':')) +
                ":... (allowed: s3://BUCKET/PREFIX, or a directory; write ./ before a directory with such a name)");
  return std::make_unique<local_target>(place);
}

} // namespace

result<std::unique_ptr<backup_target>> open_target(const std::string& place, backup_target::use what) {
  CREMA_TRY(auto target, target_at(place));
  CREMA_CHECK(target->lock(what));
  return target;
}

} // namespace crema::cli
