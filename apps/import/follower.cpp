#include "apps/import/follower.hpp"

#include "apps/import/log_reader.hpp"
#include "apps/import/source_files.hpp"
#include "apps/transfer/interrupt.hpp"
#include "apps/transfer/progress.hpp"
#include "apps/transfer/wall_clock.hpp"
#include "base/whole_number.hpp"

namespace crema::cli::importer {

follower::follower(const source_server& server, size_t index, batch_writer& writer, held_expiry& expiry)
    : server_(server), index_(index), writer_(writer), expiry_(expiry), where_(server.masters()[index].where),
      link_(server, where_, writer.options().spool_dir,
            writer.state().streams[index].has_snapshot ? writer.state().streams[index].replication_id : "",
            writer.state().streams[index].position) {}

result<void> follower::load(uint64_t selected_db) {
  writer_.use_stream(index_);
  replayer player{writer_, expiry_};
  const auto& file = *seen_.snapshot;
  progress shown{writer_.options().quiet, file.size};
  auto after_key = [&](uint64_t offset) -> result<void> {
    shown.show(player.keys(), offset, offset);
    return interrupted() ? fail(errc::shutting_down, "interrupted") : result<void>{};
  };
  CREMA_CHECK(read_source_file(file, player, after_key, writer_.options().spool_dir));
  CREMA_CHECK(player.flush());
  writer_.stream() = {writer_.stream().slots, seen_.start, {}, selected_db, seen_.replication_id, true};
  writer_.use_stream(index_);
  CREMA_CHECK(writer_.save());
  shown.end("copied", player.keys(), file.size);
  begin_stream();
  return {};
}

void follower::begin_stream() {
  generation_ = seen_.generation;
  applied_ = seen_.start;
  discarded_ = polled_offset_ = awaited_offset_ = 0;
  is_polled_ = false;
  in_.emplace(seen_.stream);
  auto& player = player_.emplace(writer_, expiry_);
  player.begin_stream(writer_.state().streams[index_].selected_db, server_.is_before_redis_7());
  link_.acknowledge(generation_, applied_);
}

result<bool> follower::apply(const std::function<void()>& on_write) {
  constexpr std::chrono::milliseconds round_max{250};
  constexpr uint64_t discard_bytes = uint64_t{64} << 20;
  if (seen_.generation != generation_)
    begin_stream();
  if (applied_ == seen_.received)
    return false;
  writer_.use_stream(index_);
  writer_.stream().replication_id = seen_.replication_id;
  in_->extend_to(seen_.received - seen_.start);
  auto offset = applied_, told = last_write();
  auto tell_of_write = [&] {
    if (std::exchange(told, last_write()) != last_write())
      on_write();
  };
  auto end = std::chrono::steady_clock::now() + round_max;
  while (offset < seen_.received && (player_->is_in_multi() || std::chrono::steady_clock::now() < end)) {
    auto received_ms = link_.arrival_ms(offset);
    CREMA_TRY(auto command, read_command(*in_));
    if (!command)
      return fail("the stored writes of the source end within a command");
    offset = seen_.start + in_->offset();
    CREMA_CHECK(player_->apply(std::move(*command), offset, received_ms));
    tell_of_write();
  }
  CREMA_CHECK(player_->flush());
  tell_of_write(); // A deletion counts only now, if its key had not expired.
  link_.acknowledge(generation_, applied_ = offset);
  if (in_->offset() > discarded_ + discard_bytes && seen_.stream.discard_before(in_->offset()))
    discarded_ = in_->offset();
  return true;
}

uint64_t follower::lag_ms() const {
  auto now_ms = ms_since_1970();
  auto since_ms = applied_ < seen_.received    ? link_.arrival_ms(applied_)
                  : applied_ < awaited_offset_ ? awaited_since_ms_
                                               : now_ms;
  return now_ms - std::min(now_ms, since_ms);
}

/// The link reports why a master cannot be reached.
result<std::vector<master>> follower::poll() {
  is_polled_ = false;
  if (!control_ && seen_.is_connected)
    if (auto connected = server_.connect(where_))
      control_ = std::move(*connected);
  auto info = control_ ? control_->call({"INFO", "replication"}) : std::nullopt;
  if (!info) {
    control_.reset();
    return std::vector<master>{};
  }
  auto offset = protocol::parse_whole<uint64_t>(info_field(info->text, "master_repl_offset"));
  polled_offset_ = offset.value_or(seen_.received);
  if (seen_.received >= awaited_offset_) {
    awaited_offset_ = polled_offset_;
    awaited_since_ms_ = ms_since_1970();
  }
  is_polled_ = (offset || is_forbidden(*info)) && info_field(info->text, "master_link_status") != "down";
  if (server_.masters()[index_].slots.empty())
    return std::vector<master>{};
  auto masters = masters_known_to(*control_);
  return masters || masters.error().why == errc::busy ? masters : std::vector<master>{};
}

void follower::move_to(const address& where) {
  if (std::exchange(where_, where) == where)
    return;
  control_.reset();
  link_.move_to(where);
}

} // namespace crema::cli::importer
