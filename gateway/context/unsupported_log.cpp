#include "gateway/context/unsupported_log.hpp"

#include "base/text.hpp"
#include "gateway/acl/redis_names.hpp"

#include <spdlog/logger.h>

namespace crema::gateway::resp {

void unsupported_log::note(std::string_view command, std::string_view why, std::string_view by) {
  constexpr size_t name_bytes_max = 64;
  if (log_ == nullptr || command.empty() || command.size() > name_bytes_max)
    return;
  auto name = to_lower(command);
  if (name.find_first_not_of("abcdefghijklmnopqrstuvwxyz._-|") != std::string::npos)
    return;
  auto line = to_upper(name);
  std::replace(line.begin(), line.end(), '|', ' ');
  line.append(" ").append(why);
  std::lock_guard lock{mutex_};
  if ((logged_.size() >= lines_max && !acl::is_later_or_lacking(name)) || !logged_.insert(line).second)
    return;
  log_->warn("{}; first used by {}, and not logged again", line, by);
  if (logged_.size() == lines_max)
    log_->warn("{} unsupported commands were logged; from now on only commands of Redis are", lines_max);
}

} // namespace crema::gateway::resp
