// Three owners of convergent objects in memory. A request reaches only the owners that the test names.
#pragma once

#include "protocol/convergent/copies.hpp"
#include "protocol/convergent/object.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/convergent/write.hpp"
#include "protocol/modes/strong/request.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::convergent {

using places = std::vector<size_t>;
inline const places everywhere{0, 1, 2};

inline program program_of(const std::vector<commands::arguments>& all) {
  return program::decode(strong::encode(strong::request{all, all.size() > 1, {}})).value();
}

inline std::string join_all(const std::vector<std::string>& answers) {
  std::string joined;
  for (const auto& x : answers)
    joined = join(joined, x, true).value();
  return joined;
}

/// Reads as a coordinator does. @param ask returns the replicas' answers to a selection.
template <class Ask>
std::string sufficient_read(std::string_view wanted, uint64_t now_ms, const Ask& ask) {
  auto answers = ask(wanted);
  std::vector<std::string_view> views{answers.begin(), answers.end()};
  auto found = join_all(answers);
  if (auto leading = leading_answer(views, writes_known_to(views)); leading && !is_sufficient(found, now_ms))
    found = *leading;
  return is_sufficient(found, now_ms) ? with_pending_resets(found, views) : sufficient_read({}, now_ms, ask);
}

class three_owners {
public:
  struct owner {
    dot_clock clock;
    std::map<std::string, std::string> objects;
  };

  /// Several commands are a transaction. The first owner assigns the dot.
  commands::reply ask(const places& at, const std::string& key, const std::vector<commands::arguments>& all) {
    auto asked = program_of(all);
    write_plan plan{{}, {}, false, has_periods ? asked.wanted() : without_extensions(asked.wanted())};
    do {
      auto found = sufficient_read(plan.reads_next, now_ms, [&](auto wanted) { return answers(at, key, wanted); });
      plan = asked.run(key, found, now_ms, 1, plan.reads_next).value();
      if (!plan.intent.empty())
        write(at, key, plan.intent);
    } while (!plan.reads_next.empty());
    return strong::decode_reply(plan.reply).value();
  }

  std::vector<std::string> answers(const places& at, const std::string& key, std::string_view wanted) {
    std::vector<std::string> all;
    for (auto i : at) {
      auto selected = excerpt(owners.at(i).objects[key], wanted, has_periods ? now_ms : 0).value();
      sent_bytes += all.emplace_back(expand(selected, owners.at(i).clock, has_periods).value()).size();
    }
    return all;
  }
  std::string read(const places& at, const std::string& key) { return join_all(answers(at, key, {})); }

  void write(const places& at, const std::string& key, const std::string& intent, uint64_t horizon_ms = 0) {
    auto& source = owners.at(at.front());
    dot id{at.front() + 1, source.clock.highest(at.front() + 1) + 1};
    last_delta = delta_of(intent, source.objects[key], {id, ++time, first_counter, {}, now_ms, horizon_ms}).value();
    EXPECT_TRUE(is_delta_of(last_delta, id));
    sent_bytes += intent.size() + last_delta.size();
    for (auto i : at) {
      auto& [clock, objects] = owners.at(i);
      clock.add(id);
      objects[key] = strip(join(objects[key], last_delta).value(), clock).value();
    }
  }

  /// Catches all owners up, and collects the runs that are wholly reset.
  void heal() {
    owner all;
    for (const auto& x : owners) {
      all.clock.join(x.clock);
      all.objects.insert(x.objects.begin(), x.objects.end());
    }
    for (auto& [key, object] : all.objects)
      object = strip(read(everywhere, key), all.clock, time).value();
    owners.fill(all);
  }

  std::array<owner, 3> owners;
  uint64_t now_ms = 1'000'000, first_counter = 0;
  timestamp time = 0;
  size_t sent_bytes = 0;
  std::string last_delta;
  bool has_periods = true; ///< False: the cluster is in an upgrade from release 0.4.
};

} // namespace crema::protocol::convergent
