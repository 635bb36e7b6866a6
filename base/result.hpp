// The one way in which functions report an expected failure: bad input, a lost quorum, an error of the store.
#pragma once

#include "base/types.hpp"

#include <expected>
#include <string>
#include <utility>

namespace crema {

struct failure {
  errc why = errc::bad_request;
  std::string text;             ///< For a command it is the whole error reply, including the code: "ERR syntax error".
  bool outcome_unknown = false; ///< The write may have happened. Set by with_unknown_outcome().
  bool is_immediate = false;    ///< The request has not waited for its deadline, because the cause is a lasting one.
};

template <class T>
using result = std::expected<T, failure>;
/// Converts to a failed result of any type.
using unexpected = std::unexpected<failure>;

inline unexpected fail(errc why, std::string text) { return unexpected{failure{why, std::move(text)}}; }
inline unexpected fail(std::string text) { return fail(errc::bad_request, std::move(text)); }

} // namespace crema

/// Returns the failure of `expression` from the enclosing function, if there is one.
#define CREMA_CHECK(expression)                                                                                        \
  do {                                                                                                                 \
    if (auto crema_checked = (expression); !crema_checked)                                                             \
      return ::crema::unexpected{std::move(crema_checked.error())};                                                    \
  } while (false)

/// Assigns the value of `expression` to `target`, which may be a declaration, or returns its failure.
#define CREMA_TRY(target, expression) CREMA_TRY_IN(CREMA_JOIN(crema_tried_, __COUNTER__), target, expression)

// NOLINTBEGIN(bugprone-macro-parentheses): a declaration cannot stand in parentheses.
#define CREMA_TRY_IN(name, target, expression)                                                                         \
  auto name = (expression);                                                                                            \
  if (!name)                                                                                                           \
    return ::crema::unexpected{std::move(name.error())};                                                               \
  target = std::move(*name)
// NOLINTEND(bugprone-macro-parentheses)
#define CREMA_JOIN(a, b) CREMA_JOIN_EXPANDED(a, b)
#define CREMA_JOIN_EXPANDED(a, b) a##b
