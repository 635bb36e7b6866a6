// Random requests on real vnodes, with late and repeated messages, fallbacks, repairs of one key and cleaning.
#include "tests/protocol/convergent/vnode_cluster.hpp"
#include "tests/support/seed_count.hpp"

#include <numeric>
#include <random>

namespace crema::protocol::convergent::random_histories_test {
namespace {

class faulty_cluster : public vnode_cluster {
public:
  /// Draws limits under which a few members need rows.
  explicit faulty_cluster(uint32_t seed) : random_(seed) {
    while (stored_key::inline_bytes_max() > 1000)
      simulated_limits.seed = random_();
  }
  ~faulty_cluster() { simulated_limits = {}; }

  size_t below(size_t end) { return random_() % end; }
  places any_places() {
    places at{0, 1, 2, owners + below(nodes - owners)};
    std::shuffle(at.begin(), at.end(), random_);
    at.resize(1 + below(3));
    return at;
  }

  void disturb() {
    auto choice = below(32), owner = below(owners), node = below(nodes);
    if (choice < 12 && !history.empty()) {
      deliver(history[history.size() - 1 - below(std::min<size_t>(history.size(), choice < 8 ? 4 : 100))], {node});
    } else if (choice < 18) {
      repair(owner, node);
    } else if (choice < 20) {
      catch_up(owner, node);
    } else if (choice < 24) { // Another key leaves gaps in the clocks.
      give(node, plan_put({}, now_ms, "v", 0).value().intent, 0, "other");
    } else if (choice < 26) {
      hand_over(owners + below(nodes - owners));
    } else if (choice < 31) {
      clean(owner, horizon_);
    } else {
      heal();
      horizon_ = time;
      purge({owner});
    }
  }

  void expect_convergence_and_erasure() {
    heal();
    for (auto at : everywhere)
      EXPECT_EQ(digest(open(at).whole()), digest(open(0).whole()));
    call("del");
    settle();
    EXPECT_TRUE(is_erased());
  }

private:
  std::mt19937 random_;
  timestamp horizon_ = 0;
};

/// Each # becomes a digit.
const std::array<std::vector<std::string>, 4> forms{
    {{"zadd # a# # b# # c#", "zincrby # a#", "zincrby 0.# b#", "zrem a# b#", "zrevrange 0 # withscores", "zrank a#",
      "zremrangebyrank 0 0", "zremrangebyscore # #", "zcount # 9", "zcard", "zscore a#", "zadd gt # a# # b#",
      "zadd lt ch # a#"},
     {"hset a# # b# # c# #", "hincrby a# #", "hdel a# b#", "hmget a# b#", "hlen"},
     {"sadd 1# 2# 3#", "srem 1# 2#", "sismember 1#", "scard", "sort"},
     {"pexpire #", "pexpire 1#", "pexpire 4#", "persist", "pttl", "type", "del", "incr", "srem 1#"}}};

std::string any_command(faulty_cluster& c, size_t type) {
  const auto& choices = forms.at(c.below(4) == 0 ? 3 : c.below(30) == 0 ? c.below(3) : type);
  auto line = choices[c.below(4) == 0 ? 0 : c.below(choices.size())];
  for (auto& x : line)
    x = x == '#' ? static_cast<char>('0' + c.below(10)) : x;
  return line;
}

TEST(ConvergentHistories, KeysInRowsBehaveAsInlineKeys) {
  size_t parts = 0;
  for (uint32_t seed = 0; seed < seed_count(6) && !HasFailure(); ++seed) {
    faulty_cluster c{seed};
    vnode_cluster inline_keys{false};
    c.mirror = &inline_keys;
    SCOPED_TRACE("seed=" + std::to_string(seed));
    for (int step = 0; step < 80; ++step) {
      auto line = any_command(c, seed % 3);
      while (c.below(4) == 0)
        line.append(", ").append(any_command(c, seed % 3));
      auto at = c.any_places();
      inline_keys.now_ms = c.now_ms + 1;
      auto whole = selection{{}, false, false, false, "any query reads an inline key whole"}.encode();
      auto expected = text_of(strong::decode_reply(inline_keys.plan(line, at, whole).reply).value());
      ASSERT_EQ(c.call(line, at), expected) << "step " << step << ": " << line;
      c.disturb();
      for (size_t i = 0; i < vnode_cluster::nodes; ++i)
        ASSERT_EQ(digest(c.open(i).whole()), digest(inline_keys.open(i).whole())) << "step " << step << ": " << line;
    }
    parts += c.parts;
    c.expect_convergence_and_erasure();
  }
  EXPECT_GT(parts, 0U);
}

/// Each increment adds a bit of its own, so a reply tells which increments it contains.
class counter_history {
public:
  explicit counter_history(uint32_t seed) : c_(seed), fields_(1 + seed % 3) {}

  void run() {
    for (uint64_t bit = 1; bit < uint64_t{1} << 60 && !testing::Test::HasFailure(); bit *= 2) {
      plan_write(bit);
      while (!planned_.empty() && c_.below(4) != 0)
        give_any();
      c_.disturb();
      if (c_.below(4) == 0) { // A page that arrives late.
        c_.take_page(page_to_, page_);
        page_to_ = c_.below(vnode_cluster::owners);
        page_ = c_.page_for(page_to_, c_.below(vnode_cluster::nodes));
      }
      check(c_.any_places());
    }
    c_.heal();
    for (auto at : everywhere)
      check({at});
    c_.expect_convergence_and_erasure();
  }

private:
  struct change {
    std::string intent{};
    uint64_t added = 0, removed = 0;
    dot id{};
  };

  uint64_t bits_in(const std::string& read, const places& at) {
    std::istringstream in{c_.call(read, at)};
    return std::accumulate(std::istream_iterator<uint64_t>{in}, {}, uint64_t{0});
  }

  void plan_write(uint64_t bit) {
    auto at = c_.any_places();
    auto field = " " + std::to_string(c_.below(fields_));
    if (auto choice = c_.below(8); choice == 0)
      planned_.push_back({c_.plan("del", at).intent, 0, bits_in("hvals", at)});
    else if (choice < 3)
      planned_.push_back({c_.plan("hdel" + field, at).intent, 0, bits_in("hget" + field, at)});
    else
      planned_.push_back({c_.plan("hincrby" + field + " " + std::to_string(bit), at).intent, bit});
  }

  void give_any() {
    std::swap(planned_[c_.below(planned_.size())], planned_.back());
    auto at = c_.any_places();
    auto written = c_.give(at.front(), planned_.back().intent).value();
    c_.deliver(written, at);
    given_.emplace_back(planned_.back()).id = written.id;
    planned_.pop_back();
  }

  void check(const places& at) {
    dot_clock known;
    for (auto i : at)
      known.join(c_.replicas[i].node.clock());
    change all, received;
    for (const auto& x : given_)
      for (auto* sum : {&all, known.contains(x.id) ? &received : &all}) {
        sum->added |= x.added;
        sum->removed |= x.removed;
      }
    auto shown = bits_in("hvals", at);
    EXPECT_EQ(shown & ~all.added, 0U) << "counted twice";
    EXPECT_EQ(shown & received.removed, 0U) << "back after a removal";
    EXPECT_EQ(received.added & ~all.removed & ~shown, 0U) << "lost";
  }

  faulty_cluster c_;
  size_t fields_, page_to_ = 0;
  key_page page_;
  std::vector<change> planned_, given_;
};

TEST(ConvergentHistories, EachIncrementCountsOnceUntilItIsRemoved) {
  for (uint32_t seed = 0; seed < seed_count(12) && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed=" + std::to_string(seed));
    counter_history{seed}.run();
  }
}

} // namespace
} // namespace crema::protocol::convergent::random_histories_test
