#include "apps/import/file_import.hpp"

#include "apps/import/replayer.hpp"
#include "apps/import/shard_check.hpp"
#include "apps/import/source_files.hpp"
#include "apps/import/survey.hpp"
#include "apps/transfer/interrupt.hpp"
#include "apps/transfer/progress.hpp"
#include "apps/transfer/staged_collection.hpp"
#include "base/counted_noun.hpp"

namespace crema::cli::importer {

namespace {

result<void> begin_anew(batch_writer& writer, bool has_tombstone) {
  writer.state().streams.clear();
  if (has_tombstone && !writer.options().merge)
    for (const auto* bucket : writer.claimed())
      CREMA_CHECK(writer.wipe(*bucket, {}));
  writer.state().earliest_expiry = 0;
  writer.state().streams.emplace_back();
  return {};
}

/// An interrupted run may have left the temporary keys of staged_collection.hpp. With --merge they could belong to
/// another program, and are left to expire.
result<void> delete_staged_keys(batch_writer& writer) {
  for (const auto* bucket : writer.claimed())
    if (bucket->strong && !writer.target().has_transactions(*bucket) && !writer.options().merge)
      CREMA_CHECK(writer.delete_keys(*bucket, is_staged_key));
  return {};
}

result<void> replay_files(const std::vector<byte_file>& files, const survey& found,
                          const std::vector<slot_set>& flushed, batch_writer& writer) {
  auto has_log = found.commands() > 0;
  held_expiry expiry{writer, has_log ? held_expiry::scope::all : held_expiry::scope::none};
  replayer player{writer, expiry, found.final_dbs()};
  uint64_t all = 0, done = 0;
  for (const auto& file : files)
    all += file.size;
  progress shown{writer.options().quiet, all, has_log ? "keys and commands" : "keys"};
  auto after_record = [&](uint64_t offset) -> result<void> {
    shown.show(player.keys() + player.writes(), done + offset, done + offset);
    return interrupted() ? fail(errc::shutting_down, "interrupted") : result<void>{};
  };
  for (const auto& file : files) {
    if (!flushed.empty())
      player.limit_flushes_to(flushed[file.shard]);
    const auto& options = writer.options();
    file_source start{file};
    CREMA_TRY(auto is_rdb, start.peek().transform(commands::rdb::has_file_header));
    auto tiers = is_rdb && options.coldest_first ? tiers_of(found.heats()) : std::vector<heat_tier>(1);
    for (size_t i = 0; i + 1 < tiers.size(); ++i) {
      file_source in{file};
      CREMA_CHECK(read_rdb_sorted(in, player, options.spool_dir, after_record, tiers[i]));
      CREMA_CHECK(player.flush()); // A batch is written in the order of the dbs.
    }
    CREMA_CHECK(read_source_file(file, player, after_record, options.spool_dir, tiers.back()));
    done += file.size;
  }
  CREMA_CHECK(finish_import(writer));
  shown.end("imported", player.keys() + player.writes(), all);
  if (player.expired_keys() > 0)
    remark("left out because they have expired: " + protocol::number(player.expired_keys(), "key"));
  if (!found.libraries().empty() && !writer.options().quiet)
    remark("function libraries: " + joined(found.libraries(), ", ", [](const auto& x) { return x.first; }));
  return {};
}

} // namespace

unexpected unfinished(const failure& cause) {
  if (cause.why != errc::shutting_down)
    return unexpected{cause};
  return fail(cause.why, cause.text + ". The import is unfinished: the same command continues it, and 'crema import "
                                      "--finish' ends it as it is");
}

void report_left_out(const findings& left_out) {
  if (left_out.count() > 0)
    remark("left out because crema cannot take them: " + protocol::number(left_out.count(), "item"));
}

result<void> import_files(const import_options& options, std::vector<byte_file>& files, marked_target& target,
                          const std::string& server) {
  CREMA_TRY(auto source, server.empty() ? fingerprint_of(files) : server);
  CREMA_TRY(auto found, survey::of(files, options.quiet));
  if (options.merge && found.commands() > 0)
    return fail("the commands of an append-only file need dbs of their own, so --merge is not possible");
  if (found.commands() == 0)
    target.allow_repeated_writes();
  std::vector<slot_set> flushed;
  if (files.back().shard > 0 && !options.merge) {
    CREMA_TRY(flushed, check_shards(files, options));
  }
  findings left_out;
  batch_writer writer{options, target, left_out};
  CREMA_TRY(auto is_resumed, writer.resume(source));
  auto& state = writer.state();
  if (state.is_finishing) {
    remark("the import was interrupted during its clean-up, which is completed now");
    return finish_import(writer);
  }
  auto continues = is_resumed && server.empty() && state.streams.size() == 1;
  if (is_resumed)
    remark(continues ? "continuing the unfinished import" : "the unfinished import begins again");
  CREMA_CHECK(found.prepare(writer, left_out, false));
  CREMA_CHECK(continues ? delete_staged_keys(writer) : begin_anew(writer, is_resumed));
  if (auto replayed = replay_files(files, found, flushed, writer); !replayed)
    return unfinished(replayed.error());
  report_left_out(left_out);
  return {};
}

} // namespace crema::cli::importer
