// crema dump: all keys of one bucket or of all, page by page. A strong bucket comes from snapshots, and
// any other from a bucket_scan.
#include "apps/client/redis_url.hpp"
#include "apps/commands.hpp"
#include "apps/dump/dump_follower.hpp"
#include "apps/dump/dump_report.hpp"
#include "apps/dump/key_dumper.hpp"
#include "apps/dump/output.hpp"
#include "apps/dump/rdb_output.hpp"
#include "apps/dump/record.hpp"
#include "apps/dump/snapshot_dumper.hpp"
#include "apps/dump/text_output.hpp"
#include "apps/transfer/cluster_reach.hpp"
#include "apps/transfer/cluster_settings.hpp"
#include "apps/transfer/import_marker.hpp"
#include "apps/transfer/interrupt.hpp"
#include "apps/transfer/options.hpp"
#include "apps/transfer/pipeline.hpp"
#include "apps/transfer/progress.hpp"
#include "base/counted_noun.hpp"
#include "config/json_reader.hpp"
#include "protocol/partition_ranges.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <utility>

#include <unistd.h>

namespace crema::cli {

namespace {

class dump_run final : snapshot_dumper::sink {
public:
  explicit dump_run(const dump_options& o)
      : o_(o), nodes_(o.nodes, std::chrono::seconds{o.patience_s}, o.rate), report_(o.reachable) {}

  int run() {
    if (!nodes_.open())
      return failed(nodes_.why());
    if (!o_.is_limited() && !learn_current_buckets())
      return failed(nodes_.why());
    if (auto code = choose_buckets(); code != exit_ok)
      return code;
    if (!out_.open(o_.output, o_.append, o_.format == "json"))
      return failed(out_.error());
    auto on_terminal = o_.output.empty() && ::isatty(STDOUT_FILENO) != 0; // Keys and progress would mix there.
    progress_ = std::make_unique<progress>(o_.quiet || on_terminal, estimate());
    if (o_.is_rdb())
      begin_rdb();
    else
      text_.emplace(out_, o_.format == "json" ? text_output::format::json : text_output::format::resp,
                    !o_.cursor.empty());
    auto whole = all_of(buckets_, [this](const auto& b) { return dump_bucket(b); });
    if (whole) {
      write_marks();
      rdb_ ? rdb_->finish() : text_->finish();
    }
    if (!whole || !out_.finish())
      return stop();
    progress_->end("dumped", keys_, out_.bytes());
    for (const auto& note : rdb_ ? rdb_->notes() : std::vector<std::string>{})
      std::cerr << note << "\n";
    if (rdb_ && !o_.quiet)
      std::cerr << "with `appendonly yes`, Redis ignores this file: start it with `appendonly no`, then send CONFIG "
                   "SET appendonly yes\n";
    return report_.tell(o_.quiet);
  }

private:
  bool learn_current_buckets() {
    auto status = current_status(nodes_);
    if (auto why = status ? why_outdated(*status) : ""; !why.empty())
      report_.fail(std::move(why));
    return status.has_value();
  }

  int choose_buckets() {
    auto wanted = o_.bucket;
    if (auto from = dump_cursor::parse(o_.cursor)) {
      cursor_ = from->position;
      report_.continue_from(*from);
      if (wanted.empty())
        first_ = from->bucket;
      else if (nodes_.find_bucket(from->bucket) != nodes_.find_bucket(wanted))
        return failed("--cursor is not one of bucket " + wanted), exit_usage;
    }
    for (const auto& name : {wanted, first_})
      if (!name.empty() && nodes_.find_bucket(name) == nullptr)
        return failed(
            fmt::format("there is no bucket {} (there are: {})", config::quoted(name), nodes_.bucket_names()));
    const auto* only = wanted.empty() ? nullptr : nodes_.find_bucket(wanted);
    const auto* first = first_.empty() ? nullptr : nodes_.find_bucket(first_);
    for (const auto& b : nodes_.buckets())
      if (only != nullptr ? &b == only : first == nullptr || b.db >= first->db)
        buckets_.push_back(b);
    return exit_ok;
  }

  /// The number of keys to dump, or 0 if it is not known.
  uint64_t estimate() {
    if (o_.quiet || o_.match != "*" || !o_.cursor.empty() || o_.is_limited())
      return 0;
    return nodes_.estimate_keys(buckets_);
  }

  void begin_rdb() {
    auto libraries = read_libraries(nodes_);
    if (!libraries)
      report_.fail("the file lacks the function libraries: " + libraries.error().text);
    using commands::rdb::dialect;
    rdb_.emplace(out_, o_.format == "rdb" ? dialect::redis_7_0 : dialect::valkey_9, nodes_.partitions(),
                 libraries.value_or(std::vector<std::string>{}));
  }

  bool dump_bucket(const bucket_facts& bucket) {
    if (!bucket_.name.empty())
      cursor_ = "0";
    bucket_ = bucket;
    covered_ = {};
    if (!nodes_.select(bucket.name)) {
      if (!o_.bucket.empty() || !is_not_allowed({errc::bad_request, nodes_.why()}))
        return false;
      covered_.add_gap(nodes_.why());
      report_.cover(bucket.name, covered_);
      return true;
    }
    if (rdb_)
      rdb_->begin_bucket(bucket);
    if (text_ && o_.bucket.empty())
      text_->select(bucket.db);
    bucket_begins_ = {out_.bytes(), keys_, cursor_ != "0"};
    look_for_import();
    auto whole = bucket.strong ? dump_strong() : dump_key_by_key();
    if (whole || !snapshot_dumper::position::of(cursor_)) // Otherwise the next run makes up for what is missing.
      report_.cover(bucket.name, covered_);
    return whole;
  }

  /// The scan alone misses the marker if --match excludes it, or if the import ends meanwhile. It reports any failure.
  void look_for_import() {
    auto told = o_.reachable ? std::nullopt : nodes_.ask_all({{"EXISTS", importer::marker_key}}, false);
    if (told && !told->empty() && told->front().integer == 1)
      note_import();
  }

  void note_import() {
    report_.warn("bucket " + bucket_.name +
                 ": an import was unfinished, so loaded keys may not expire until `crema import --finish`");
  }

  /// Reads key by key what snapshots cannot give, and records why.
  bool dump_strong() {
    auto from = snapshot_dumper::position::of(cursor_);
    if (!from) {
      covered_.drift = "the cursor is of a dump without snapshots";
      return dump_key_by_key();
    }
    snapshot_dumper dumper{nodes_, *this, bucket_.name, o_.match, *from};
    out_.while_blocked([&dumper] { dumper.keep_open(); });
    auto done = dump_snapshots(dumper);
    out_.while_blocked({});
    if (done)
      return true;
    if (interrupted() || !out_.error().empty())
      return false;
    if (is_not_allowed(done.error()) || o_.reachable)
      covered_.drift = done.error().text;
    else
      covered_.add_gap(done.error().text);
    keys_ = rdb_ ? keys_ : bucket_begins_.keys;
    return dump_key_by_key();
  }

  result<void> dump_snapshots(snapshot_dumper& dumper) {
    if (!o_.is_limited() && wait_until_served(nodes_, bucket_.name))
      return dumper.run({});
    CREMA_TRY(auto survey, survey_partitions(nodes_, bucket_, scope()));
    CREMA_CHECK(dumper.run(survey.skipped()));
    take_findings(survey);
    if (!survey.skipped().empty() && !bucket_.one_partition && survey.skipped().size() < bucket_.partitions)
      covered_.drift = "a part of a bucket is read partition by partition";
    return {};
  }

  void begin_bucket_again() override {
    progress_->clear();
    std::cerr << "bucket " << bucket_.name << " is read again: its snapshot has ended, and dumped keys have changed\n";
    if (text_)
      text_->end_page();
    auto is_withdrawn = out_.rewind_to(bucket_begins_.bytes) && !bucket_begins_.is_resumed;
    if (rdb_ && !is_withdrawn) {
      covered_.add_gap("its snapshot has ended, and an RDB in a pipe cannot begin again (allowed: --output)");
      return;
    }
    if (rdb_)
      rdb_->rewind_bucket();
    if (!is_withdrawn)
      report_.warn("bucket " + bucket_.name + ": read again, so it may also have keys that were removed meanwhile");
    keys_ = bucket_begins_.keys;
    end_page("0");
  }

  bool end_page(const std::string& cursor) override {
    if (text_)
      text_->end_page();
    auto has_keys = keys_ > 0 || !o_.cursor.empty() || out_.kept_bytes() > 0; // An old file stays until then.
    if (!out_.error().empty() || (has_keys && !out_.end_page()))
      return false;
    keys_kept_ = keys_;
    cursor_ = cursor;
    return true;
  }

  scan_scope scope() const { return {o_.match, o_.group, o_.reachable}; }

  bool dump_key_by_key() {
    bucket_scan scan{nodes_, bucket_, scope(), snapshot_dumper::position::of(cursor_) ? "0" : cursor_};
    if (!covered_.gap.empty())
      scan.accept_gaps();
    auto whole = dump_pages(scan);
    if (whole)
      scan.check_bucket_is_same();
    take_findings(scan);
    return whole;
  }

  void take_findings(const bucket_scan& scan) {
    auto found = scan.covered();
    covered_.unread = found.unread;
    covered_.lacking = found.lacking;
    if (!found.gap.empty())
      covered_.gap = found.gap;
    for (const auto& [why, partitions] : scan.left_out())
      report_.leave_out(fmt::format("left out of bucket {}: {} ({}): {}", bucket_.name,
                                    protocol::number(partitions.size(), "partition"), protocol::ranges(partitions),
                                    why));
  }

  bool dump_pages(bucket_scan& scan) {
    do {
      auto page = scan.next();
      if (!page && (is_cluster_lost(page.error()) || !o_.bucket.empty())) {
        refusal_ = page.error().text;
        return false;
      }
      if (!page) { // For example, the user may not read this bucket.
        covered_.add_gap(page.error().text);
        break;
      }
      if (!dump_keys(scan, std::move(*page)) || !end_page(scan.cursor()))
        return false;
    } while (cursor_ != "0");
    return true;
  }

  void write_marks() {
    for (const auto& line : report_.marks())
      rdb_ ? rdb_->write_mark(line) : text_->write_mark(line);
  }

  bool dump_keys(bucket_scan& scan, std::vector<std::string> keys) {
    std::erase_if(keys, [this](const std::string& key) { return rdb_ && !rdb_->is_new(key); });
    return key_dumper{nodes_, scan, [this](record&& x) { return put(std::move(x)); },
                      [this](const auto& key, const auto& why) { note_failure(key, why); }}
        .dump(std::move(keys));
  }

  void note_failure(const std::string& key, const std::string& why) override {
    report_.fail(fmt::format("key {} of {}: {}", config::quoted(key), bucket_.name, why));
  }

  bool write(record&& x) override { return (rdb_ && !rdb_->is_new(x.key)) || put(std::move(x)); }

  bool put(record&& x) {
    if (x.key == importer::marker_key)
      note_import();
    if (x.values.size() > 1 && o_.format != "json")
      report_.drop_siblings(x, rdb_ ? "an RDB" : "RESP");
    keys_ += !x.part || (x.part->last && !x.part->cancelled) ? 1 : 0;
    rdb_ ? rdb_->write(x) : text_->write(std::move(x));
    progress_->show(keys_, out_.bytes(), keys_);
    return out_.error().empty();
  }

  /// Prints why the dump has stopped, and the command that resumes it.
  int stop() {
    progress_->clear();
    auto why = !out_.error().empty() ? out_.error()
               : !refusal_.empty()   ? refusal_
               : interrupted()       ? "interrupted"
                                     : nodes_.why();
    if (text_)
      text_->end_page();
    auto can_continue = out_.break_off();
    auto has_begun = !o_.cursor.empty() || out_.kept_bytes() > 0;
    if (text_ && can_continue && has_begun && out_.error().empty()) { // Nobody may continue it.
      write_marks();
      can_continue = out_.finish() || out_.break_off();
    }
    report_.tell(o_.quiet);
    failed(why);
    if (rdb_)
      return failed("the RDB is incomplete, and cannot be continued: run the dump again");
    if (!can_continue)
      return failed("the dump cannot be continued, because it is not known which keys have arrived: run it again");
    if (!out_.is_file())
      std::cerr << "if the reader has stopped too, it may have dropped keys: then run the whole dump again\n";
    std::cerr << fmt::format("{} keys are dumped; to go on{}: {}\n", keys_kept_,
                             o_.output.empty() ? ", and add to what there is" : "", next_command(has_begun));
    return exit_failure;
  }

  std::string next_command(bool has_begun) const {
    auto command = "crema dump" + same_options(o_);
    if (has_begun)
      command += " --cursor " + shell_word(report_.cursor(bucket_.name, cursor_).text());
    if (o_.match != "*")
      command += " --match " + shell_word(o_.match);
    if (!o_.group.empty())
      command += " --group " + shell_word(o_.group);
    if (o_.reachable)
      command += " --reachable";
    if (o_.format != "json")
      command += " --format " + o_.format;
    if (o_.append || (has_begun && !o_.output.empty()))
      command += " --append";
    return o_.output.empty() ? command : command + " --output " + shell_word(o_.output);
  }

  const dump_options& o_;
  pipeline nodes_;
  dump_output out_;
  std::optional<rdb_output> rdb_; ///< Exactly one of these two is set.
  std::optional<text_output> text_;
  std::unique_ptr<progress> progress_;
  dump_report report_;
  std::vector<bucket_facts> buckets_; ///< To be dumped.
  bucket_facts bucket_;               ///< The one that is being dumped.
  std::string first_;                 ///< Buckets before this one are done.
  std::string cursor_ = "0";          ///< Of the page that is being dumped.
  std::string refusal_;
  struct {
    uint64_t bytes = 0, keys = 0;
    bool is_resumed = false; ///< An earlier run has written its first keys.
  } bucket_begins_;
  coverage covered_;                  ///< Of the bucket that is being dumped.
  uint64_t keys_ = 0, keys_kept_ = 0; ///< The latter: in whole pages.
};

int dump_keys_of(const dump_options& options) {
  std::error_code ignored;
  if (options.follow && options.is_rdb())
    return failed("an RDB cannot hold changes (allowed with --follow: --format json or resp)"), exit_usage;
  if (options.is_rdb() && (options.append || !options.cursor.empty()))
    return failed("an RDB cannot be continued: leave out --append and --cursor"), exit_usage;
  if (options.is_rdb() && options.output.empty() && ::isatty(STDOUT_FILENO) != 0)
    return failed("an RDB is binary: give --output FILE, or redirect the output"), exit_usage;
  if (options.output.ends_with(".rdb") && !options.is_rdb())
    std::cerr << "warning: the file will hold " << options.format << "; for an RDB, give --format rdb\n";
  if (options.append && options.output.empty())
    return failed("--append needs --output FILE"), exit_usage;
  if (!options.cursor.empty() && !options.append && !options.output.empty() &&
      std::filesystem::file_size(options.output, ignored) > 0 && !ignored)
    return failed(options.output + " has a dump already: --append adds the rest"), exit_usage;
  watch_for_interrupts();
  return options.follow ? follow_changes(options) : dump_run{options}.run();
}

std::string check_cursor(const std::string& text) {
  return dump_cursor::parse(text) ? "" : "must be BUCKET:NUMBER, as a dump that ended early names it";
}

} // namespace

void add_dump_command(CLI::App& app, action& chosen) {
  auto options = std::make_shared<dump_options>();
  auto* command =
      app.add_subcommand("dump", "Write all keys with their values, as JSON lines, commands or an RDB file");
  add_transfer_options(*command, *options, "Name or db of the bucket (default: the db in the URL, or all buckets)");
  command->add_option("--match", options->match, "Only keys that fit this pattern, as in SCAN")
      ->type_name("PATTERN")
      ->capture_default_str();
  command->add_option("--group", options->group, "Only the partitions of this replica group");
  command->add_flag("--reachable", options->reachable,
                    "Leave out the partitions that cannot be read now, and name them");
  command->add_option("--output", options->output, "The file to write (default: standard output)");
  command
      ->add_option("--format", options->format,
                   "json; resp: commands for redis-cli --pipe; rdb: a file that redis-server starts from; rdb-valkey: "
                   "the same in the format of Valkey 9")
      ->capture_default_str()
      ->check(CLI::IsMember({"json", "resp", "rdb", "rdb-valkey"}));
  command->add_option("--cursor", options->cursor, "Where to go on, as a dump that ended early has said")
      ->check(check_cursor);
  command->add_flag("--append", options->append, "Add to the file instead of writing it anew");
  command->add_flag("--follow", options->follow, "Write all keys, and then their changes and deletions until stopped")
      ->excludes("--cursor")
      ->excludes("--group");
  command->add_option("--cursor-file", options->cursor_file, "With --follow: keep the place here, and resume from it")
      ->needs("--follow");
  command
      ->add_flag("--until-caught-up", options->until_caught_up,
                 "With --follow: end as soon as all acknowledged writes are in the output")
      ->needs("--follow");
  command->footer("Examples:\n  crema dump --output all.jsonl\n"
                  "  crema dump --bucket carts --match 'cart:*' | gzip > carts.jsonl.gz\n"
                  "  crema dump --format rdb --output dump.rdb\n"
                  "  crema dump --bucket default --format resp | redis-cli -p 6379 --pipe\n"
                  "  crema dump --follow --cursor-file standby.cursor | crema load - --address 10.2.0.1:6401");
  command->callback([options, &chosen] {
    if (options->bucket.empty())
      options->bucket = db_of_url_or("");
    if (options->output == "-")
      options->output.clear();
    chosen = [options] { return dump_keys_of(*options); };
  });
}

} // namespace crema::cli
