#include "protocol/ring/bucket.hpp"

#include "protocol/planted.hpp"

namespace crema::protocol {

const char* word_of(bucket_mode mode) {
  switch (mode) {
  case bucket_mode::eventual:
    return "eventual";
  case bucket_mode::causal:
    return "causal";
  case bucket_mode::strong:
    return "strong";
  }
  return "?";
}

std::optional<bucket_mode> mode_named(std::string_view word) {
  for (auto mode : bucket_modes)
    if (word == word_of(mode))
      return mode;
  return std::nullopt;
}

std::string copies_in_words(uint32_t n) { return n == whole_group ? "group" : std::to_string(n); }

const char* word_of(conflict_rule rule) {
  return rule == conflict_rule::lww ? "lww" : rule == conflict_rule::siblings ? "siblings" : "crdt";
}

void bucket::set_copies(uint32_t count) {
  for (auto* quorum : {&r, &w})
    if (*quorum == usual_quorum(mode, n))
      *quorum = usual_quorum(mode, count);
  n = count;
}

const bucket* successor_among(const std::vector<bucket>& all, bucket_id id) {
  return first_where(all, [id](const bucket& b) { return b.predecessor == id; });
}

bool bucket::owners_must_meet() const {
  if (!other)
    return false;
  if (counts_per_zone() && !planted(bug::local_without_meeting))
    return true;
  return other->n == whole_group ? w < other->w : n - w > other->n - other->w;
}

} // namespace crema::protocol
