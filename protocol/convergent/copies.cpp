#include "protocol/convergent/copies.hpp"

#include "protocol/convergent/causes.hpp"
#include "protocol/convergent/large/large_head.hpp"
#include "protocol/data/object.hpp"

#define XXH_INLINE_ALL // Short inputs: the call would cost more than the hash.
#include <xxhash.h>

#include <map>

namespace crema::protocol::convergent {

namespace {

/// The forms in which the copies hold each part of one slot.
struct slot_forms {
  std::map<dot, std::vector<cell>> cells;
  std::map<dot, std::vector<run>> runs;
  dot_clock seen;

  void add(const slot_content& content) {
    for (const auto& x : content.cells)
      cells[x.id].push_back(x);
    auto progress = [](const run& x) { return std::pair{x.last.counter, x.reset.counter}; };
    for (const auto& x : content.runs) {
      auto& forms = runs[x.id];
      if (!forms.empty() && progress(forms.front()) < progress(x))
        forms.clear();
      if (forms.empty() || (x.is_live() && progress(forms.front()) == progress(x)))
        forms.push_back(x);
    }
  }
};

/// Adds the elected form of each cell, or of each run, to `elected`. @returns false if a vote is undecided.
template <class Part>
bool elect_forms(const slot_name& name, const std::map<dot, std::vector<Part>>& all,
                 std::vector<Part> slot_content::* parts, const form_vote& vote, slot_content& elected) {
  for (const auto& [id, forms] : all) {
    std::vector<uint64_t> hashes;
    for (const auto& x : forms) {
      slot_content alone;
      (alone.*parts).push_back(x);
      slot_writer out{object_head{}};
      out.add(name, alone, {});
      auto bytes = out.take();
      hashes.push_back(XXH3_64bits(bytes.data(), bytes.size()));
    }
    auto winner = vote(hashes);
    if (!winner)
      return false;
    (elected.*parts).push_back(forms[*winner]);
  }
  return true;
}

/// Walks through one replica's answer beside the join of all answers.
struct answer_cursor {
  slot_reader in;
  dot_clock context;
  slot_content content{};

  void move_to(const slot_name& name) {
    while (in.more() && in.slot().name < name)
      in.next();
    content.runs.clear();
    if (in.more() && in.slot().name == name)
      in.decode(content);
  }
  /// A replica that knows the last increment but lacks the run has collected it.
  bool has_reset(const run& x) const {
    const auto* at = content.find_run(x.id);
    return at != nullptr ? at->reset.counter == x.reset.counter : context.contains(x.last_write());
  }
};

/// Adds the live runs of `answer` that the replicas of `read` have dropped, as wholly reset runs.
std::string with_dropped_runs(std::string_view read, std::string_view answer) {
  auto head = slot_reader{read}.head();
  auto clocks = clocks_of(read);
  auto may_be_omitted = summary::decode(head.summary).has_runs;
  slot_writer out{head, read.size()};
  slot_content all, one;
  visit_pairs(read, answer, [&](const encoded_slot& a, const encoded_slot& b) {
    if (a.live == b.live || (may_be_omitted && a.content_bytes() == 0) || !all.decode(a) || !one.decode(b))
      return out.add(a);
    for (auto& x : one.runs)
      if (x.is_live() && all.find_run(x.id) == nullptr && clocks.contains(x.last_write())) {
        x.reset = {x.last.counter, 0, x.last.total};
        all.join_run(x);
      }
    out.add(a.name, all, a.seen);
  });
  return out.take();
}

} // namespace

dot_clock writes_known_to(const std::vector<std::string_view>& answers) {
  dot_clock all;
  for (auto x : answers)
    all.join(uses_periods(x) ? clocks_of(x) : context_of(x).value_or(dot_clock{}));
  return all;
}

std::optional<std::string_view> leading_answer(const std::vector<std::string_view>& answers, const dot_clock& needed) {
  for (auto x : answers)
    if ((uses_periods(x) || summary::decode(slot_reader{x}.head().summary).has_all_effects) &&
        writes_known_to({x}).covers(needed))
      return x;
  return std::nullopt;
}

std::string with_pending_resets(std::string_view joined, const std::vector<std::string_view>& answers) {
  std::string read{joined};
  for (auto x : answers)
    if (uses_periods(read) && x != joined)
      read = with_dropped_runs(read, x);
  std::vector<answer_cursor> cursors;
  cursors.reserve(answers.size());
  for (auto x : answers)
    cursors.push_back({slot_reader{x}, context_of(x).value_or(dot_clock{})});
  slot_reader in{read};
  slot_writer out{in.head(), read.size()};
  for (slot_content content; in.more(); in.next()) {
    const auto& slot = in.slot();
    if (slot.reset_runs.empty()) {
      out.add(slot);
      continue;
    }
    in.decode(content);
    for (auto& answer : cursors) {
      answer.move_to(slot.name);
      for (auto& x : content.runs)
        if (!x.is_live() && !answer.has_reset(x))
          x.reset.time = 0;
    }
    out.add(slot.name, content, slot.seen);
  }
  return out.take();
}

std::optional<uint64_t> content_hash(std::string_view object) {
  if (!examine(object))
    return std::nullopt;
  auto large = large_head::of(object);
  uint64_t hash = large ? large->hash : 0;
  for (slot_reader in{object}; in.more(); in.next())
    if (const auto& slot = in.slot(); !slot.live.empty())
      for (auto bytes : {slot.name.member, slot.live})
        hash = not_zero(XXH3_64bits_withSeed(bytes.data(), bytes.size(), hash + static_cast<uint8_t>(slot.name.kind)));
  return hash;
}

std::optional<std::string> union_of_copies(const std::vector<std::string_view>& copies, const form_vote& vote) {
  std::map<slot_name, slot_forms> slots;
  std::string dependencies;
  dot_clock seen;
  for (auto copy : copies) {
    slot_reader in{copy};
    dependencies = join_causes(dependencies, in.head().past);
    seen.join(decode_seen(in.head().seen).value_or(dot_clock{}));
    for (slot_content content; in.more(); in.next()) {
      in.decode(content);
      auto& forms = slots[in.slot().name];
      forms.add(content);
      forms.seen.join(decode_seen(in.slot().seen).value_or(dot_clock{}));
    }
  }
  auto encoded_seen = encode_seen(seen);
  slot_writer out{object_head{form::object, dependencies, encoded_seen}};
  for (const auto& [name, forms] : slots) {
    slot_content elected;
    if (!elect_forms(name, forms.cells, &slot_content::cells, vote, elected) ||
        !elect_forms(name, forms.runs, &slot_content::runs, vote, elected))
      return std::nullopt;
    out.add(name, elected, encode_seen(forms.seen));
  }
  return out.take_stored();
}

} // namespace crema::protocol::convergent
