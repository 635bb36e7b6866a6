// Real vnodes of one crdt partition in memory: three owners and two fallbacks. The test delivers their messages.
#pragma once

#include "protocol/convergent/large/stored_key.hpp"
#include "protocol/data/page.hpp"
#include "protocol/data/vnode.hpp"
#include "tests/protocol/convergent/command_lines.hpp"
#include "tests/protocol/convergent/three_owners.hpp"

namespace crema::protocol::convergent {

struct memory_rows final : row_store {
  std::string get(std::string_view name) override {
    ++touched;
    auto at = all.find(name);
    return at != all.end() ? at->second : "";
  }
  void scan(std::string_view after, const visitor& visit) override {
    for (auto at = all.upper_bound(after); at != all.end() && visit(at->first, at->second); ++at)
      ++touched;
  }
  void put(std::string_view name, std::string_view row, std::string_view patch) override {
    ++touched;
    auto at = all.try_emplace(std::string{name}).first;
    at->second = patch.empty() ? std::string{row} : join_page(at->second, patch).value();
    if (row.empty())
      all.erase(at);
  }
  void put_unused(std::string_view name, std::string_view row) override { unflushed.emplace_back(name, row); }
  void flush() override {
    for (const auto& [name, row] : std::exchange(unflushed, {}))
      put(name, row, {});
  }

  std::map<std::string, std::string, std::less<>> all;
  std::vector<std::pair<std::string, std::string>> unflushed;
  size_t touched = 0; ///< The number of rows that were read or written.
};

struct memory_replica final : vnode_sink {
  explicit memory_replica(replica_id self, uint64_t counter = 0) : node({}, conflict_rule::crdt, self, {}, counter) {}

  void merge(vnode_id, std::string_view key, std::string_view operand) override {
    auto& record = records[std::string{key}];
    record = join_encoded(record, operand).value();
  }
  void replace(vnode_id, std::string_view key, std::string_view object) override { records[std::string{key}] = object; }
  void log(vnode_id, const dot& id, std::string_view key) override { logged[std::string{key}].push_back(id); }
  void add_due(vnode_id, timestamp, std::string_view) override {}

  vnode node;
  memory_rows rows;
  std::map<std::string, std::string> records;
  std::map<std::string, std::vector<dot>> logged;
};

class vnode_cluster {
public:
  static constexpr size_t owners = 3, nodes = 5;
  struct write {
    std::string key;
    dot id;
    std::string delta;
  };

  explicit vnode_cluster(bool has_rows = true) : has_rows_(has_rows) {
    for (size_t i = 0; i < nodes; ++i)
      replicas.emplace_back(i + 1);
  }

  /// Runs a request on these replicas, of which the first gives the dot.
  std::string call(const std::string& line, const places& at = everywhere) {
    ++now_ms;
    write_plan step;
    do {
      step = plan(line, at, step.reads_next);
      if (!step.intent.empty())
        deliver(give(at.front(), step.intent).value(), at);
    } while (!step.reads_next.empty());
    return text_of(strong::decode_reply(step.reply).value());
  }

  write_plan plan(const std::string& line, const places& at, const std::string& selected = {}) {
    auto asked = program_of(commands_in(line));
    auto read = sufficient_read(selected.empty() ? asked.wanted() : selected, now_ms, [&](std::string_view wanted) {
      std::vector<std::string> answers;
      for (auto i : at)
        answers.push_back(send(i, recounted(i).excerpt(wanted).value()));
      return answers;
    });
    return asked.run("k", read, now_ms, 1, selected).value();
  }

  std::optional<write> give(size_t at, const std::string& intent, uint64_t horizon_ms = 0,
                            const std::string& key = "k") {
    auto stored = open(at, key);
    auto given = replicas[at].node.give_convergent({key, intent, {}, false, at >= owners, horizon_ms}, stored, ++time,
                                                   replicas[at]);
    if (!given)
      return std::nullopt;
    sent_bytes += intent.size() + given->delta.size();
    history.push_back({key, given->id, given->delta});
    deliver(history.back(), {at});
    return history.back();
  }

  void deliver(const write& x, const places& to) {
    for (auto i : to) {
      auto& node = replicas[i].node;
      auto stored = open(i, x.key);
      auto is_new = !node.clock().contains(x.id);
      ASSERT_TRUE(node.accepts(x.id, x.delta));
      EXPECT_EQ(node.apply_convergent(x.id, x.key, x.delta, stored, replicas[i]), is_new);
    }
    if (mirror != nullptr)
      mirror->deliver(x, to);
  }

  /// The page with all writes of one key that `to` lacks.
  key_page page_for(size_t to, size_t from, const std::string& key = "k") {
    key_page page{key, {}, {}};
    dot_clock lacking, base = replicas[to].node.clock();
    for (const auto& id : replicas[from].logged[key])
      if (!base.contains(id))
        lacking.add(page.dots.emplace_back(id));
    base.meet(replicas[from].node.clock());
    if (!lacking.empty())
      page.object = send(from, open(from, key).changes_by(lacking, base));
    return page;
  }
  void take_page(size_t to, const key_page& page) {
    auto stored = open(to, page.key);
    replicas[to].node.apply_page(page, replicas[to], &stored);
    parts += has_form(page.object, form::part) ? 1 : 0;
    for (const auto& id : page.dots)
      ASSERT_TRUE(replicas[to].node.clock().contains(id));
  }
  void repair(size_t to, size_t from, const std::string& key = "k") {
    take_page(to, page_for(to, from, key));
    if (mirror != nullptr)
      mirror->repair(to, from, key);
  }
  void catch_up(size_t to, size_t from) {
    for (const auto& entry : replicas[from].logged)
      repair(to, from, entry.first);
  }
  /// Gives a fallback's writes to the owners, and drops its temporary vnode.
  void hand_over(size_t fallback) {
    for (auto to : everywhere)
      catch_up(to, fallback);
    for (auto* x : {this, mirror})
      if (x != nullptr)
        x->replicas[fallback] = memory_replica{fallback + 1, x->replicas[fallback].node.counter()};
  }
  void heal() {
    for (auto fallback = owners; fallback < nodes; ++fallback)
      hand_over(fallback);
    for (auto to : everywhere)
      for (auto from : everywhere)
        catch_up(to, from);
  }

  /// @pre All owners have all writes up to `horizon`. @returns true if the record has changed.
  bool clean(size_t at, timestamp horizon) {
    auto stored = open(at);
    auto had_record = !stored.record().empty();
    auto what = replicas[at].node.clean_convergent(stored, 0, horizon, now_ms, horizon);
    if (what.erase || what.replace)
      replicas[at].records["k"] = what.replace.value_or("");
    std::string after;
    while (sweep_garbage(replicas[at].rows, after, 16)) {
    }
    if (mirror != nullptr)
      mirror->clean(at, horizon);
    return had_record && (what.erase || what.replace);
  }
  /// One write of the purge. @pre All owners have all writes. @returns false if there was nothing to remove.
  bool purge(const places& at = everywhere) {
    ++now_ms;
    auto intent = replicas[0].node.purge_intent(open(0), now_ms);
    auto written = intent.empty() ? std::nullopt : give(0, intent, now_ms);
    if (written)
      deliver(*written, at);
    return written.has_value();
  }
  /// Heals, cleans and purges until nothing changes.
  void settle() {
    heal();
    do {
      for (auto at : everywhere)
        while (clean(at, time)) {
        }
    } while (purge());
  }

  stored_key open(size_t at, const std::string& key = "k") {
    return stored_key{replicas[at].records[key], {has_rows_ ? &replicas[at].rows : nullptr, now_ms, uses_periods}};
  }
  /// True if no owner stores anything of the key.
  bool is_erased() {
    return std::all_of(everywhere.begin(), everywhere.end(), [this](size_t at) {
      const auto& rows = replicas[at].rows.all;
      return open(at).record().empty() && rows.size() == rows.count(row_store::ids_row);
    });
  }

  std::vector<memory_replica> replicas;
  std::vector<write> history;
  vnode_cluster* mirror = nullptr; ///< Gets the same deltas, repairs and cleanings.
  bool uses_periods = true;
  uint64_t now_ms = 1'000'000;
  timestamp time = 0;
  size_t sent_bytes = 0, parts = 0;

private:
  std::string send(size_t from, const std::string& object) {
    auto expanded = replicas[from].node.expanded(object, nullptr, uses_periods).value();
    sent_bytes += expanded.size();
    return expanded;
  }
  stored_key recounted(size_t at) {
    auto stored = open(at);
    if (stored.needs_recount()) {
      EXPECT_TRUE(replicas[at].node.adopt_convergent("k", stored.whole(), stored, replicas[at]));
    }
    return stored;
  }

  bool has_rows_;
};

} // namespace crema::protocol::convergent
