#include "apps/simulation/workloads/collection_clients.hpp"

#include "apps/simulation/checkers/strong_watch.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"

#include <fmt/format.h>

namespace crema::simulation {

namespace {

constexpr uint64_t journal_entry_bytes = 8; // Seven digits and a comma.

void note_replies(collection_step& x, const std::vector<commands::reply>& replies) {
  auto& journal = x.order.keys.front();
  const auto& position = replies.back();
  if (position.what == commands::reply::kind::integer) {
    journal.before = static_cast<uint64_t>(position.number) / journal_entry_bytes - (journal.changed ? 1 : 0);
  } else {
    journal.list = position.text;
    journal.before = length_of(position.text);
  }
  std::transform(replies.begin(), replies.end() - 1, std::back_inserter(x.replies), flat_text);
}

} // namespace

collection_clients::collection_clients(world& w, random_stream random, sim_time pause_max)
    : w_(w), random_(random), pause_max_(pause_max), buckets_(strong_buckets(w)) {}

void collection_clients::start() {
  if (stopped_ || buckets_.empty())
    return;
  auto& g = some_group();
  auto span_us = random_.one_in(2) ? 20'000U : 500'000U;
  for (auto count = random_.between(1, 12); count > 0; --count)
    w_.after(std::chrono::microseconds{random_.below(span_us)},
             [this, &g] { random_.one_in(3) ? read(g) : change(g); });
  w_.after(pause_amid_sharding(w_, sim_time{random_.below(static_cast<uint64_t>(pause_max_.count()))}),
           [this] { start(); });
}

/// New groups are begun every minute, so that no journal grows without end.
collection_clients::group& collection_clients::some_group() {
  auto bucket = buckets_[random_.below(buckets_.size())];
  auto tag = group_prefix(bucket, fmt::format("c{}-{}", w_.now() / std::chrono::minutes{1}, random_.below(2)));
  return groups_.try_emplace({bucket, tag}, group{bucket, tag, collection_commands{random_.split()}}).first->second;
}

void collection_clients::change(group& g) {
  std::vector<std::vector<std::string>> all;
  for (auto count = random_.between(1, 3); count > 0; --count) {
    auto key = g.tag + "a", other_key = g.tag + "b";
    if (random_.one_in(4))
      std::swap(key, other_key);
    if (g.mistyped.erase(key) > 0)
      all.push_back({"DEL", key});
    for (auto& x : random_.one_in(7) ? decltype(all){g.draw.replacement(key, other_key)} : g.draw.change(key))
      all.push_back(std::move(x));
  }
  send(g, any_running_node(w_, random_), "APPEND", std::move(all));
}

void collection_clients::read(group& g) {
  auto key = g.tag + (random_.one_in(4) ? "b" : "a");
  auto command = random_.one_in(2) ? g.draw.read_all(key) : g.draw.read_part(key);
  auto node = any_running_node(w_, random_);
  send(g, node, random_.one_in(4) ? "GET" : "STRLEN", {command});
}

void collection_clients::read_everything(const std::vector<size_t>& nodes) {
  for (auto& [name, g] : groups_) {
    send(g, nodes[random_.below(nodes.size())], "GET", {g.draw.read_all(g.tag + "a"), g.draw.read_all(g.tag + "b")});
    steps_.back().order.must_succeed = true;
  }
}

void collection_clients::send(group& g, size_t node, const std::string& journal_command,
                              std::vector<std::vector<std::string>> all) {
  auto index = steps_.size();
  auto journal = g.tag + "journal";
  collection_step step{{}, all};
  step.order.client = index;
  step.order.node = node;
  step.order.invoked = w_.now();
  step.order.keys = {{fmt::format("{}/{}", g.bucket, journal), journal_command == "APPEND"}};
  all.push_back({journal_command, journal});
  if (step.order.keys.front().changed) {
    step.order.element = fmt::format("{:07}", index);
    all.back().push_back(step.order.element + ",");
  }
  steps_.push_back(std::move(step));
  buckets_of_steps_.push_back(g.bucket);
  run_transaction(w_, node, g.bucket, journal, std::move(all), [this, &g, index](const auto& replies) {
    auto& x = steps_[index];
    if (replies) {
      x.order.answered = w_.now();
      note_replies(x, *replies);
    } else {
      x.order.error = replies.error().text;
    }
    auto line = describe(x.order, [this](size_t n) { return name_of_node(n); });
    for (size_t i = 0; i < x.commands.size(); ++i) {
      auto reply = replies ? x.replies[i] : "?";
      line += fmt::format("; {:.60} -> {:.40}", fmt::format("{}", fmt::join(x.commands[i], " ")), reply);
      if (reply == "WRONGTYPE")
        g.mistyped.insert(x.commands[i][1]);
    }
    std::replace(line.begin(), line.end(), '\0', '_'); // SETRANGE fills gaps with zeros.
    w_.trace(line);
  });
}

/// Replies do not count from the time on when crashes may have taken writes of a bucket with interval durability.
void collection_clients::check(const fault_log& faults, std::vector<violation>& out) const {
  auto steps = steps_;
  for (auto bucket : buckets_) {
    auto from = may_forget_from(w_, faults, bucket);
    for (size_t i = 0; from && i < steps.size(); ++i)
      if (auto& x = steps[i]; buckets_of_steps_[i] == bucket && x.order.answered >= from) {
        x.order.keys.front().before.reset();
        x.order.keys.front().list.reset();
        x.replies.clear();
      }
  }
  check_collections(steps, [this](size_t n) { return name_of_node(n); }, out);
}

} // namespace crema::simulation
