#include "apps/backup/presence_check.hpp"

namespace crema::cli {

std::optional<saved_key> presence_check::next() {
  if (auto read = ahead_.empty() ? read_ahead() : result<void>{}; !read)
    error_ = "cannot tell which keys are missing: " + read.error().text;
  if (ahead_.empty() || !error_.empty())
    return std::nullopt;
  auto x = std::move(ahead_.front());
  ahead_.pop_front();
  if (x.begins_key()) {
    is_present_ = answers_.front();
    answers_.pop_front();
  }
  return x;
}

/// A bucket without primaries is asked at all owners, because a quorum may have missed a write.
result<void> presence_check::read_ahead() {
  constexpr size_t bytes_max = size_t{4} << 20;
  std::vector<command_words> questions;
  for (size_t bytes = 0; bytes < bytes_max && ahead_.size() < nodes_.page_keys();) {
    auto x = saved_.next();
    if (!x)
      break;
    bytes += x->key.size() + (x->part ? x->part->bytes() : 0);
    for (const auto& value : x->values)
      bytes += value.value.size();
    if (x->begins_key())
      questions.push_back(is_strong_ ? command_words{"EXISTS", x->key}
                                     : command_words{"KV.GET", x->key, "R", "all", "PR", "all"});
    ahead_.push_back(std::move(*x));
  }
  auto take = [this](const std::vector<resp_reply>& replies) {
    const auto& x = replies.front();
    auto is_collection = x.is_error() && x.text.starts_with("WRONGTYPE");
    if (x.is_error() && !is_collection)
      error_ = without_code(x.text);
    answers_.push_back(is_strong_ ? x.integer > 0
                                  : is_collection || (x.elements.size() > 1 && !x.elements[1].elements.empty()));
  };
  for (auto& question : questions)
    if (!nodes_.send({{std::move(question)}, take}))
      return fail(nodes_.why());
  if (!nodes_.finish())
    return fail(nodes_.why());
  return error_.empty() ? result<void>{} : fail(error_);
}

} // namespace crema::cli
