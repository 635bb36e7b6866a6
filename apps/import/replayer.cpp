#include "apps/import/replayer.hpp"

#include "apps/import/barrier_writes.hpp"
#include "apps/import/log_reader.hpp"
#include "apps/import/survey.hpp"
#include "base/whole_number.hpp"
#include "config/json_reader.hpp"
#include "protocol/ring/slot.hpp"

#include <fmt/format.h>

namespace crema::cli::importer {

uint64_t replayer::final_db(uint64_t db) const { return value_or(final_dbs_, db, db); }

result<const bucket_facts*> replayer::bucket_of(uint64_t db) {
  db = final_db(db);
  if (auto known = routes_.find(db); known != routes_.end())
    return known->second;
  auto bucket = route_db(writer_.options(), writer_.target(), db, expiry_.held() != held_expiry::scope::none);
  if (!bucket && (bucket.error().why != errc::not_owner || !writer_.options().skip_unsupported))
    return bucket;
  if (!bucket)
    CREMA_CHECK(report(bucket.error().text));
  else if (*bucket != nullptr)
    CREMA_CHECK(writer_.claim(**bucket, db));
  return routes_[db] = bucket.value_or(nullptr);
}

/// The survey has reported what a file holds.
result<void> replayer::report(const std::string& unsupported) {
  if (!is_live() || unsupported.empty())
    return {};
  if (!writer_.options().skip_unsupported)
    CREMA_CHECK(flush());
  return writer_.refuse(unsupported);
}

result<void> replayer::commit() {
  CREMA_CHECK(judge_deletions());
  CREMA_CHECK(expiry_.keep_up());
  return writer_.commit();
}

result<void> replayer::flush() {
  CREMA_CHECK(commit());
  return writer_.settle();
}

result<void> replayer::end_record() {
  writer_.reach(position_, selected_);
  return writer_.is_full(in_multi_) ? commit() : result<void>{};
}

result<void> replayer::on_part(key_part&& part) {
  ++position_;
  if (part.content.cancelled && part.content.number == 1)
    return end_record();
  CREMA_TRY(const auto* bucket, bucket_of(part.db));
  if (bucket == nullptr || (!part.is_string() && !bucket->strong && !bucket->convergent))
    return end_record();
  if (!part.is_string() && bucket->convergent) {
    auto whole = gathered_.add(std::move(part.content));
    if (!whole || !*whole) // The survey has reported a collection that does not fit.
      return whole ? end_record() : result<void>{};
    part.content = std::move(**whole);
  }
  auto can_resume_after = part.content.last || writer_.target().has_transactions(*bucket);
  CREMA_CHECK(write_part(*bucket, std::move(part)));
  return can_resume_after ? end_record() : result<void>{};
}

result<void> replayer::write_part(const bucket_facts& bucket, key_part&& part) {
  auto& content = part.content;
  auto has_expired = content.expires_at > 0 && expiry_.held() == held_expiry::scope::none &&
                     content.expires_at <= writer_.target().now_ms();
  if (content.last && !content.cancelled)
    ++(has_expired ? expired_keys_ : keys_);
  if (writer_.has_applied(bucket, position_))
    return {};
  if (part.is_string() || writer_.target().has_transactions(bucket)) {
    content.cancelled = content.cancelled || has_expired;
    auto expires_at = expiry_.stored(content.expires_at);
    writer_.add(bucket, position_, expiry_.hold_fields(commands_for_part(std::move(part), expires_at)));
    return {};
  }
  if (content.last)
    writer_.add(bucket, position_, {});
  CREMA_CHECK(writer_.settle());
  return writer_.target().write_collection(bucket, std::move(part));
}

result<void> replayer::on_function(const std::string& code) {
  ++position_;
  return change_functions({log_effect::kind::load_functions, {}, {code}});
}

void replayer::on_aux(std::string_view name, std::string_view value) {
  if (name == "redis-ver")
    is_before_redis_7_ = protocol::parse_whole<unsigned>(value.substr(0, value.find('.'))).value_or(7) < 7;
}

result<void> replayer::on_command(command_words&& command) {
  return apply(std::move(command), position_ + 1, writer_.target().now_ms());
}

result<void> replayer::apply(command_words&& command, uint64_t offset, uint64_t received_ms) {
  position_ = offset;
  if (command.empty())
    return end_record();
  in_multi_ = is_in_multi_after(command, in_multi_);
  auto x = effect_of(std::move(command),
                     {received_ms, [this](uint64_t at) { return expiry_.stored(at); }, is_before_redis_7_});
  if (!x.unsupported.empty() && writer_.options().bucket_for(selected_)) {
    note_write();
    CREMA_CHECK(report(fmt::format("db {}, {}", selected_, x.unsupported)));
  }
  CREMA_CHECK(perform(std::move(x)));
  return end_record();
}

result<void> replayer::perform(log_effect&& x) {
  using kind = log_effect::kind;
  switch (x.what) {
  case kind::none:
    return {};
  case kind::ignored:
    if (notes_.insert(x.note).second)
      remark(x.note);
    return {};
  case kind::select:
    selected_ = x.db;
    return {};
  case kind::swap_dbs:
    if (is_live())
      return fail(errc::behind, "the source has swapped two dbs");
    final_dbs_[x.db] = std::exchange(final_dbs_.emplace(x.other_db, x.other_db).first->second, final_db(x.db));
    return {};
  case kind::flush_db:
  case kind::flush_all:
    for (const auto* bucket : writer_.claimed())
      if (x.what == kind::flush_all || writer_.state().dbs[bucket->db] == final_db(selected_))
        CREMA_CHECK(empty(*bucket));
    return {};
  case kind::load_functions:
  case kind::replace_functions:
  case kind::delete_function:
    note_write();
    return change_functions(x);
  case kind::write:
  case kind::restore:
  case kind::copy:
  case kind::move:
    break;
  }
  CREMA_TRY(const auto* bucket, bucket_of(selected_));
  if (x.what == kind::copy || x.what == kind::move)
    return copy(bucket, x);
  if (bucket == nullptr)
    return {};
  if (x.what == kind::restore)
    return restore(*bucket, x);
  CREMA_TRY(auto may_run, is_certain(*bucket, x.doubt));
  if (!may_run)
    return writer_.refuse(fmt::format("db {}, {}", selected_, x.doubt.reason));
  return x.commands.empty() ? result<void>{} : write(*bucket, std::move(x.commands));
}

/// A question that crema refuses, for example for the size of its reply, leaves the doubt.
result<bool> replayer::is_certain(const bucket_facts& bucket, const uncertainty& doubt) {
  if (doubt.questions.empty() || writer_.has_applied(bucket, position_))
    return true;
  note_write();
  CREMA_CHECK(flush());
  auto replies = writer_.target().ask(&bucket, doubt.questions);
  if (!replies && replies.error().why == errc::shutting_down)
    return unexpected{replies.error()};
  return replies && doubt.is_certain(*replies);
}

void replayer::note_write() {
  ++writes_;
  last_write_ = position_;
  deletions_.clear();
}

/// @returns nothing unless the source may have sent the command because something has expired.
command_words replayer::expiry_question(const command_words& command) const {
  if (command.size() == 2 && (iequals(command[0], "del") || iequals(command[0], "unlink")))
    return {"PEXPIRETIME", command[1]};
  if (!iequals(command[0], "hdel") || !writer_.state().has_field_deadlines)
    return {};
  return deadlines_question(command[1], {command.begin() + 2, command.end()});
}

result<void> replayer::write(const bucket_facts& bucket, std::vector<command_words> commands) {
  if (auto question = is_live() && commands.size() == 1 ? expiry_question(commands[0]) : command_words{};
      !question.empty()) {
    ++writes_;
    // The deletion of a hash can follow the expiry of its last fields.
    auto follows_fields = question.size() == 2 && !deletions_.empty() && deletions_.back().bucket == &bucket &&
                          deletions_.back().question[1] == question[1];
    if (!follows_fields)
      deletions_.push_back({&bucket, std::move(question), position_});
  } else {
    note_write();
  }
  if (!writer_.has_applied(bucket, position_))
    writer_.add(bucket, position_, expiry_.hold_fields(std::move(commands)));
  return {};
}

/// A source whose clients have stopped still deletes the keys and fields that expire. Only their expiry tells these
/// apart.
result<void> replayer::judge_deletions() {
  constexpr uint64_t clock_difference_ms = 2000;
  std::map<const bucket_facts*, std::pair<std::vector<command_words>, std::vector<uint64_t>>> by_bucket;
  for (auto& x : std::exchange(deletions_, {})) {
    by_bucket[x.bucket].first.push_back(std::move(x.question));
    by_bucket[x.bucket].second.push_back(x.position);
  }
  for (const auto& [bucket, deleted] : by_bucket) {
    CREMA_CHECK(writer_.settle());
    // An error is no failure here: the writes that make a key a hash may not be committed yet.
    CREMA_TRY(auto* nodes, writer_.target().nodes_in(*bucket));
    auto times = nodes->ask_all(deleted.first, true);
    if (!times)
      return writer_.target().lost();
    auto was_alive = [latest = writer_.target().now_ms() + clock_difference_ms](const resp_reply& x) {
      return x.is_error() || x.integer == -1 ||
             (x.integer > 0 && real_expiry(static_cast<uint64_t>(x.integer)) > latest);
    };
    for (size_t i = 0; i < times->size(); ++i)
      if (const auto& x = (*times)[i]; was_alive(x) || any_of(x.elements, was_alive))
        last_write_ = std::max(last_write_, deleted.second[i]);
  }
  return {};
}

result<void> replayer::restore(const bucket_facts& bucket, const log_effect& x) {
  note_write();
  // The payload is checked first, so that a damaged one leaves nothing behind.
  uint64_t parts = 0;
  auto found = read_restored(x.words[1], x.words[0], 0, [&](key_part&& /*part*/) {
    ++parts;
    return result<void>{};
  });
  if (writer_.has_applied(bucket, position_))
    return {};
  CREMA_CHECK(report(found ? *found : "key " + config::quoted(x.words[0]) + ": " + without_code(found.error().text)));
  if (!found)
    return {};
  if (parts > 1)
    CREMA_CHECK(flush());
  auto expires_at = expiry_.stored(real_expiry(x.expires_at)); // A sweep may have run since it was translated.
  CREMA_CHECK(read_restored(x.words[1], x.words[0], expires_at, [&](key_part&& part) -> result<void> {
    auto is_last = part.content.last;
    auto commands = expiry_.hold_fields(commands_for_part(std::move(part), expires_at));
    if (!is_last)
      return writer_.rewrite(bucket, std::move(commands));
    writer_.add(bucket, position_, std::move(commands));
    return {};
  }));
  return {};
}

result<void> replayer::copy(const bucket_facts* from, const log_effect& x) {
  CREMA_TRY(const auto* to, bucket_of(x.db));
  if (to != nullptr && from == nullptr)
    return writer_.refuse(
        fmt::format("key {} comes from db {}, which is left out", config::quoted(x.words[0]), selected_));
  if (from == nullptr)
    return {};
  if (to == from)
    return x.words[0] == x.words[1] ? result<void>{} : write(*to, {{"COPY", x.words[0], x.words[1], "REPLACE"}});
  if (to != nullptr && !writer_.has_applied(*to, position_)) {
    CREMA_CHECK(flush());
    CREMA_CHECK(copy_between(writer_, *from, x.words[0], *to, x.words[1]));
    writer_.add(*to, position_, {});
    CREMA_CHECK(flush()); // The original may change only when the copy will not be made again.
  }
  note_write();
  if (x.what == log_effect::kind::move && !writer_.has_applied(*from, position_))
    writer_.add(*from, position_, {command_words{"DEL", x.words[0]}});
  return {};
}

result<void> replayer::empty(const bucket_facts& bucket) {
  note_write();
  if (writer_.has_applied(bucket, position_))
    return {};
  CREMA_CHECK(flush());
  auto is_flushed = [this](const std::string& key) -> bool { return flushed_slots_[protocol::slot_of(key)]; };
  CREMA_CHECK(flushed_slots_.empty() ? writer_.wipe(bucket, writer_.stream().slots)
                                     : writer_.delete_keys(bucket, is_flushed));
  writer_.add(bucket, position_, {});
  return {};
}

result<void> replayer::change_functions(const log_effect& x) {
  if (position_ <= writer_.stream().position)
    return {};
  CREMA_CHECK(flush());
  if (x.what == log_effect::kind::replace_functions)
    for (const auto& name : std::set<std::string>{writer_.state().libraries})
      CREMA_CHECK(delete_library(writer_, name));
  for (const auto& word : x.words)
    CREMA_CHECK(x.what == log_effect::kind::delete_function ? delete_library(writer_, word)
                                                            : load_library(writer_, word));
  writer_.reach(position_, selected_);
  return flush();
}

} // namespace crema::cli::importer
