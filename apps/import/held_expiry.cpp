#include "apps/import/held_expiry.hpp"

namespace crema::cli::importer {

namespace {

void note_real(uint64_t& earliest, uint64_t expires_at) {
  earliest = earliest == 0 ? expires_at : std::min(earliest, expires_at);
}

/// Runs the command that `change` returns, if any, for each key that has an expiry.
result<void> sweep(batch_writer& writer, const std::function<command_words(const std::string&, uint64_t)>& change) {
  CREMA_CHECK(writer.settle());
  for (const auto* bucket : writer.claimed()) {
    auto change_page = [&](const command_words& keys) -> result<bool> {
      CREMA_TRY(auto times, writer.target().expiry_of(*bucket, keys));
      std::vector<command_words> changes;
      for (size_t i = 0; i < keys.size(); ++i)
        if (times[i].integer > 0)
          if (auto command = change(keys[i], static_cast<uint64_t>(times[i].integer)); !command.empty())
            changes.push_back(std::move(command));
      if (!changes.empty())
        CREMA_CHECK(writer.rewrite(*bucket, std::move(changes)));
      return true;
    };
    CREMA_CHECK(writer.target().list_keys(*bucket, change_page));
  }
  return {};
}

unexpected too_late() { return fail(errc::late, "keys may have expired in crema before the source deleted them"); }

} // namespace

uint64_t real_expiry(uint64_t stored) { return is_held(stored) ? stored - held_base : stored; }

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
  CREMA_CHECK(sweep(writer_, [&](const std::string& key, uint64_t at) {
    if (at < begun_ms + state.hold_ms) {
      state.holds_expiry = true;
      return expiry_command(key, held_base + at);
    }
    if (at < held_span)
      note_real(earliest, at);
    return command_words{};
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
    CREMA_CHECK(sweep(writer, [](const std::string& key, uint64_t at) {
      // XX and LT protect a key that an application has written since it was read here.
      return real_expiry(at) == at ? command_words{}
                                   : command_words{"PEXPIREAT", key, std::to_string(real_expiry(at)), "XX", "LT"};
    }));
  return writer.remove_markers();
}

} // namespace crema::cli::importer
