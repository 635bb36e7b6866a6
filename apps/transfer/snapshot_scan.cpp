#include "apps/transfer/snapshot_scan.hpp"

#include "apps/transfer/interrupt.hpp"

namespace crema::cli {

namespace {

constexpr const char* unreadable_snapshot = "the reply to KV.SNAPSHOT cannot be read";

} // namespace

/// A scan for a prefix that hardly any key has visits each partition once.
result<bucket_scan> survey_partitions(pipeline& nodes, const bucket_facts& bucket, scan_scope scope) {
  scope.match = "crema:survey:*";
  bucket_scan survey{nodes, bucket, scope};
  if (!scope.reachable && scope.group.empty())
    survey.accept_gaps();
  do {
    CREMA_CHECK(survey.next());
  } while (survey.cursor() != "0");
  return survey;
}

snapshot_scan::snapshot_scan(pipeline& nodes, const bucket_facts& bucket, const std::set<uint32_t>& skipped)
    : nodes_(nodes), is_one_partition_(bucket.one_partition), skips_some_(!skipped.empty()) {
  for (uint32_t i = 0; i < (is_one_partition_ ? 1 : bucket.partitions); ++i)
    if (is_one_partition_ ? !skips_some_ : !skipped.contains(i))
      left_.push_back({std::to_string(i), {}});
}

result<void> snapshot_scan::open() {
  used_at_ = std::chrono::steady_clock::now();
  if (skips_some_)
    return {};
  if (!is_one_partition_)
    return open_cut();
  CREMA_TRY(left_.front(), open_only_partition(nodes_));
  return {};
}

result<std::vector<open_snapshot>> snapshot_scan::open_all() {
  CREMA_CHECK(open());
  for (auto& x : left_)
    if (x.id.empty()) {
      CREMA_TRY(auto opened, ask_for_snapshot(nodes_, x.partition, {"OPEN"}));
      x.id = std::move(opened.text);
    }
  return std::vector<open_snapshot>{left_.begin(), left_.end()};
}

/// A cluster with an older member has no cuts, but no transactions across partitions either.
result<void> snapshot_scan::open_cut() {
  auto ids = ask_for_snapshot(nodes_, "0", {"CUT"});
  if (!ids && (ids.error().text.contains("syntax error") || ids.error().text.starts_with("CROSSSLOT")))
    return {};
  if (!ids)
    return unexpected{ids.error()};
  if (ids->elements.size() != left_.size())
    return fail(unreadable_snapshot);
  for (size_t i = 0; i < left_.size(); ++i)
    left_[i].id = std::move(ids->elements[i].text);
  return {};
}

/// The commands count as one request for --rate.
result<void> snapshot_scan::ask_each(const char* subcommand) {
  std::vector<command_words> commands;
  for (const auto& x : left_)
    if (!x.id.empty())
      commands.push_back({"KV.SNAPSHOT", x.partition, subcommand, x.id});
  return commands.empty() ? result<void>{} : ask_for_snapshots(nodes_, std::move(commands)).transform([](auto&&) {});
}

result<void> snapshot_scan::keep_open() {
  constexpr std::chrono::seconds idle_max{10};
  auto now = std::chrono::steady_clock::now();
  if (now - used_at_ < idle_max)
    return {};
  used_at_ = now;
  return ask_each("READ");
}

void snapshot_scan::close() {
  static_cast<void>(ask_each("CLOSE")); // A failure changes nothing that was read, and the next request reports it.
  left_.clear();
}

result<std::vector<snapshot_scan::listed_key>> snapshot_scan::next(uint32_t count) {
  std::vector<command_words> commands;
  if (!after_) {
    commands.push_back({"KV.SNAPSHOT", snapshot().partition, "CLOSE", snapshot().id});
    left_.pop_front();
    after_ = "";
  }
  CREMA_CHECK(keep_open());
  auto& from = left_.front();
  if (from.id.empty()) {
    CREMA_TRY(auto opened, ask_for_snapshot(nodes_, from.partition, {"OPEN"}));
    from.id = std::move(opened.text);
  }
  commands.push_back({"KV.SNAPSHOT", from.partition, "LIST", from.id, *after_, std::to_string(count)});
  CREMA_TRY(auto replies, ask_for_snapshots(nodes_, std::move(commands)));
  auto& fields = replies.back().elements;
  if (fields.size() != 3 || fields[1].elements.size() != fields[2].elements.size())
    return fail(unreadable_snapshot);
  after_ = fields[0].what == resp_reply::kind::nil ? std::nullopt : std::optional{std::move(fields[0].text)};
  std::vector<listed_key> page;
  page.reserve(fields[1].elements.size());
  for (size_t i = 0; i < fields[1].elements.size(); ++i)
    page.push_back({std::move(fields[1].elements[i].text), std::move(fields[2].elements[i].text)});
  return page;
}

result<void> snapshot_scan::read(const open_snapshot& from, const std::vector<std::string>& keys,
                                 const reply_fn& answered) {
  for (size_t next = 0; next < keys.size();) {
    CREMA_CHECK(keep_open());
    command_words words{"FETCH", from.id};
    words.insert(words.end(), keys.begin() + static_cast<std::ptrdiff_t>(next), keys.end());
    auto told = ask_for_snapshot(nodes_, from.partition, words);
    words.front() = "READ";
    if (!told && !is_cluster_lost(told.error())) // The primary is of an older release, or a collection is damaged.
      told = ask_for_snapshot(nodes_, from.partition, words);
    if (!told)
      return unexpected{told.error()};
    if (told->elements.empty() || told->elements.size() > keys.size() - next)
      return fail(unreadable_snapshot);
    for (auto& item : told->elements) {
      if (item.what == resp_reply::kind::nil)
        return fail("NOSNAPSHOT the primary's replica may be damaged: its snapshot lacks a key that it has listed");
      CREMA_CHECK(answered(next++, item));
    }
  }
  return {};
}

} // namespace crema::cli
