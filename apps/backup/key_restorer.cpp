#include "apps/backup/key_restorer.hpp"

#include "apps/backup/presence_check.hpp"
#include "apps/transfer/interrupt.hpp"
#include "apps/transfer/sibling_writes.hpp"
#include "apps/transfer/wall_clock.hpp"
#include "config/json_reader.hpp"

#include <fmt/format.h>

namespace crema::cli {

namespace {

/// Oldest value first.
std::vector<command_words> sets_of(saved_key&& x, bool if_missing) {
  std::vector<command_words> commands;
  for (auto value = x.values.rbegin(); value != x.values.rend(); ++value) {
    commands.push_back({"SET", x.key, std::move(value->value)});
    if (value->expires_at > 0)
      commands.back().insert(commands.back().end(), {"PXAT", std::to_string(value->expires_at)});
  }
  if (if_missing)
    commands.front().emplace_back("NX");
  return commands;
}

} // namespace

result<void> key_restorer::write_bucket(const restore_step& step, merged_keys saved, progress& shown) {
  if (!nodes_.select(step.into))
    return fail(nodes_.why());
  presence_check checked{saved, nodes_, step.is_strong()};
  result<void> written;
  while (auto x = !written || interrupted() ? std::nullopt : o_.missing ? checked.next() : saved.next()) {
    auto counts = counts_for_skip(*x, *step.saved);
    read_ += counts && x->begins_key() ? 1 : 0;
    if (counts ? read_ <= o_.skip : read_ < o_.skip)
      continue;
    shown.resume_at(o_.skip);
    if (checked.is_present())
      kept_ += x->begins_key() ? 1 : 0;
    else
      written = write_key(step, std::move(*x));
    shown.show(restored_, bytes_, read_);
  }
  if (written && !checked.error().empty())
    written = fail(checked.error());
  auto is_cluster_there = (written || written.error().why != errc::shutting_down) && checked.error().empty();
  auto is_finished = is_cluster_there &&
                     (interrupted() || !written ? collections_.discard() : collections_.break_off()) && nodes_.finish();
  if (interrupted())
    return fail("interrupted");
  if (written && !saved.error().empty())
    return fail(saved.error());
  return written && !is_finished ? fail(nodes_.why()) : written;
}

result<void> key_restorer::write_key(const restore_step& step, saved_key&& x) {
  CREMA_TRY(auto fits, room_.admits(step.into, as_incoming(x)));
  if (!fits)
    skip_max_ = std::min(skip_max_, done_);
  auto is_served = !fits    ? collections_.discard()
                   : x.part ? write_part(step, std::move(x))
                            : write_values(step, std::move(x));
  return is_served ? result<void>{} : fail(errc::shutting_down, nodes_.why());
}

void key_restorer::refused(const restore_step& step, const std::string& key, const std::string& why) {
  skip_max_ = std::min(skip_max_, done_);
  failures_.add(fmt::format("key {} of {}: {}", config::quoted(key), step.into, why));
}

/// The bucket may hold a later value of the key, which --exact must not leave.
bool key_restorer::remove_expired(const restore_step& step, const std::string& key) {
  auto answered = [this, key, &step](const std::vector<resp_reply>& replies) {
    if (replies.front().is_error())
      refused(step, key, without_code(replies.front().text));
  };
  return !o_.exact || nodes_.send({{command_words{"DEL", key}}, answered});
}

bool key_restorer::write_values(const restore_step& step, saved_key&& x) {
  auto now = ms_since_1970();
  auto is_over = [now](const saved_value& v) { return v.expires_at > 0 && v.expires_at <= now; };
  std::erase_if(x.values, is_over);
  if (x.values.empty()) {
    ++expired_;
    return remove_expired(step, x.key);
  }
  for (const auto& value : x.values)
    bytes_ += x.key.size() + value.value.size();
  auto answered = [this, key = x.key, &step, number = read_](const std::vector<resp_reply>& replies) {
    for (const auto& reply : replies)
      if (reply.is_error())
        return refused(step, key, without_code(reply.text));
    done_ = number;
    ++(replies.front().what == resp_reply::kind::nil ? kept_ : restored_);
  };
  if (!collections_.break_off())
    return false;
  auto commands = sibling_writes(nodes_, sets_of(std::move(x), o_.missing && step.is_strong()));
  return commands && nodes_.send({std::move(*commands), answered});
}

bool key_restorer::write_part(const restore_step& step, saved_key&& x) {
  bytes_ += x.part->bytes();
  auto report = [this, key = x.key, &step, number = read_](const result<void>& outcome) {
    has_broken_off_ = has_broken_off_ || (!outcome && !step.is_strong());
    if (!outcome)
      return refused(step, key, outcome.error().text);
    done_ = number;
    ++restored_;
  };
  auto expired_before = collections_.expired();
  return collections_.write(step.into, x.key, std::move(*x.part), report) &&
         (collections_.expired() == expired_before || remove_expired(step, x.key));
}

} // namespace crema::cli
