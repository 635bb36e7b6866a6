// Three owners of convergent objects in memory. A request reaches only the owners that the test names.
#pragma once

#include "protocol/convergent/copies.hpp"
#include "protocol/convergent/object.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/convergent/write.hpp"
#include "protocol/modes/strong/request.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::convergent {

class three_owners {
public:
  struct owner {
    dot_clock clock;
    std::map<std::string, std::string> objects;
  };
  using places = std::vector<size_t>;

  /// Several commands are a transaction. The first owner assigns the dot.
  commands::reply ask(const places& at, const std::string& key, const std::vector<commands::arguments>& all) {
    auto asked = program::decode(strong::encode(strong::request{all, all.size() > 1, {}})).value();
    auto found = read(at, key, asked.wanted());
    if (auto leading = leading_excerpt({answers.begin(), answers.end()}); leading && !is_sufficient(found, now_ms))
      found = *leading;
    if (!is_sufficient(found, now_ms))
      found = read(at, key, {});
    auto plan = asked.run(key, with_pending_resets(found, {answers.begin(), answers.end()}), now_ms, 1).value();
    if (!plan.intent.empty())
      write(at, key, plan.intent);
    return strong::decode_reply(plan.reply).value();
  }

  std::string read(const places& at, const std::string& key, std::string_view wanted) {
    std::string joined;
    answers.clear();
    for (auto i : at) {
      auto answer = expand(excerpt(owners.at(i).objects[key], wanted).value(), owners.at(i).clock).value();
      sent_bytes += answer.size();
      joined = join(joined, answer).value();
      answers.push_back(std::move(answer));
    }
    return joined;
  }

  void write(const places& at, const std::string& key, const std::string& intent) {
    auto& source = owners.at(at.front());
    dot id{at.front() + 1, source.clock.highest(at.front() + 1) + 1};
    last_delta = delta_of(intent, source.objects[key], {id, ++time, first_counter}).value();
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
      object = strip(read({0, 1, 2}, key, {}), all.clock, time).value();
    owners.fill(all);
  }

  std::array<owner, 3> owners;
  uint64_t now_ms = 1'000'000, first_counter = 0;
  timestamp time = 0;
  size_t sent_bytes = 0;
  std::string last_delta;
  std::vector<std::string> answers; ///< Of the last read.
};

} // namespace crema::protocol::convergent
