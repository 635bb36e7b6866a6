#include "apps/transfer/bucket_scan.hpp"

#include "apps/transfer/cluster_reach.hpp"
#include "apps/transfer/interrupt.hpp"
#include "base/text.hpp"
#include "config/loose_json.hpp"
#include "protocol/partition_ranges.hpp"
#include "protocol/ring/slot.hpp"
#include "protocol/ring/write_coverage.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <thread>
#include <utility>

namespace crema::cli {

namespace {

/// The node is of an older release, or the user may not run the command.
bool is_unavailable(const resp_reply& x) {
  return x.is_error() &&
         (x.text.starts_with("ERR unknown command") || (x.text.starts_with("NOPERM") && x.text.contains("'kv.")));
}

bool has_coverage(const resp_reply& row, protocol::write_coverage x) {
  return row.elements[1].text == protocol::write_coverage_words.at(static_cast<size_t>(x));
}

std::vector<resp_reply> errors_for(const bucket_scan::request& x, const std::string& why) {
  resp_reply error;
  error.what = resp_reply::kind::error;
  error.text = "ERR " + why;
  return {x.commands.size(), error};
}

} // namespace

unexpected bucket_scan::lost() const { return fail(errc::shutting_down, interrupted() ? "interrupted" : nodes_.why()); }

uint32_t bucket_scan::partition_of(const std::string& key) const {
  return protocol::partition_of(key, bucket_.partitions);
}

void bucket_scan::accept_gaps() {
  accepts_gaps_ = true;
  nodes_.shorten_patience(patience_after_gap);
}

std::set<uint32_t> bucket_scan::skipped() const {
  std::set<uint32_t> all;
  for (const auto& [partition, why] : gaps_)
    all.insert(partition);
  for (const auto& [why, partitions] : left_out_)
    all.insert(partitions.begin(), partitions.end());
  return all;
}

void bucket_scan::check_bucket_is_same() {
  if (bucket_.id.empty())
    return;
  auto status = nodes_.ask_status();
  auto is_same = [this](const nlohmann::json& b) {
    // Sharding gives a bucket a new id, although it keeps its keys. Older releases tell no ids.
    return config::text_in(b, "name") == bucket_.name && (!b.contains("id") || config::text_in(b, "id") == bucket_.id ||
                                                          config::text_in(b, "former_id") == bucket_.id);
  };
  if (!status)
    covered_.add_gap(nodes_.why());
  else if (none_of(config::list_in(*status, "buckets"), is_same))
    covered_.add_gap("the bucket was dropped while it was read");
}

coverage bucket_scan::covered() const {
  auto all = covered_;
  constexpr size_t causes_max = 8;
  std::vector<uint32_t> partitions;
  std::vector<std::string> causes;
  for (const auto& [partition, why] : gaps_) {
    partitions.push_back(partition);
    if (causes.size() <= causes_max && !contains(causes, why))
      causes.push_back(causes.size() < causes_max ? why : "and other causes");
  }
  if (bucket_.one_partition ? !gaps_.empty() : gaps_.size() == bucket_.partitions)
    all.gap = "keys may be missing: " + joined(causes, "; ");
  else if (!gaps_.empty())
    all.gap = fmt::format("keys may be missing in {} of {} partitions ({}): {}", gaps_.size(), bucket_.partitions,
                          protocol::ranges(partitions), joined(causes, "; "));
  return all;
}

// -- Listing ----------------------------------------------------------------------------------------------------------

result<std::vector<std::string>> bucket_scan::next() {
  sources_.clear();
  CREMA_TRY(auto page, list(cursor_));
  page_cursor_ = std::exchange(cursor_, std::move(page.elements[0].text));
  std::vector<std::string> keys;
  for (auto& x : page.elements[1].elements)
    keys.push_back(std::move(x.text));
  return keys;
}

command_words bucket_scan::scan_command(const std::string& cursor) const {
  command_words words{asks_all_owners_ ? "KV.SCAN" : "SCAN", cursor, "MATCH", scope_.match, "COUNT", "1000"};
  if (!scope_.group.empty())
    words.insert(words.end(), {"GROUP", scope_.group});
  if (scope_.reachable || accepts_gaps_)
    words.emplace_back("REACHABLE");
  if (!asks_all_owners_ && bucket_.listing_owners != 0)
    words.insert(words.end(), {"PR", std::to_string(bucket_.listing_owners)});
  return words;
}

result<resp_reply> bucket_scan::list(const std::string& cursor) {
  auto page = interrupted() ? std::nullopt : nodes_.ask(scan_command(cursor));
  if (!page && (interrupted() || scope_.reachable || accepts_gaps_))
    return lost();
  if (!page) {
    accept_gaps();
    return list(cursor);
  }
  if (asks_all_owners_ && is_unavailable(*page)) {
    CREMA_CHECK(give_up_all_owners());
    return list(cursor);
  }
  if (page->is_error() && page->text == "ERR syntax error" && std::exchange(bucket_.listing_owners, 0) != 0)
    return list(cursor);
  if (page->is_error())
    return fail(without_code(page->text));
  const auto& fields = page->elements;
  auto is_row = [](const resp_reply& x) { return x.elements.size() >= 5; };
  if (fields.size() < (asks_all_owners_ ? 4 : 2) || (asks_all_owners_ && !all_of(fields[3].elements, is_row)))
    return fail("the reply to SCAN cannot be read");
  if (asks_all_owners_ && is_worth_repeating(fields[3].elements)) {
    std::this_thread::sleep_for(std::chrono::milliseconds{250});
    return list(cursor);
  }
  if (fields.size() > 2)
    take_left_out(fields[2].elements);
  if (asks_all_owners_)
    take_sources(fields[3].elements);
  return std::move(*page);
}

/// An owner is incomplete for a moment after a crash, and for long during a refill.
bool bucket_scan::is_worth_repeating(const std::vector<resp_reply>& rows) {
  constexpr std::chrono::milliseconds wait_max{5000};
  auto now = std::chrono::steady_clock::now();
  auto is_awaited = [&](const resp_reply& member) {
    auto [until, is_new] = awaited_until_.emplace(member.text, now);
    if (auto status = is_new ? nodes_.ask_status() : std::nullopt)
      if (auto down = members_down(*status); !contains(down, member.text))
        until->second += std::min(wait_max, nodes_.patience());
    return now < until->second;
  };
  return any_of(rows, [&](const resp_reply& row) {
    const auto& unread = row.elements[3].elements;
    return has_coverage(row, protocol::write_coverage::majority) && any_of(unread, is_awaited);
  });
}

void bucket_scan::take_left_out(const std::vector<resp_reply>& rows) {
  for (const auto& row : rows) {
    if (row.elements.size() != 2)
      continue;
    auto partition = static_cast<uint32_t>(row.elements[0].integer);
    const auto& why = row.elements[1].text;
    auto is_in_other_group = why.starts_with("in group ") || why == "in no group";
    if (!is_in_other_group && !scope_.reachable)
      gaps_.emplace(bucket_.one_partition ? 0 : partition, why);
    else if (auto& all = left_out_[why]; all.empty() || all.back() < partition)
      all.push_back(partition);
  }
}

/// A row is [partition, coverage, owners, unread members, cause].
void bucket_scan::take_sources(const std::vector<resp_reply>& rows) {
  for (const auto& row : rows) {
    auto partition = static_cast<uint32_t>(row.elements[0].integer);
    auto& command = sources_[partition] = {"KV.READFROM"};
    for (const auto& owner : row.elements[2].elements)
      command.push_back(owner.text);
    auto has_majority = has_coverage(row, protocol::write_coverage::majority);
    if (command.size() == 1 && scope_.reachable) {
      left_out_[row.elements[4].text].push_back(partition);
    } else if (!has_majority && !has_coverage(row, protocol::write_coverage::quorums)) {
      gaps_.emplace(partition, row.elements[4].text);
    } else {
      for (const auto& member : row.elements[3].elements) {
        covered_.unread.insert(member.text);
        if (has_majority)
          covered_.lacking.insert(member.text);
      }
    }
  }
}

result<void> bucket_scan::give_up_all_owners() {
  asks_all_owners_ = false;
  if (!nodes_.ask({"KV.READFROM"})) // An earlier read may have named owners on this connection.
    return lost();
  auto found = prepare_quorum_reads(nodes_, bucket_.name);
  if (!found)
    return lost();
  covered_.unread.merge(found->unread);
  for (uint32_t i = 0; i < bucket_.partitions && !found->gap.empty(); ++i)
    gaps_.emplace(i, found->gap);
  return {};
}

result<void> bucket_scan::renew_sources(const std::string& key) {
  auto wanted = partition_of(key);
  sources_.erase(wanted);
  for (auto cursor = page_cursor_; asks_all_owners_ && !sources_.contains(wanted);) {
    CREMA_TRY(auto page, list(cursor));
    cursor = page.elements[0].text;
    if (cursor == "0")
      break;
  }
  return {};
}

// -- Reading ----------------------------------------------------------------------------------------------------------

void bucket_scan::try_reads(const std::vector<request>& requests, size_t& next, const reply_fn& answered) {
  auto is_in_order = true; // The pipeline drops the requests that a failure has hit, and goes on with later ones.
  auto deliver = [&](size_t index, std::vector<resp_reply>& replies) {
    is_in_order = is_in_order && index == next;
    if (is_in_order)
      next = answered(index, replies) ? index + 1 : requests.size();
  };
  for (auto i = next; i < requests.size() && next < requests.size() && is_in_order && !interrupted(); ++i) {
    pipeline::request x{requests[i].commands, [&, i](auto& replies) { deliver(i, replies); }, !asks_all_owners_};
    if (asks_all_owners_) {
      auto partition = partition_of(requests[i].key);
      const auto& read_from = sources_[partition];
      if (read_from.size() < 2) {
        if (!nodes_.finish())
          break;
        auto errors = errors_for(requests[i], "no owner can be read");
        deliver(i, errors);
        continue;
      }
      x.commands.insert(x.commands.begin(), read_from);
      x.answered = [&, i](std::vector<resp_reply>& replies) {
        is_in_order = is_in_order && !replies.front().is_error();
        replies.erase(replies.begin());
        deliver(i, replies);
      };
    }
    if (!nodes_.send(std::move(x)))
      break;
  }
  nodes_.finish_or_drop();
}

result<void> bucket_scan::read(const std::vector<request>& requests, const reply_fn& answered) {
  using clock = std::chrono::steady_clock;
  constexpr std::chrono::milliseconds between_tries{50};
  auto progress_at = clock::now();
  auto has_given_up = false; // One key may have a cause of its own. If the next one fails too, the rest is not tried.
  for (size_t next = 0; next < requests.size();) {
    auto first = next;
    try_reads(requests, next, answered);
    if (next == requests.size())
      break;
    if (!asks_all_owners_ || interrupted()) // The pipeline has repeated the request until its patience ended.
      return lost();
    auto why = nodes_.why();
    auto allowed = nodes_.ask({"KV.READFROM"});
    if (!allowed)
      return lost();
    if (follows_feed_ && !is_unavailable(*allowed)) {
      has_lost_owner_ = true;
      return fail(errc::no_quorum, why);
    }
    if (next > first) {
      progress_at = clock::now();
      has_given_up = false;
    }
    if (clock::now() - progress_at < nodes_.patience()) {
      std::this_thread::sleep_for(between_tries);
      CREMA_CHECK(is_unavailable(*allowed) ? give_up_all_owners() : renew_sources(requests[next].key));
      continue;
    }
    nodes_.shorten_patience(patience_after_gap);
    progress_at = clock::now();
    for (auto end = std::exchange(has_given_up, true) ? requests.size() : next + 1; next < end; ++next)
      if (auto errors = errors_for(requests[next], why); !answered(next, errors))
        return {};
  }
  return {};
}

result<std::vector<resp_reply>> bucket_scan::read(const std::string& key, std::vector<command_words> commands) {
  std::vector<resp_reply> all;
  CREMA_CHECK(read({{key, std::move(commands)}}, [&all](size_t /*index*/, std::vector<resp_reply>& replies) {
    all = std::move(replies);
    return true;
  }));
  return all;
}

} // namespace crema::cli
