#include "apps/import/held_expiry.hpp"

#include "apps/transfer/interrupt.hpp"
#include "base/text.hpp"
#include "base/whole_number.hpp"

namespace crema::cli::importer {

namespace {

void note_real(uint64_t& earliest, uint64_t expires_at) {
  earliest = earliest == 0 ? expires_at : std::min(earliest, expires_at);
}

/// Maps a stored time to the one that replaces it.
using time_change = std::function<uint64_t(uint64_t)>;

/// The new time for a reply of PEXPIRETIME or HPEXPIRETIME; 0: it stays.
uint64_t changed_time(const resp_reply& time, const time_change& change) {
  auto at = static_cast<uint64_t>(time.integer), changed = time.integer > 0 ? change(at) : at;
  return changed != at ? changed : 0;
}

result<void> sweep_keys(batch_writer& writer, const bucket_facts& bucket, const command_words& keys,
                        const time_change& change) {
  CREMA_TRY(auto times, writer.target().expiry_of(bucket, keys));
  std::vector<command_words> changes;
  for (size_t i = 0; i < keys.size(); ++i)
    if (auto at = changed_time(times[i], change); is_held(at))
      changes.push_back(expiry_command(keys[i], at));
    else if (at != 0) // XX and LT protect a key that an application has written since it was read here.
      changes.push_back({"PEXPIREAT", keys[i], std::to_string(at), "XX", "LT"});
  return changes.empty() ? result<void>{} : writer.rewrite(bucket, std::move(changes));
}

/// @param questions from deadlines_question().
result<void> sweep_fields(batch_writer& writer, const bucket_facts& bucket, const std::vector<command_words>& questions,
                          const time_change& change) {
  CREMA_TRY(auto times, writer.target().ask(&bucket, questions));
  std::vector<command_words> changes;
  size_t weight = 0;
  for (size_t i = 0; i < questions.size(); ++i)
    for (size_t field = 0; field < times[i].elements.size(); ++field) {
      if (auto at = changed_time(times[i].elements[field], change); at != 0) {
        // HELD protects a field that an application has written since it was read here.
        changes.push_back({"HPEXPIREAT", questions[i][1], std::to_string(at), is_held(at) ? "XX" : "HELD", "FIELDS",
                           "1", questions[i].at(4 + field)});
        weight += weight_of(changes.back());
      }
      if (weight > transaction_weight_max) {
        CREMA_CHECK(writer.rewrite(bucket, std::exchange(changes, {})));
        weight = 0;
      }
    }
  return changes.empty() ? result<void>{} : writer.rewrite(bucket, std::move(changes));
}

/// Scans many hashes side by side, so that small ones share their round trips.
result<void> sweep_hashes(batch_writer& writer, const bucket_facts& bucket, const command_words& keys,
                          const time_change& change) {
  constexpr size_t scans_max = 200;
  std::vector<command_words> scans;
  for (auto next = keys.begin(); next != keys.end() || !scans.empty();) {
    if (interrupted())
      return writer.target().lost();
    while (next != keys.end() && scans.size() < scans_max)
      scans.push_back({"HSCAN", *next++, "0", "COUNT", "500", "NOVALUES"});
    CREMA_TRY(auto pages, writer.target().ask(&bucket, scans));
    std::vector<command_words> questions, unfinished;
    for (size_t i = 0; i < scans.size(); ++i) {
      auto& page = pages[i].elements;
      if (page.size() != 2)
        return fail("the reply to HSCAN cannot be read");
      command_words fields;
      for (auto& field : page[1].elements)
        fields.push_back(std::move(field.text));
      if (!fields.empty())
        questions.push_back(deadlines_question(scans[i][1], std::move(fields)));
      if (page[0].text != "0")
        unfinished.emplace_back(std::move(scans[i]))[2] = page[0].text;
    }
    scans = std::move(unfinished);
    CREMA_CHECK(sweep_fields(writer, bucket, questions, change));
  }
  return {};
}

/// Changes the time of each key and field that expires.
result<void> sweep(batch_writer& writer, const time_change& change) {
  CREMA_CHECK(writer.settle());
  for (const auto* bucket : writer.claimed()) {
    auto run = [&](auto sweep_page, const char* type) {
      auto take = [&](const command_words& keys) -> result<bool> {
        CREMA_CHECK(sweep_page(writer, *bucket, keys, change));
        return true;
      };
      return writer.target().list_keys(*bucket, take, type);
    };
    CREMA_CHECK(run(sweep_keys, ""));
    if (writer.state().has_field_deadlines)
      CREMA_CHECK(run(sweep_hashes, "hash"));
  }
  return {};
}

unexpected too_late() { return fail(errc::late, "keys may have expired in crema before the source deleted them"); }

} // namespace

uint64_t held_expiry::stored(uint64_t expires_at) {
  auto& state = writer_.state();
  if (held_ == scope::none || expires_at == 0 || expires_at >= held_span)
    return expires_at;
  if (held_ == scope::near && expires_at >= writer_.target().now_ms() + state.hold_ms) {
    note_real(state.earliest_expiry, expires_at);
    return expires_at;
  }
  state.holds_expiry = true;
  return held_base + expires_at;
}

std::vector<command_words> held_expiry::hold_fields(std::vector<command_words> commands) {
  for (auto& command : commands)
    if (held_ != scope::none && iequals(command[0], "hpexpireat")) {
      writer_.state().has_field_deadlines = true;
      command[2] = std::to_string(stored(protocol::parse_whole<uint64_t>(command[2]).value_or(0)));
    }
  return commands;
}

/// The margin allows for an error in the estimate of the cluster's time.
bool held_expiry::is_too_late() const {
  const auto& state = writer_.state();
  return state.earliest_expiry != 0 && writer_.target().now_ms() + state.hold_ms / 16 >= state.earliest_expiry;
}

result<void> held_expiry::keep_up() {
  constexpr uint64_t holds_per_sweep = 20; // Sweeps take at most a tenth of the time.
  auto& state = writer_.state();
  auto begun_ms = writer_.target().now_ms();
  if (state.earliest_expiry == 0 || begun_ms + state.hold_ms / 2 < state.earliest_expiry)
    return {};
  if (is_too_late())
    return too_late();
  CREMA_CHECK(writer_.flush());
  uint64_t earliest = 0;
  CREMA_CHECK(sweep(writer_, [&](uint64_t at) {
    if (at < begun_ms + state.hold_ms) {
      state.holds_expiry = true;
      return held_base + at;
    }
    if (at < held_span)
      note_real(earliest, at);
    return at;
  }));
  if (is_too_late())
    return too_late();
  state.earliest_expiry = earliest;
  state.hold_ms = std::max(state.hold_ms, (std::max(writer_.target().now_ms(), begun_ms) - begun_ms) * holds_per_sweep);
  return writer_.save();
}

result<void> finish_import(batch_writer& writer) {
  CREMA_CHECK(writer.flush());
  writer.state().is_finishing = true;
  if (writer.state().holds_expiry)
    CREMA_CHECK(sweep(writer, real_expiry));
  return writer.remove_markers();
}

} // namespace crema::cli::importer
