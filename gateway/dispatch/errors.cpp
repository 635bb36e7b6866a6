#include "gateway/dispatch/errors.hpp"

#include "base/error_words.hpp"

namespace crema::gateway::resp {

failure told_failure(failure x, bool write) {
  if (x.why != errc::unknown_outcome && (x.why != errc::timeout || !write))
    return x;
  if (x.text.empty())
    x.text = in_words(x.why);
  return with_unknown_outcome(std::move(x));
}

std::string error_line(const failure& failed) {
  std::string cause{failed.text.empty() ? in_words(failed.why) : std::string_view{failed.text}};
  switch (failed.why) {
  case errc::timeout:
  case errc::unknown_outcome:
    return "TIMEOUT " + cause;
  case errc::no_quorum:
  case errc::incomplete:
    return "NOQUORUM " + cause;
  case errc::busy:
    return "BUSY " + cause;
  case errc::too_big:
    return "TOOBIG " + cause;
  case errc::invalid_context:
    return failed.text.empty() ? "ERR invalid context" : "ERR invalid context: " + cause;
  case errc::unseen:
    return "CAUSALWAIT " + cause;
  case errc::not_allowed:
    return "NOPERM " + cause;
  case errc::moved:
    return "TRYAGAIN " + cause;
  case errc::no_space:
    return "OOM " + cause;
  case errc::too_many_siblings:
  case errc::ok:
  case errc::storage_failure:
  case errc::stale_epoch:
  case errc::not_owner:
  case errc::clock_skew:
  case errc::unknown_version:
  case errc::shutting_down:
  case errc::behind:
  case errc::late:
  case errc::removed:
  case errc::bad_request:
    break;
  }
  return "ERR " + cause;
}

unexpected needs_strong_bucket(std::string_view what, std::string_view or_else) {
  return fail("ERR " + std::string(what) + " needs a strong bucket" + std::string(or_else) +
              ": SELECT one, or create one with `crema ctl bucket create NAME mode=strong`");
}

std::optional<std::string> need_of_strong_bucket(std::string_view error) {
  if (!error.contains(" needs a strong bucket"))
    return std::nullopt;
  return std::string{error.substr(0, error.find(": SELECT"))};
}

result<void> check_key(std::string_view key) {
  if (key.empty())
    return fail("ERR empty key");
  if (key.size() > key_bytes_max)
    return fail("TOOBIG key of " + std::to_string(key.size()) + " bytes, at most " + std::to_string(key_bytes_max) +
                " are allowed");
  return {};
}

result<void> check_value(std::string_view value) {
  if (value.size() > value_bytes_max)
    return fail("TOOBIG value of " + std::to_string(value.size()) + " bytes, at most " +
                std::to_string(value_bytes_max) + " are allowed");
  return {};
}

} // namespace crema::gateway::resp
