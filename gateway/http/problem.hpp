// What can go wrong with an HTTP request, told as JSON: a code for programs, the cause, and the cure. The manual lists
// the codes (docs/reference/http.md); a test compares.
#pragma once

#include "base/result.hpp"
#include "gateway/http/message.hpp"

#include <nlohmann/json_fwd.hpp>

#include <string>
#include <string_view>
#include <vector>

namespace crema::gateway::http {

struct problem_kind {
  std::string_view code;
  status answer;
  std::string_view cure;
};

struct problem {
  const problem_kind* kind;
  std::string message;
};

/// @pre `code` is in the list.
problem make_problem(std::string_view code, std::string message);
/// What the backend says. @param write it may have happened, if the time is over.
problem problem_of(const failure& failed, bool write);
const std::vector<problem_kind>& all_problems();

/// {"code": …, "message": …, "cure": …}
nlohmann::ordered_json to_json(const problem& x);
response refuse(const request& to, const problem& x);

} // namespace crema::gateway::http
