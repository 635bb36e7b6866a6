#include "gateway/dispatch/errors.hpp"

#include "base/error_words.hpp"

namespace crema::gateway::resp {

std::string error_line(errc status, std::string_view cause, bool write) {
  auto text = [&](std::string_view code, std::string_view otherwise) {
    return std::string(code).append(" ").append(cause.empty() ? otherwise : cause);
  };
  switch (status) {
  case errc::timeout:
  case errc::unknown_outcome: {
    auto line = text("TIMEOUT", in_words(errc::timeout));
    if ((write || status == errc::unknown_outcome) && line.find("outcome unknown") == std::string::npos)
      line += "; outcome unknown"; // The write may have happened.
    return line;
  }
  case errc::no_quorum:
  case errc::incomplete:
    return text("NOQUORUM", in_words(errc::no_quorum));
  case errc::busy:
    return text("BUSY", in_words(errc::busy));
  case errc::too_big:
    return text("TOOBIG", in_words(errc::too_big));
  case errc::invalid_context:
    return cause.empty() ? "ERR invalid context" : text("ERR invalid context:", "");
  case errc::unseen:
    return text("CAUSALWAIT", in_words(errc::unseen));
  case errc::no_space:
    return text("OOM", in_words(errc::no_space));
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
  return text("ERR", in_words(status));
}

unexpected needs_strong_bucket(std::string_view what, std::string_view or_else) {
  return fail("ERR " + std::string(what) + " needs a strong bucket" + std::string(or_else) +
              ": SELECT one, or create one with `crema ctl bucket create NAME mode=strong`");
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
