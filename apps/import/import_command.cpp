// crema import: brings the data of Redis or Valkey into the cluster, from files or from a running server.
#include "apps/commands.hpp"
#include "apps/import/file_import.hpp"
#include "apps/import/live_import.hpp"
#include "apps/import/scan_snapshot.hpp"
#include "apps/import/source_finder.hpp"
#include "apps/import/verify.hpp"
#include "apps/transfer/interrupt.hpp"
#include "apps/usage/option_facts.hpp"
#include "base/whole_number.hpp"

#include <CLI/CLI.hpp>

namespace crema::cli {

namespace importer {

namespace {

result<void> end_unfinished(const import_options& options, marked_target& target) {
  findings unused;
  batch_writer writer{options, target, unused};
  CREMA_TRY(auto found, writer.resume({}));
  if (!found)
    return fail("there is no unfinished import");
  CREMA_CHECK(finish_import(writer));
  announce("finished: the import has ended as it was, and may lack data of the source");
  return {};
}

/// The clients of a single server may take the cluster for a Redis Cluster, and then refuse what has worked before.
void advise_single_server(marked_target& target, const std::string& when) {
  auto told = target.ask(nullptr, {{"INFO", "cluster"}}); // A user who may not call INFO gets no advice.
  if (told && info_field(told->front().text, "cluster_enabled") == "1")
    remark(when + ", send `CONFIG SET cluster-enabled no` to crema before you switch. Some clients would take it for "
                  "a Redis Cluster, and refuse commands on several keys");
}

result<void> run_on_server(const import_options& options, const redis_url& url, marked_target& target) {
  CREMA_TRY(auto server, source_server::find(url, options.source_tls));
  if (!options.verify && server.masters().front().slots.empty())
    advise_single_server(target, "since the source is a single server");
  if (!options.verify && !options.scan) {
    CREMA_TRY(auto refusal, follow_server(options, server, target));
    if (refusal.empty())
      return {};
    remark("the source refuses replication (" + refusal + "), so it is copied with SCAN and DUMP");
  }
  if (!options.verify)
    remark("SCAN and DUMP copy each key once, each at another moment: later writes, deletions and changes of expiry "
           "are missed, and a transaction may be copied in part. The copy is exact only if nothing writes meanwhile");
  CREMA_TRY(auto files, scan_server(options, server));
  if (options.verify)
    return verify_files(options, files, target, server.expiry_tolerance_ms());
  CREMA_CHECK(import_files(options, files, target, server.name()));
  announce("finished: before you switch, make sure that nothing has written to the source, and run --verify");
  return {};
}

result<void> run_import(const import_options& options, const std::optional<redis_url>& url) {
  watch_for_interrupts();
  marked_target target{options};
  auto open_target = [&]() -> result<void> {
    CREMA_CHECK(target.open());
    return options.verify ? result<void>{} : target.announce("crema import was started");
  };
  if (options.finish || url) {
    CREMA_CHECK(open_target());
    return options.finish ? end_unfinished(options, target) : run_on_server(options, *url, target);
  }
  CREMA_TRY(auto files, open_source_files(options));
  CREMA_CHECK(open_target());
  if (!options.verify)
    advise_single_server(target, "if the data is from a single server");
  return options.verify ? verify_files(options, files, target, 0) : import_files(options, files, target, {});
}

int check_and_run(import_options options) {
  if (options.source.empty() && !options.finish)
    return misused("import needs a SOURCE: a file, a directory or a redis:// URL");
  if (!options.shards.empty() && (is_url(options.source) || any_of(options.shards, is_url)))
    return misused("only files can be imported together; one node of a Redis Cluster stands for all its shards");
  if (auto db = db_of_url_or("0"); options.bucket.empty() && db != "0")
    options.bucket = db;
  std::optional<redis_url> url;
  if (is_url(options.source) && !options.finish) {
    auto parsed = parse_redis_url(options.source);
    if (!parsed)
      return misused(parsed.error().text);
    url = std::move(*parsed);
    if (url->db && options.dbs.empty())
      options.dbs[*url->db] = "";
    if (options.merge && !options.scan && !options.verify)
      return misused("a live import needs dbs of its own, so --merge works only with --scan or with an RDB file");
    if (!url->tls && !(options.source_tls.authority.empty() && options.source_tls.certificate.empty()))
      return misused("--source-cacert and --source-cert need a URL that begins with rediss://");
  } else if (options.scan || options.once) {
    return misused("--scan and --once need a redis:// URL as the source");
  }
  auto done = run_import(options, url);
  return done ? exit_ok : failed(done.error().text);
}

void read_db_choices(const std::vector<std::string>& given, import_options& options) {
  for (const auto& text : given)
    for (auto choice : split(text, ',')) {
      auto colon = choice.find(':');
      auto db = protocol::parse_whole<uint32_t>(choice.substr(0, colon));
      auto bucket = colon == std::string_view::npos ? std::string_view{} : choice.substr(colon + 1);
      if (!db || choice.back() == ':' || !options.dbs.emplace(*db, bucket).second)
        throw CLI::ValidationError("--db", "each db is named once, as in --db 0 or --db 0:5,1:sessions");
    }
}

void add_source_options(CLI::App& command, import_options& o) {
  command.add_option("--source-cacert", o.source_tls.authority,
                     "The certificate authority of a rediss:// source (default: those of the system)");
  auto* certificate = command.add_option("--source-cert", o.source_tls.certificate, "The client certificate for it");
  auto* key = command.add_option("--source-key", o.source_tls.key, "Private key of that certificate");
  certificate->needs(key);
  key->needs(certificate);
  command
      .add_option("--spool-dir", o.spool_dir, "Where keys are sorted, and where the source's snapshot and writes wait")
      ->envname("TMPDIR")
      ->capture_default_str();
  command.add_option("--hold", o.hold_s, "A live import postpones the expiry of keys that have fewer seconds left")
      ->capture_default_str()
      ->check(CLI::Range(1, 10'000'000));
}

} // namespace

} // namespace importer

void add_import_command(CLI::App& app, action& chosen) {
  auto options = std::make_shared<importer::import_options>();
  auto& o = *options;
  auto* command = app.add_subcommand("import", "Bring the data of Redis or Valkey, from its files or while it runs");
  command->add_option("SOURCE", o.source,
                      "An RDB or append-only file, Redis' directory, an archive, - for standard input, or "
                      "redis[s]://[[USER]:PASSWORD@]HOST[:PORT][/DB]");
  command->add_option("SHARD", o.shards, "The files or directories of further shards");
  refusing_empty(add_transfer_options(*command, o,
                                      "Write into this bucket (default: the one with the number of the source's db)"));
  refusing_empty(command->add_option_function<std::vector<std::string>>(
                     "--db", [options](const auto& given) { importer::read_db_choices(given, *options); },
                     "Import only these dbs of the source, optionally into other buckets"))
      ->type_name("DB[:BUCKET][,...]")
      ->allow_extra_args(false);
  auto* verify =
      command->add_flag("--verify", o.verify, "Only compare the source with the cluster; exit 1 if they differ");
  auto* flush = command->add_flag("--flush", o.flush, "First delete the keys that are in the receiving buckets");
  command
      ->add_flag("--merge", o.merge, "Keep those keys, except the ones that the source has too (RDB files and --scan)")
      ->excludes(flush);
  command->add_flag("--skip-unsupported", o.skip_unsupported, "List what crema cannot represent, and import the rest");
  auto* once = command->add_flag("--once", o.once, "Finish as soon as the source has been caught up with");
  command->add_flag("--scan", o.scan, "Copy once with SCAN and DUMP, without replication");
  command->add_flag("--finish", o.finish, "End an unfinished import as it is, without its source")->excludes(verify);
  verify->excludes(flush)->excludes(once);
  importer::add_source_options(*command, o);
  command->footer(
      "Examples:\n  crema import dump.rdb --address 10.0.0.1:6379\n"
      "  crema import redis://old-host:6379 --address 10.0.0.1:6379\n"
      "  crema import redis://old-host:6379 --address 10.0.0.1:6379 --verify\n\n"
      "A live import follows the source until you stop its writers and press Ctrl-C. After an interruption,\n"
      "the same command continues. CREMA_SOURCE_PASSWORD holds the source's password if the URL has none.");
  command->callback([options, &chosen] { chosen = [options] { return importer::check_and_run(*options); }; });
}

} // namespace crema::cli
