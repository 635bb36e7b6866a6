// A replica's answers to range reads (protocol/range/replica_page.hpp).
#include "actors/loop/loop_standby.hpp"
#include "actors/replica/read_queue.hpp"
#include "actors/replica/session_checks.hpp"
#include "protocol/convergent/large/stored_key.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/range/replica_page.hpp"

namespace crema {

namespace {

replica_answer answer_with_page(uint64_t request, const protocol::range_query& query,
                                protocol::replica_page_writer& page, const protocol::dot_clock& clock, uint64_t now_ms,
                                bool uses_periods) {
  replica_answer a;
  a.request = request;
  a.what = query.digest_only ? replica_answer::kind::digest : replica_answer::kind::page;
  a.digest = page.digest();
  if (!query.digest_only)
    a.data = page.finish(clock, now_ms, uses_periods);
  return a;
}

} // namespace

replica_answer read_queue::empty_page(const replica_op& op, conflict_rule rule) const {
  auto query = protocol::range_query::decode(op.data).value_or(protocol::range_query{});
  protocol::replica_page_writer page{query, rule};
  return answer_with_page(op.request, query, page, {}, env_->wall_ms(), convergent_.uses_periods());
}

/// A lane serves range reads for as long as any call may hold it. Elsewhere those that would miss their deadline are
/// refused.
void read_queue::answer_ranges(std::vector<read>* kept, const answer_fn& answer) {
  reads_done_ += ranges_.size();
  auto until = env_->own_time() + (kept != nullptr ? loop_standby::interval : env_->config.read_timeout / 3);
  std::vector<read> large;
  for (auto& r : std::exchange(ranges_, {})) {
    auto is_late = env_->own_time() > until;
    if (is_late && kept == nullptr) {
      answer(r.source, *answer_without_disk(r, true));
      continue;
    }
    auto outcome = is_late ? range_outcome::needs_disk : read_range(r, kept == nullptr, row_access::none, answer);
    if (outcome != range_outcome::answered)
      (outcome == range_outcome::needs_disk ? *kept : large).push_back(std::move(r));
  }
  answer_large(std::move(large), kept, answer);
}

/// The coordinator checks the session's writes against the page's clock, because several pages may have them together.
/// The replica checks only the summaries: the session's, and those that the page's values depend on.
read_queue::range_outcome read_queue::read_range(const read& r, bool may_wait, row_access rows,
                                                 const answer_fn& answer) {
  auto refuse = [&](replica_answer a) {
    answer(r.source, std::move(a));
    return range_outcome::answered;
  };
  auto query = protocol::range_query::decode(r.selection);
  if (!query)
    return refuse(refuse_as_unreadable(r, "the range does not decode"));
  if (r.at->recovers() && may_have_lost(r, {}))
    return refuse(refuse_as_recovering(r));
  if (auto written = rows != row_access::none ? write_batch_first(answer) : result<void>{}; !written)
    return refuse(refuse_as_unreadable(r, written.error().text));
  const auto& node = r.at->node;
  auto is_convergent = node.rule() == conflict_rule::crdt;
  auto clock = commit_.readable_clock(node);
  protocol::replica_page_writer page{*query, node.rule()};
  protocol::past dependencies;
  auto is_readable = true, has_one_source = true;
  auto add = [&](std::string_view key, std::string_view stored) {
    auto digest = is_convergent ? 0 : node.digest(stored);
    is_readable = is_readable && digest;
    auto is_fresh = r.seen && !protocol::is_covered(stored, r.at->everywhere);
    fresh_read_ = fresh_read_ || is_fresh;
    has_one_source = has_one_source && is_self_contained(*r.at, stored);
    if (auto past = r.seen ? protocol::past_of(stored) : std::string{}; protocol::past::has_summaries(past))
      dependencies.absorb(past);
    page.add({key, stored, is_fresh}, digest.value_or(0));
  };
  std::vector<std::pair<std::string, std::string>> convergent; // Selecting from these may pause, unlike a scan.
  auto scanned = commit_.store().scan_span(node.id(), query->keys, may_wait, [&](auto key, auto stored) {
    if (!page.admit(key, stored))
      return false;
    if (!stored.empty())
      is_convergent ? void(convergent.emplace_back(key, stored)) : add(key, stored);
    return true;
  });
  if (!scanned)
    return range_outcome::needs_disk;
  if (!scanned->ok())
    return refuse(refuse_as_unreadable(r, scanned->error));
  auto is_large = [](const auto& x) { return protocol::convergent::is_head(x.second); };
  if (rows == row_access::none && any_of(convergent, is_large))
    return range_outcome::needs_rows;
  auto now_ms = env_->wall_ms();
  auto uses_periods = is_convergent && convergent_.uses_periods();
  auto selection = protocol::convergent::selection{{}, true}.encode();
  for (const auto& x : convergent) {
    std::optional<std::string> selected;
    if (!is_large(x)) {
      selected = protocol::convergent::excerpt(x.second, selection, uses_periods ? now_ms : 0);
    } else if (auto opened = select_large(r, x.first, selection, rows == row_access::write, answer); !opened) {
      return range_outcome::needs_rows;
    } else if (!*opened) {
      return refuse(refuse_as_unreadable(r, opened->error().text));
    } else {
      selected = std::move(**opened);
    }
    is_readable = is_readable && selected;
    if (selected && !selected->empty())
      add(x.first, *selected);
  }
  if (!is_readable)
    return refuse(refuse_as_unreadable(r, "a stored object does not decode"));
  if (r.seen) {
    auto summarized = r;
    summarized.seen.emplace();
    summarized.excerpt = protocol::join_pasts(r.excerpt, dependencies.excerpt_of_prefix(r.at->id, r.key).encode());
    if (auto refused = refuse_as_behind(summarized, {}))
      return refuse(std::move(*refused));
  }
  auto a = answer_with_page(r.request, *query, page, clock, now_ms, uses_periods);
  if (r.at->recovers())
    a.sole_source = has_one_source ? vnodes_.self() : 0;
  answer(r.source, std::move(a));
  return range_outcome::answered;
}

} // namespace crema
