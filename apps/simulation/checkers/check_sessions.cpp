// Buckets with sessions: nobody goes back in time, whichever nodes he asks (docs/internals/causal.md). What a client
// has seen follows from the operations alone: the versions that it read and wrote, what their writers had seen, and
// what the clients had seen whose sessions it has merged.
#include "apps/simulation/checkers/check_renewals.hpp"
#include "apps/simulation/checkers/checkers.hpp"

#include <fmt/format.h>

#include <boost/dynamic_bitset.hpp>

#include <algorithm>
#include <utility>

namespace crema::simulation {

namespace {

/// Writes, by number: those of one key follow each other, in the order of key_model::writes.
using write_set = boost::dynamic_bitset<uint64_t>;

class session_check {
public:
  session_check(const evidence& e, const model& m, std::set<std::pair<vnode_id, dot>> lost, findings& out)
      : e_(e), m_(m), lost_(std::move(lost)), out_(out), at_begin_(e.operations.operations().size()) {
    for (const auto& [key, k] : m.keys()) {
      if (!e.bucket(k.bucket).has_sessions())
        continue;
      first_[&k] = writes_;
      writes_ += k.writes.size();
      for (const auto& a : k.acknowledged)
        if (a.write == a.newest_write)
          becomes_[a.operation] = a.write;
    }
  }

  void run() {
    struct event {
      uint64_t order;
      size_t operation;
      bool begins;
    };
    std::vector<event> events;
    const auto& all = e_.operations.operations();
    for (size_t i = 0; i < all.size(); ++i) {
      if (!e_.bucket(all[i].request.bucket).has_sessions())
        continue;
      events.push_back({all[i].begin_order, i, true});
      if (all[i].end_order != 0 && all[i].result == outcome::ok)
        events.push_back({all[i].end_order, i, false});
    }
    std::sort(events.begin(), events.end(), [](const event& a, const event& b) { return a.order < b.order; });
    for (const auto& x : events)
      x.begins ? begin(x.operation) : end(x.operation);
  }

private:
  struct client {
    write_set seen;
    boost::dynamic_bitset<uint64_t> answered; // Its operations, and those of the sessions that it has merged.
  };

  client& client_of(size_t number) {
    auto& c = clients_[number];
    c.seen.resize(writes_);
    c.answered.resize(at_begin_.size());
    return c;
  }

  const key_model* key_of(const operation& op) const {
    return find_value(m_.keys(), {op.request.bucket, op.request.key});
  }

  static bool is_checked_as_read(const operation& op) {
    return op.is_read() || op.request.what == client_request::kind::amend;
  }

  void begin(size_t i) {
    const auto& op = e_.operations[i];
    if (!op.in_session)
      return;
    auto& own_client = client_of(op.client);
    if (op.merged_client) {
      const auto& other = client_of(*op.merged_client);
      own_client.seen |= other.seen;
      own_client.answered |= other.answered;
    }
    auto& known = at_begin_[i] = own_client.seen;
    if (op.request.seen.follows) { // The operation before it is the previous write of its pipeline.
      const auto& before = e_.operations[i - 1];
      known = at_begin_[i - 1];
      if (before.result == outcome::ok && key_of(before) != nullptr)
        learn(*key_of(before), versions(*key_of(before), before, i - 1), known);
    }
    const auto* k = key_of(op);
    auto own = becomes_.find(i);
    if (is_checked_as_read(op) || k == nullptr || own == becomes_.end() ||
        e_.bucket(k->bucket).conflict != conflict_rule::lww)
      return;
    const auto& mine = k->writes[own->second];
    for (size_t w = 0; w < k->writes.size(); ++w)
      if (known[first_.at(k) + w] && mine.is_older(k->writes[w]))
        out_.push_back(
            {"later writes win in a session",
             fmt::format("{}. It had seen {}, which wins", describe(op, e_.cluster), name_of(k->writes[w], e_)),
             op.completed});
  }

  void end(size_t i) {
    const auto& op = e_.operations[i];
    const auto* k = key_of(op);
    if (k == nullptr || !op.in_session || op.request.is_range)
      return;
    if (op.part_of)
      learn_page(i);
    auto shown = versions(*k, op, i);
    if (op.is_read())
      check(*k, op, i, shown);
    if (is_checked_as_read(op) && !e_.bucket(k->bucket).is_convergent())
      check_renewals_seen(*k, op, i);
    auto& c = clients_.at(op.client);
    learn(*k, shown, c.seen);
    c.answered.set(i);
  }

  /// A page must not show a value without the writes in it that the value's writer had seen.
  void learn_page(size_t part) {
    const auto& all = e_.operations.operations();
    auto is_in_page = [&](size_t i) { return i < all.size() && all[i].part_of == all[part].part_of; };
    auto first = part;
    while (is_in_page(first - 1))
      --first;
    for (auto i = first; is_in_page(i); ++i) {
      learn(*key_of(all[i]), versions(*key_of(all[i]), all[i], i), at_begin_[part]);
      clients_.at(all[i].client).answered.set(i);
    }
  }

  void learn(const key_model& k, const std::set<size_t>& shown, write_set& seen) const {
    for (auto w : shown) {
      seen.set(first_.at(&k) + w);
      auto by = writer(k, w);
      if (by != history::none && !at_begin_[by].empty())
        seen |= at_begin_[by];
    }
  }

  /// The first operation in the client's session that has shown the write.
  const operation& told_by(size_t number, size_t write) const {
    const auto& answered = clients_.at(number).answered;
    for (auto i = answered.find_first();; i = answered.find_next(i)) {
      const auto& op = e_.operations.operations().at(i);
      write_set learned{writes_};
      learn(*key_of(op), versions(*key_of(op), op, i), learned);
      if (learned.test(write))
        return op;
    }
  }

  size_t writer(const key_model& k, size_t w) const {
    if (k.writes[w].operation != history::none)
      return k.writes[w].operation;
    auto a = std::find_if(k.acknowledged.begin(), k.acknowledged.end(),
                          [w](const auto& x) { return x.write == w && x.newest_write == w; });
    return a != k.acknowledged.end() ? a->operation : history::none;
  }

  /// What the client saw, or wrote.
  std::set<size_t> versions(const key_model& k, const operation& op, size_t i) const {
    std::set<size_t> result;
    auto lww = e_.bucket(k.bucket).conflict == conflict_rule::lww;
    if (auto own = becomes_.find(i); lww && !op.is_read()) {
      if (own != becomes_.end())
        result.insert(own->second);
      return result;
    }
    for (size_t w = 0; w < k.writes.size(); ++w) {
      const auto& x = k.writes[w]; // Two nodes may give one time.
      auto same = x.time == op.latest &&
                  (op.values.empty() ? x.remove || x.expires_at != 0 : !x.remove && x.value == op.values.front().value);
      auto has_its_expiry = [&x](const client_value& v) { return v.expires_at == x.expires_at; };
      auto is_hidden = x.is_amendment() && x.id != op.written && none_of(op.values, has_its_expiry);
      if (lww ? same : op.context.contains(x.id) && !is_hidden)
        result.insert(w);
    }
    return result;
  }

  bool is_lost(const write_record& w) const { return w.closed || lost_.contains({w.vnode, w.id}); }

  /// Most owners have crashed before it was on their disks: they go on without it until they meet one that has kept it.
  bool is_forgotten(const key_model& k, size_t w, const operation& read) const {
    auto by = writer(k, w);
    return by != history::none && !read.must_succeed &&
           may_have_lost(e_, k, e_.operations[by], read.completed).tails > e_.bucket(k.bucket).n / 2;
  }

  /// A session drops a write that loses to another one that it has seen, and so depends on that one alone.
  bool lost_to_one_that_is_gone(const key_model& k, const write_record& x, size_t read) const {
    for (size_t w = 0; w < k.writes.size(); ++w)
      if (at_begin_[read][first_.at(&k) + w] && x.is_older(k.writes[w]) &&
          (is_lost(k.writes[w]) || is_forgotten(k, w, e_.operations[read])))
        return true;
    return false;
  }

  /// A key that a page omits has no context, which would tell whether the read has met the write.
  static bool may_leave_no_sibling(const key_model& k, const write_record& w, const operation& read) {
    return any_of(k.writes, [&](const write_record& x) {
      return w.at <= x.at && x.at <= read.completed && (x.remove || x.may_expire());
    });
  }

  void check(const key_model& k, const operation& op, size_t i, const std::set<size_t>& shown) {
    auto lww = e_.bucket(k.bucket).conflict == conflict_rule::lww;
    auto first = first_.at(&k);
    for (size_t w = 0; w < k.writes.size(); ++w) {
      if (!at_begin_[i][first + w])
        continue;
      const auto& x = k.writes[w];
      auto there = lww ? any_of(shown, [&](size_t s) { return !k.writes[s].is_older(x); }) : op.context.contains(x.id);
      if (there || !x.amended_siblings.empty() || is_lost(x) ||
          (op.values.empty() &&
           (lww ? may_leave_nothing(k, x, op.completed) : op.part_of && may_leave_no_sibling(k, x, op))) ||
          is_forgotten(k, w, op) || (lww && lost_to_one_that_is_gone(k, x, i)))
        continue;
      out_.push_back({"sessions never go back in time",
                      fmt::format("{}. It had seen {}, or what came after that, when {}", describe(op, e_.cluster),
                                  name_of(x, e_), describe(told_by(op.client, first + w), e_.cluster)),
                      op.completed});
    }
  }

  void check_renewals_seen(const key_model& k, const operation& op, size_t i) {
    auto lww = e_.bucket(k.bucket).conflict == conflict_rule::lww;
    auto fault = missed_renewal(e_, k, op, [&](size_t w) {
      return at_begin_[i][first_.at(&k) + w] && !is_lost(k.writes[w]) && !is_forgotten(k, w, op) &&
             !(lww && lost_to_one_that_is_gone(k, k.writes[w], i));
    });
    if (!fault.empty())
      out_.push_back({"sessions never go back in time", describe(op, e_.cluster) + ": " + fault, op.completed});
  }

  const evidence& e_;
  const model& m_;
  std::set<std::pair<vnode_id, dot>> lost_;
  findings& out_;
  size_t writes_ = 0;
  std::map<const key_model*, size_t> first_; // The number of the key's first write.
  std::map<size_t, size_t> becomes_;         // Acknowledged operation -> its place among the key's writes.
  std::map<size_t, client> clients_;
  std::vector<write_set> at_begin_; // By operation: what its client had seen. Empty: it was not told.
};

} // namespace

void check_sessions(const evidence& e, const model& m, const std::set<std::pair<vnode_id, dot>>& lost, findings& out) {
  session_check{e, m, lost, out}.run();
}

} // namespace crema::simulation
