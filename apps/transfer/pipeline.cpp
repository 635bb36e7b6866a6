#include "apps/transfer/pipeline.hpp"

#include "apps/ctl/ctl_client.hpp"
#include "apps/transfer/interrupt.hpp"
#include "base/error_words.hpp"
#include "config/json_reader.hpp"
#include "protocol/ring/slot.hpp"

#include <algorithm>
#include <charconv>
#include <iostream>
#include <thread>
#include <utility>

namespace crema::cli {

namespace {

using std::chrono::milliseconds;

constexpr milliseconds answer_timeout{10'000};
// What a node keeps of a client that does not read is four times as much.
constexpr size_t waiting_max = 512;
constexpr size_t waiting_bytes_max = size_t{8} << 20;
/// Shorter pauses are saved up.
constexpr milliseconds pause_of_pace{10};

size_t size_of(const pipeline::request& x) {
  size_t size = 0;
  for (const auto& command : x.commands)
    for (const auto& word : command)
      size += word.size();
  return size;
}

/// Another node, or the same a little later, may do it.
bool passes(const std::string& error) {
  for (auto code : {"TIMEOUT ", "CAUSALWAIT "})
    if (error.starts_with(code))
      return true;
  auto why = without_code(error);
  return may_do_elsewhere(error) || why == in_words(errc::shutting_down) || why == in_words(errc::stale_epoch);
}

void read_partitions(const nlohmann::json& told, uint32_t of_ring, bucket_facts& bucket) {
  bucket.one_partition = text_in(told, "transactions") == "bucket";
  bucket.partitions = told.contains("partitions") ? static_cast<uint32_t>(number_in(told, "partitions")) : of_ring;
}

} // namespace

std::string bucket_facts::partition_of(std::string_view key) const {
  return std::to_string(one_partition ? 0 : protocol::partition_of(key, partitions));
}

pipeline::pipeline(const std::vector<address>& given, milliseconds patience, uint32_t rate)
    : nodes_(given), by_default_(given.empty()), patience_(patience), rate_(rate) {}

bool pipeline::connect() {
  more_.reset();
  node_search search{nodes_, answer_timeout};
  node_ = search.next({"SELECT", bucket_});
  if (!node_) {
    why_ = search.why();
    return false;
  }
  auto asked = std::find(nodes_.begin(), nodes_.end(), node_->where());
  if (asked != nodes_.end())
    std::rotate(nodes_.begin(), asked + 1, nodes_.end());
  return set_quorums(*node_);
}

/// A node of an older release has only the quorums of its buckets.
bool pipeline::set_quorums(resp_client& connection) {
  if (!uses_majorities_)
    return true;
  const auto* bucket = find_bucket(bucket_);
  const auto* w = bucket != nullptr && bucket->writes_beyond_majority ? "default" : "quorum";
  auto told = connection.call({"KV.QUORUM", "R", "quorum", "W", w, "PR", "quorum", "PW", "quorum"});
  auto is_older = told && told->is_error() && told->text.contains("unknown command");
  if (is_older && !std::exchange(has_warned_of_quorums_, true))
    std::cerr << "warning: the node runs an older release, so only the quorums of its buckets apply\n";
  if (is_older || (told && !told->is_error()))
    return true;
  why_ = told ? without_code(told->text) : connection.error();
  return false;
}

bool pipeline::use_majorities() {
  if (std::exchange(uses_majorities_, true))
    return true;
  if (!node_ || !finish())
    return false;
  more_.reset();
  return set_quorums(*node_);
}

bool pipeline::open() {
  node_search search{nodes_, answer_timeout};
  why_.clear();
  while ((node_ = search.next({"KV.READY"})))
    if (learn_buckets())
      return true;
  if (why_.empty())
    why_ = search.why();
  return false;
}

bool pipeline::learn_buckets() {
  auto status = node_ && finish() ? cli::ask(*node_, {"KV.STATUS"}, why_) : std::nullopt;
  if (!status)
    return false;
  learn(status->tree);
  return true;
}

std::optional<nlohmann::json> pipeline::ask_status() {
  auto told = ask({"KV.STATUS"});
  std::vector<config::problem> ignored;
  auto status = told && !told->is_error() ? config::read_json(told->text, ignored) : std::nullopt;
  if (told && !status)
    why_ = told->is_error() ? without_code(told->text) : "the reply to KV.STATUS cannot be read";
  return status;
}

bool pipeline::learn_partitions() {
  auto status = ask_status();
  if (!status)
    return false;
  for (const auto& told : list_in(*status, "buckets"))
    for (auto& bucket : buckets_)
      if (bucket.name == text_in(told, "name"))
        read_partitions(told, partitions_, bucket);
  return true;
}

void pipeline::learn(const nlohmann::json& status) {
  if (by_default_) {
    nodes_ = nodes_to_ask(nodes_);
    for (const auto& m : members_to_ask(status))
      if (!contains(nodes_, m.where))
        nodes_.push_back(m.where);
  }
  partitions_ = static_cast<uint32_t>(number_in(status, "partitions"));
  buckets_.clear();
  for (const auto& b : list_in(status, "buckets")) {
    buckets_.push_back({text_in(b, "name"), number_in(b, "db"),
                        text_in(b, "mode") != "strong" && text_in(b, "conflict") == "siblings",
                        text_in(b, "mode") == "strong", false, text_in(b, "conflict") == "crdt"});
    read_partitions(b, partitions_, buckets_.back());
    buckets_.back().id = text_in(b, "id");
    buckets_.back().keep_changes_s = number_in(b, "keep_changes_s");
    buckets_.back().least_w = std::min(number_in(b, "w"), number_in(b.contains("next") ? b["next"] : b, "w"));
    if (b.contains("last_copies_may_be_at"))
      buckets_.back().least_w = std::min<uint64_t>(buckets_.back().least_w, 1);
    buckets_.back().writes_beyond_majority = number_in(b, "w") > number_in(b, "n") / 2 + 1;
    buckets_.back().evicts_expiring =
        number_in(b, "maxmemory") != 0 && text_in(b, "maxmemory_policy").starts_with("volatile-");
    if (!buckets_.back().strong && text_in(b, "quorum") == "sloppy")
      buckets_.back().listing_owners = std::max<uint64_t>(number_in(b, "r"), 1); // The number is 0 for "local".
  }
  std::sort(buckets_.begin(), buckets_.end(), [](const auto& a, const auto& b) { return a.db < b.db; });
}

const bucket_facts* pipeline::find_bucket(const std::string& name) const {
  auto found = std::find_if(buckets_.begin(), buckets_.end(), [&](const auto& b) { return b.name == name; });
  if (found == buckets_.end())
    found = std::find_if(buckets_.begin(), buckets_.end(), [&](const auto& b) { return std::to_string(b.db) == name; });
  return found != buckets_.end() ? &*found : nullptr;
}

uint64_t pipeline::estimate_keys(const std::vector<bucket_facts>& buckets) {
  auto told = ask({"INFO", "keyspace"});
  uint64_t sum = 0;
  for (const auto& b : buckets) {
    auto name = "db" + std::to_string(b.db) + ":keys=";
    auto at = told ? told->text.find(name) : std::string::npos;
    uint64_t keys = 0;
    if (at != std::string::npos)
      std::from_chars(told->text.data() + at + name.size(), told->text.data() + told->text.size(), keys);
    sum += keys;
  }
  return sum;
}

std::string pipeline::bucket_names() const {
  std::string names;
  for (const auto& b : buckets_)
    names += (names.empty() ? "" : ", ") + b.name;
  return names;
}

bool pipeline::select(const std::string& bucket) {
  if (bucket == bucket_)
    return true;
  if (!node_ || !finish())
    return false;
  bucket_ = bucket;
  more_.reset();
  last_success_ = clock::now(); // There was nothing to do until now.
  auto reply = node_->call({"SELECT", bucket});
  if (!reply)
    return try_again(node_->error());
  why_ = without_code(reply->text);
  return !reply->is_error() && (set_quorums(*node_) || try_again(std::string{why_}));
}

/// A node that refuses a connection is served with fewer.
void pipeline::open_more_connections() {
  constexpr size_t more_max = 31;
  for (auto& all = more_.emplace(); all.size() < more_max;) {
    auto next = std::make_unique<resp_client>(answer_timeout);
    auto selected = next->connect(node_->where()) ? next->call({"SELECT", bucket_}) : std::nullopt;
    if (!selected || selected->is_error() || !set_quorums(*next))
      return;
    all.push_back(std::move(next));
  }
}

/// @returns null unless the request replaces a key of a crdt bucket, where a transaction has only one key.
const std::string* pipeline::key_to_spread(const request& x) const {
  const auto& all = x.commands;
  auto replaces = all.size() == 1 ? all[0][0] == "SET" : all.size() > 2 && all[0][0] == "MULTI" && all[1][0] == "DEL";
  const auto* bucket = replaces ? find_bucket(bucket_) : nullptr;
  return bucket != nullptr && bucket->convergent ? &all[all.size() == 1 ? 0 : 1][1] : nullptr;
}

resp_client& pipeline::connection_for(const request& x) {
  const auto* key = key_to_spread(x);
  if (key == nullptr)
    return *node_;
  if (!more_)
    open_more_connections();
  auto at = std::hash<std::string>{}(*key) % (more_->size() + 1);
  return at < more_->size() ? *(*more_)[at] : *node_;
}

void pipeline::flush() {
  node_->flush();
  if (more_)
    for (auto& x : *more_)
      x->flush();
}

void pipeline::send_to_node(const request& x) {
  auto& to = connection_for(x);
  for (const auto& command : x.commands)
    to.queue(command); // If it fails, there will be no answer.
}

bool pipeline::pace(size_t keys) {
  if (rate_ == 0)
    return true;
  auto now = clock::now();
  next_ = std::max(next_, now) + std::chrono::nanoseconds{std::chrono::seconds{keys}} / rate_;
  if (next_ - now < pause_of_pace)
    return true;
  auto answered = finish(); // What is there is not kept waiting.
  std::this_thread::sleep_until(next_);
  return answered;
}

bool pipeline::send(request&& x) {
  if (!node_ || !pace(1))
    return false;
  if (!waiting_.empty() && (key_to_spread(x) == nullptr) != (key_to_spread(waiting_.back()) == nullptr) && !finish())
    return false;
  if (waiting_.empty())
    last_success_ = clock::now(); // There was nothing to do until now.
  send_to_node(x);
  waiting_bytes_ += size_of(x);
  waiting_.push_back(std::move(x));
  while (waiting_.size() > waiting_max || waiting_bytes_ > waiting_bytes_max)
    if (!take_answer())
      return false;
  return true;
}

bool pipeline::finish() {
  while (!waiting_.empty())
    if (!take_answer())
      return false;
  return true;
}

std::optional<resp_reply> pipeline::ask(const std::vector<std::string>& words) {
  auto replies = ask_all({words}, true);
  return replies ? std::optional{std::move(replies->front())} : std::nullopt;
}

std::optional<std::vector<resp_reply>> pipeline::ask_all(std::vector<std::vector<std::string>> commands,
                                                         bool repeatable) {
  std::vector<resp_reply> answer;
  auto sent = finish() && send({std::move(commands), [&](auto& replies) { answer = std::move(replies); }, repeatable});
  return finish_or_drop() && sent ? std::optional{std::move(answer)} : std::nullopt;
}

bool pipeline::finish_or_drop() {
  if (finish())
    return true;
  waiting_.clear(); // Nobody is there for the answers.
  waiting_bytes_ = 0;
  return false;
}

bool pipeline::move_on() {
  bucket_ = "0";
  last_success_ = clock::now();
  pause_ = milliseconds{0};
  return try_again(why_);
}

/// Of the first that waits.
bool pipeline::take_answer() {
  if (!node_) // It has given up before.
    return false;
  if (more_)
    flush();
  auto& from = connection_for(waiting_.front());
  auto left = waiting_.front().commands.size();
  std::vector<resp_reply> replies;
  std::string refusal;
  for (; left > 0; --left) {
    auto reply = from.receive();
    if (!reply)
      return try_again(from.error());
    if (reply->is_error() && passes(reply->text))
      refusal = reply->text;
    replies.push_back(std::move(*reply));
  }
  if (!refusal.empty()) {
    // All will be sent again. What the node is still busy with must not happen after that.
    auto answers = true;
    for (auto x = waiting_.begin() + 1; x != waiting_.end(); ++x)
      for (size_t i = 0; i < x->commands.size() && answers; ++i)
        answers = connection_for(*x).receive().has_value();
    return try_again(refusal);
  }
  last_success_ = clock::now();
  pause_ = milliseconds{0};
  auto done = std::move(waiting_.front());
  waiting_.pop_front();
  waiting_bytes_ -= size_of(done);
  done.answered(replies);
  return true;
}

void pipeline::drop_unrepeatable() {
  for (const auto& x : waiting_)
    waiting_bytes_ -= x.repeatable ? 0 : size_of(x);
  std::erase_if(waiting_, [](const auto& x) { return !x.repeatable; });
}

bool pipeline::try_again(const std::string& cause) {
  constexpr milliseconds pause_min{50}, pause_max{1000};
  why_ = without_code(cause);
  drop_unrepeatable();
  while (!interrupted() && clock::now() - last_success_ < patience_) {
    std::this_thread::sleep_for(pause_);
    pause_ = std::clamp(pause_ * 2, pause_min, pause_max);
    if (!connect())
      continue;
    has_repeated_ = true;
    for (const auto& x : waiting_)
      send_to_node(x);
    return true;
  }
  return false;
}

} // namespace crema::cli
