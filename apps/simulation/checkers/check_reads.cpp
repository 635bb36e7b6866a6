#include "apps/simulation/checkers/checkers.hpp"
#include "apps/simulation/checkers/crdt_effect.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <unordered_map>

namespace crema::simulation {

namespace {

/// One read against the model of its key.
class read_check {
public:
  read_check(const evidence& e, const key_model& k, const std::vector<size_t>& acknowledgement_of,
             const operation& read, findings& out)
      : e_(e), k_(k), acknowledgement_of_(acknowledgement_of), read_(read), out_(out), clock_(e, read),
        shown_(k.writes.size(), false) {}

  /// The writes of each value: two, if it was written again.
  using writes_by_value = std::unordered_multimap<std::string_view, size_t>;

  void run(const writes_by_value& by_value) {
    for (const auto& v : read_.values) {
      auto [first, end] = by_value.equal_range(v.value);
      // Two nodes can give their amendments of one value the same time.
      auto found = std::ranges::max_element(first, end, {}, [&](const auto& x) {
        const auto& w = k_.writes[x.second];
        return std::tuple{w.time == v.time, w.expires_at == v.expires_at, w.at <= read_.completed};
      });
      if (first == end || k_.writes[found->second].at > read_.completed)
        return report("nothing invented", fmt::format("it returned {}, which nobody had written", write_name(v.value)));
      const auto& w = k_.writes[found->second];
      if (shown_[found->second])
        return report("siblings are exact", fmt::format("it returned {} twice", name_of(w, e_)));
      shown_[found->second] = true;
      auto has_expiry = [&v](const auto& x) { return x.expires_at == v.expires_at; };
      if (v.time != w.time || (!has_expiry(w) && none_of(w.amendments, has_expiry)))
        return report("nothing invented", fmt::format("it returned {} with another time or expiry", name_of(w, e_)));
      if (clock_.has_passed(v.expires_at))
        return report("nothing resurrected", fmt::format("it returned {}, which had expired", name_of(w, e_)));
    }
    if (is_register())
      check_register();
    else
      check_siblings();
  }

  /// It only says that there is something.
  void run_without_values() {
    const auto* floor = is_register() ? newest_to_be_seen() : nullptr;
    auto explains = [&](const write_record& w) {
      return !w.is_older(*floor) && w.at <= read_.completed && !w.remove && !clock_.gone_for_sure(w);
    };
    if (floor != nullptr && none_of(k_.writes, explains))
      report("nothing resurrected",
             fmt::format("it says that there is a value, and must not miss {}", name_of(*floor, e_)));
  }

private:
  bool is_register() const { return e_.bucket(k_.bucket).conflict == conflict_rule::lww; }
  bool may_be_gone(const write_record& w) const { return clock_.may_be_gone(w); }
  bool must_see_write(size_t write) const {
    auto op = acknowledgement_of_[write];
    return op != history::none && must_see(e_, k_, e_.operations[op], read_);
  }
  /// What is missed at the end, with every owner asked, is lost.
  std::string missing() const {
    return read_.must_succeed ? "no acknowledged write lost" : "quorum reads see acknowledged writes";
  }

  /// Null: it may have met none.
  const write_record* newest_to_be_seen() const {
    const write_record* newest = nullptr;
    for (size_t i = 0; i < k_.writes.size(); ++i)
      if ((newest == nullptr || newest->is_older(k_.writes[i])) && must_see_write(i))
        newest = &k_.writes[i];
    return newest;
  }

  void check_register() {
    const auto* floor = newest_to_be_seen();
    if (read_.values.size() > 1)
      return report("siblings are exact", "it returned two values of a register");
    if (floor == nullptr)
      return;
    auto acknowledged = [&] { return describe(e_.operations[acknowledgement_of_[index_of(*floor)]], e_.cluster); };
    for (size_t i = 0; i < k_.writes.size(); ++i)
      if (shown_[i] && k_.writes[i].is_older(*floor))
        return report(floor->remove ? "nothing resurrected" : missing(),
                      fmt::format("it returned {}, but must not miss the newer {}: {}", name_of(k_.writes[i], e_),
                                  name_of(*floor, e_), acknowledged()));
    if (!read_.values.empty())
      return;
    auto explains = [&](const write_record& w) {
      return !w.is_older(*floor) && w.at <= read_.completed && (w.remove || may_be_gone(w));
    };
    if (none_of(k_.writes, explains))
      report(missing(),
             fmt::format("it returned nothing, but must not miss {}: {}", name_of(*floor, e_), acknowledged()));
  }

  void check_siblings() {
    std::vector<bool> claimed(k_.writes.size());
    for (size_t i = 0; i < k_.writes.size(); ++i)
      claimed[i] = read_.context.contains(k_.writes[i].id);
    for (size_t i = 0; i < k_.writes.size(); ++i) {
      const auto& w = k_.writes[i];
      auto claimed_and = [&](bool closed) {
        return std::find_if(w.replaced_by.rbegin(), w.replaced_by.rend(),
                            [&](size_t j) { return claimed[j] && k_.writes[j].closed == closed; });
      };
      auto by = claimed_and(false);
      auto replaced = by != w.replaced_by.rend();
      if (shown_[i] && !claimed[i])
        return report("contexts are exact",
                      fmt::format("its context does not contain {}, which it returned", name_of(w, e_)));
      // An amendment can bring a sibling before its own write, which names the values that it replaces.
      if (shown_[i] && replaced && k_.writes[*by].amendments.empty())
        return report("siblings are exact",
                      fmt::format("it returned {}, though its context contains {}, which replaced it", name_of(w, e_),
                                  name_of(k_.writes[*by], e_)));
      auto lost = w.closed || claimed_and(true) != w.replaced_by.rend(); // Perhaps; it was there once.
      if (claimed[i] && !w.remove && !replaced && !shown_[i] && !lost && !may_be_gone(w))
        return report(
            "contexts are exact",
            fmt::format("its context claims {}, which it did not return and nothing in the context replaced: a "
                        "write with this context would destroy a value that nobody has seen",
                        name_of(w, e_)));
      if (shown_[i])
        check_not_replaced(w);
    }
    for (size_t i = 0; i < k_.writes.size(); ++i)
      if (!shown_[i] && !k_.writes[i].remove && must_see_write(i) && !accounted_for(i))
        return report(missing(),
                      fmt::format("it did not return {}, nor anything that replaced it: {}", name_of(k_.writes[i], e_),
                                  describe(e_.operations[acknowledgement_of_[i]], e_.cluster)));
  }

  void check_not_replaced(const write_record& w) {
    for (auto j : w.replaced_by)
      if (must_see_write(j))
        return report("nothing resurrected", fmt::format("it returned {}, which {} had replaced: {}", name_of(w, e_),
                                                         name_of(k_.writes[j], e_),
                                                         describe(e_.operations[acknowledgement_of_[j]], e_.cluster)));
  }

  /// The value itself, or something that replaced it, explains what the read returned.
  bool accounted_for(size_t start) {
    std::vector<bool> visited(k_.writes.size());
    std::vector<size_t> open{start};
    while (!open.empty()) {
      auto i = open.back();
      open.pop_back();
      const auto& w = k_.writes[i];
      if (shown_[i] || w.remove || may_be_gone(w))
        return true;
      for (auto j : w.replaced_by) // The newest last: it explains most.
        if (!visited[j] && k_.writes[j].at <= read_.completed)
          open.push_back(j);
      visited[i] = true;
    }
    return false;
  }

  size_t index_of(const write_record& w) const { return static_cast<size_t>(&w - k_.writes.data()); }
  void report(std::string checker, const std::string& what) {
    out_.push_back({std::move(checker), describe(read_, e_.cluster) + ": " + what, read_.completed});
  }

  const evidence& e_;
  const key_model& k_;
  const std::vector<size_t>& acknowledgement_of_;
  const operation& read_;
  findings& out_;
  expiry_clock clock_;
  std::vector<bool> shown_;
};

/// By write.
std::vector<size_t> acknowledgements(const key_model& k) {
  std::vector<size_t> result(k.writes.size(), history::none);
  for (const auto& a : k.acknowledged)
    result[a.write] = a.operation;
  return result;
}

} // namespace

void check_reads(const evidence& e, const model& m, findings& out) {
  for (const auto& [where, k] : m.keys()) {
    auto acknowledgement_of = acknowledgements(k);
    read_check::writes_by_value by_value;
    for (size_t i = 0; i < k.writes.size(); ++i)
      if (!k.writes[i].remove)
        by_value.emplace(k.writes[i].value, i);
    for (auto r : k.reads)
      read_check{e, k, acknowledgement_of, e.operations[r], out}.run(by_value);
  }
}

void check_listings(const evidence& e, const model& m, const std::vector<listed_page>& pages, findings& out) {
  for (const auto& page : pages) {
    if (page.told.status != errc::ok) {
      if (page.must_succeed)
        out.push_back({"serves again after faults", "keys are not listed: " + page.told.error, page.completed});
      continue;
    }
    auto by_key = [](const key_page::version& a, const key_page::version& b) { return a.key < b.key; };
    if (!std::is_sorted(page.told.keys.begin(), page.told.keys.end()) ||
        !std::is_sorted(page.told.versions.begin(), page.told.versions.end(), by_key))
      out.push_back({"keys are listed in order", "a page is not in the order of its keys", page.completed});
    if (e.bucket(page.asked.bucket).is_convergent()) // See check_crdt_replies().
      continue;
    operation read;
    read.node = page.node;
    read.request.bucket = page.asked.bucket;
    read.request.read = page.asked.read;
    read.request.read_owners = page.asked.read_owners;
    read.must_succeed = page.must_succeed;
    read.result = outcome::ok;
    read.invoked = page.invoked;
    read.completed = page.completed;
    read.wall_invoked = page.wall_invoked;
    read.wall_completed = page.wall_completed;
    std::set<std::string_view> listed{page.told.keys.begin(), page.told.keys.end()};
    for (const auto* k : m.keys_of({page.asked.bucket, page.asked.partition})) {
      if (!page.is_about(k->key))
        continue;
      read.request.key = k->key;
      auto acknowledgement_of = acknowledgements(*k);
      auto before = out.size();
      read_check check{e, *k, acknowledgement_of, read, out};
      if (listed.erase(k->key) > 0)
        check.run_without_values();
      else
        check.run({});
      for (; before < out.size(); ++before)
        out[before].what = "a listing, which counts as a read: " + out[before].what;
    }
    for (auto key : listed)
      out.push_back({"nothing invented", fmt::format("{} was listed, and nobody had written it", key), page.completed});
  }
}

void check_sets(const evidence& e, const model& m, findings& out) {
  for (const auto& [where, k] : m.keys()) {
    if (!k.key.starts_with("set"))
      continue;
    for (auto r : k.reads) {
      const auto& read = e.operations[r];
      if (!read.must_succeed)
        continue;
      std::set<std::string_view> present;
      for (const auto& v : read.values)
        for (auto element : elements_of(v.value))
          present.insert(element);
      for (auto w : k.confirmed) {
        const auto& op = e.operations[w];
        if (!must_see(e, k, op, read))
          continue;
        for (auto element : elements_of(op.request.value))
          if (!present.contains(element))
            out.push_back({"no acknowledged write lost",
                           fmt::format("{}: the set lacks element {}: {}", describe(read, e.cluster), element,
                                       describe(op, e.cluster)),
                           read.completed});
      }
    }
  }
}

void check_buckets(const evidence& e, findings& out) {
  // What its disk says is known to a node's coordinators, however busy they are and however long it learns of no ring.
  constexpr std::chrono::seconds soon{30};
  for (const auto& op : e.operations.operations()) {
    if (op.result == outcome::pending || op.result == outcome::lost)
      continue;
    auto from = op.invoked - soon;
    if (!e.knew_bucket || e.faults.paused(op.node, from, op.completed) > sim_time{})
      continue;
    auto knew = [&](bool there) { return e.knew_bucket(op.node, op.request.bucket, there, from, op.completed); };
    auto refused = op.status == errc::not_owner &&
                   (op.error.contains("no such bucket") || op.error.contains("bucket was dropped"));
    if (refused ? knew(true) : knew(false))
      out.push_back({"buckets are there as agreed",
                     fmt::format("{}, and yet its node has known for long that the bucket is {}",
                                 describe(op, e.cluster), refused ? "there" : "not there"),
                     op.completed});
  }
}

void check_replies(const evidence& e, findings& out) {
  constexpr std::chrono::milliseconds slack{100};
  constexpr int waits_max = 5;
  const std::set<std::string_view> adding{"sadd", "hset", "hincrby", "zadd", "zincrby"};
  std::set<std::pair<bucket_id, std::string_view>> collections;
  for (const auto& op : e.operations.operations())
    if (op.request.what == client_request::kind::amend && e.bucket(op.request.bucket).is_convergent())
      for (const auto& command : crdt_commands_of(op.request))
        if (adding.contains(command.front()))
          collections.emplace(op.request.bucket, op.request.key);
  for (const auto& op : e.operations.operations()) {
    if (op.must_succeed && op.result != outcome::ok)
      out.push_back({"serves again after faults", describe(op, e.cluster), op.invoked});
    if (op.result == outcome::lost)
      continue;
    if (op.result == outcome::pending) {
      out.push_back({"one reply per request", describe(op, e.cluster), op.invoked});
      continue;
    }
    auto allowed = op.is_read() ? e.cluster.read_timeout : e.cluster.write_timeout;
    if (!op.is_read() && op.request.begins_with_read())
      allowed += e.cluster.read_timeout;
    if (op.request.reads_for_write() && !(op.request.write.is_default() && op.request.write_owners.is_default()))
      allowed += e.cluster.read_timeout; // The read may be repeated with the write's lower quorum.
    // A read can wait only for its own large key. A write also waits for other long work on its vnode.
    if (op.is_read() ? collections.contains({op.request.bucket, op.request.key})
                     : e.bucket(op.request.bucket).is_convergent())
      allowed += std::max<std::chrono::milliseconds>(waits_max * e.cluster.read_timeout, std::chrono::seconds{6});
    auto began = op.invoked; // A pipelined write of a session has its time after the writes before it.
    for (const auto* x = &op; x->request.seen.follows; --x)
      began = std::max(began, std::prev(x)->completed);
    auto paused = e.faults.paused(op.node, began, op.completed);
    // The busy fault delays each of the messages that have piled up during a pause.
    allowed += std::chrono::duration_cast<std::chrono::milliseconds>(paused / 20);
    auto took = op.completed - began - paused;
    if (took > allowed + slack)
      out.push_back(
          {"replies in time",
           fmt::format("{}: it took {} ms of its node's time, {} ms are allowed", describe(op, e.cluster),
                       std::chrono::duration_cast<std::chrono::milliseconds>(took).count(), (allowed + slack).count()),
           op.completed});
  }
}

} // namespace crema::simulation
