// crema load: writes what `crema dump` has written, or SET commands, into the cluster.
#include "apps/client/redis_url.hpp"
#include "apps/commands.hpp"
#include "apps/ctl/status_table.hpp"
#include "apps/dump/input_format.hpp"
#include "apps/dump/key_history.hpp"
#include "apps/dump/load_input.hpp"
#include "apps/dump/reader.hpp"
#include "apps/transfer/collection_writer.hpp"
#include "apps/transfer/dump_mark.hpp"
#include "apps/transfer/failures.hpp"
#include "apps/transfer/interrupt.hpp"
#include "apps/transfer/options.hpp"
#include "apps/transfer/pipeline.hpp"
#include "apps/transfer/progress.hpp"
#include "apps/transfer/room_check.hpp"
#include "apps/transfer/sibling_writes.hpp"
#include "apps/transfer/wall_clock.hpp"
#include "apps/usage/option_facts.hpp"
#include "config/json_reader.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <map>
#include <memory>
#include <unordered_set>

#include <unistd.h>

namespace crema::cli {

namespace {

struct load_options : transfer_options {
  std::string file;
  uint64_t skip = 0;

  load_arguments arguments() const { return {file, same_options(*this)}; }
};

/// Oldest first. A bucket without siblings gets only the newest value.
std::vector<command_words> sets_for(const record& x, const bucket_facts& bucket) {
  std::vector<command_words> commands;
  for (auto i = bucket.siblings ? x.values.size() : 1; i-- > 0;)
    commands.push_back(set_command(x, x.values[i]));
  return commands;
}

/// A list of commands can set one key many times, which takes room once.
class repeated_keys {
public:
  /// Remembers the first million keys.
  bool has_seen(const std::string& bucket, const incoming_key& x) {
    constexpr size_t remembered_max = 1'000'000;
    if (x.begins()) {
      auto hash = std::hash<std::string>{}(bucket + " " + std::string{x.key});
      is_repeated_ = hashes_.size() < remembered_max ? !hashes_.insert(hash).second : hashes_.contains(hash);
    }
    return is_repeated_;
  }

private:
  std::unordered_set<size_t> hashes_;
  bool is_repeated_ = false;
};

class load_run {
public:
  load_run(const load_options& o, const load_input& in)
      : o_(o), nodes_(o.nodes, std::chrono::seconds{o.patience_s}, o.rate), in_(in),
        reader_(in.fd(), o.skip, in.start()), progress_(std::make_unique<progress>(o.quiet, in.size())), done_(o.skip) {
  }

  int run() {
    if (!nodes_.open())
      return failed(nodes_.why());
    if (auto checked = room_.open().and_then([this] { return check_whole_file(); }); !checked)
      return failed(checked.error().text);
    if (!nodes_.announce("crema load begins"))
      return failed(nodes_.why());
    reader_.on_skipped([this](const record& x) { remember_skipped(x); });
    while (auto entry = reader_.next()) {
      progress_->resume_at(o_.skip > 0 ? reader_.bytes_read() : 0);
      if (const auto* wrong = std::get_if<std::string>(&entry->what))
        fail(entry->number, *wrong);
      else if (!load(entry->number, std::get<record>(entry->what)))
        return stop();
      progress_->show(keys_, reader_.bytes_read(), reader_.bytes_read());
    }
    if (interrupted() || !reader_.error().empty() || !collections_.break_off() || !nodes_.finish())
      return stop();
    progress_->end("loaded", keys_, reader_.bytes_read());
    expired_ += collections_.expired();
    if (expired_ > 0 && !o_.quiet)
      std::cerr << fmt::format("{} keys have expired since the dump, and were left out\n", expired_);
    if (reader_.bytes_read() == 0 && !o_.quiet)
      std::cerr << "warning: the input is empty, so the dump had no keys or has failed\n";
    if (reader_.lacks_end()) // No failure, because people split and filter dumps on purpose.
      std::cerr << "warning: the dump lacks its end, so it was cut short or filtered, and keys may be missing\n";
    return tell_failures();
  }

private:
  void fail(uint64_t number, const std::string& why) {
    skip_max_ = std::min(skip_max_, done_);
    failures_.add(fmt::format("{} {}: {}", reader_.unit(), number, why));
  }

  bool is_live_stream() const { return follows_ && !in_.is_file(); }

  int tell_failures() {
    for (const auto& mark : reader_.marks())
      std::cerr << mark_warning << harmless(mark) << "\n";
    for (const auto& [bucket, keys] : lost_siblings_)
      std::cerr << fmt::format("warning: bucket {} keeps no siblings, so {} keys got only their newest value\n", bucket,
                               keys);
    for (auto& line : room_.left_out_in_words())
      failures_.add(std::move(line));
    return failures_.tell();
  }

  const std::string& bucket_name_of(const record& x) const {
    return !o_.bucket.empty() ? o_.bucket : !x.bucket.empty() ? x.bucket : default_bucket_;
  }

  result<void> check_bucket_of(const record& x, const char* unit, uint64_t number) const {
    const auto* bucket = nodes_.find_bucket(bucket_name_of(x));
    if (bucket == nullptr)
      return crema::fail(fmt::format("{} {}: there is no bucket {} (there are: {}); 'crema ctl bucket create' makes "
                                     "one, and --bucket names another",
                                     unit, number, config::quoted(bucket_name_of(x)), nodes_.bucket_names()));
    if (!x.part || bucket->strong || bucket->convergent)
      return {};
    return needs_strong_bucket(x, "a " + x.part->type, unit, number);
  }

  /// As check_bucket_of(), and consumes the part of a collection to see whether a crdt bucket can hold the whole.
  result<void> check_ahead(record& x, collection_gatherer& gathered, const char* unit, uint64_t number) const {
    CREMA_CHECK(check_bucket_of(x, unit, number));
    if (x.part && nodes_.find_bucket(bucket_name_of(x))->convergent)
      if (auto whole = gathered.add(std::move(*x.part)); whole && !*whole)
        return needs_strong_bucket(x, whole->error().text, unit, number);
    return {};
  }

  unexpected needs_strong_bucket(const record& x, const std::string& what, const char* unit, uint64_t number) const {
    return crema::fail(fmt::format("{} {}: key {} is {}, which needs a strong bucket, and bucket {} is not strong "
                                   "(allowed: --bucket with a strong one)",
                                   unit, number, config::quoted(x.key), what,
                                   nodes_.find_bucket(bucket_name_of(x))->name));
  }

  /// Reads a file once in advance. Commands depend on each other, so none of them is loaded if one cannot be. A pipe
  /// of JSON cannot be read twice, so it is checked as it comes.
  result<void> check_whole_file() {
    const auto* chosen = nodes_.find_bucket(o_.bucket);
    auto is_strong = [](const bucket_facts& b) { return b.strong; };
    auto all_strong = chosen != nullptr ? chosen->strong : all_of(nodes_.buckets(), is_strong);
    auto checks_room = room_.may_lack_room(chosen != nullptr ? chosen->name : "", in_.size());
    if (!in_.is_file() || (all_strong && in_.begins_with_json() && !checks_room))
      return {};
    auto start = ::lseek(in_.fd(), 0, SEEK_CUR);
    record_reader ahead{in_.fd(), o_.skip};
    if (!checks_room)
      ahead.skip_json_strings();
    repeated_keys repeats;
    collection_gatherer gathered{collection_gatherer::limit::none};
    while (auto entry = ahead.next()) {
      auto* x = std::get_if<record>(&entry->what);
      if (x != nullptr && x->what != record::kind::state)
        continue;
      auto checked = x != nullptr && checks_room ? expect(*x, repeats) : result<void>{};
      if (checked && x != nullptr)
        checked = check_ahead(*x, gathered, ahead.unit(), entry->number);
      if (!checked)
        return crema::fail(checked.error().text + "; nothing was loaded");
      if (entry->is_other_command && !in_.begins_with_json())
        return crema::fail(fmt::format("{} {}: {}\ncrema: {}", ahead.unit(), entry->number,
                                       std::get<std::string>(entry->what),
                                       describe_other_commands(o_.arguments(), ahead.reads_resp())));
    }
    if (!ahead.error().empty() || ::lseek(in_.fd(), start, SEEK_SET) < 0)
      return crema::fail("cannot read " + o_.file + ": " +
                         (ahead.error().empty() ? std::strerror(errno) : ahead.error()));
    auto fits = room_.verdict();
    return fits ? fits : crema::fail(fits.error().text + "; nothing was loaded");
  }

  result<void> expect(const record& x, repeated_keys& repeats) {
    const auto* bucket = nodes_.find_bucket(bucket_name_of(x));
    auto key = as_incoming(x);
    return bucket == nullptr || repeats.has_seen(bucket->name, key) ? result<void>{} : room_.expect(bucket->name, key);
  }

  bool load_part(uint64_t number, record& x, const bucket_facts& bucket) {
    auto report = [this, number, key = x.key](const result<void>& outcome) {
      if (!outcome)
        return fail(number, "key " + config::quoted(key) + " is not loaded: " + outcome.error().text);
      done_ = number;
      ++keys_;
    };
    auto expired_before = collections_.expired();
    auto is_whole = x.part->last && !x.part->cancelled && !as_incoming(x).has_expired(ms_since_1970());
    if (!collections_.write(bucket.name, x.key, std::move(*x.part), report))
      return false;
    if (collections_.expired() > expired_before)
      return remove_earlier_version(number, x);
    if (is_whole && !follows_)
      written_.add(bucket.name, x.key);
    return true;
  }

  /// The run that this one continues has written these keys.
  void remember_skipped(const record& x) {
    auto is_live = [now = ms_since_1970()](const auto& v) { return !expired(v.expires_at, now); };
    const auto* bucket = nodes_.find_bucket(bucket_name_of(x));
    follows_ = follows_ || x.what == record::kind::checkpoint;
    if (is_live_stream()) {
      refusal_ = "--skip would drop changes: leave it out, because crema dump --follow resumes at its cursor file";
      interrupt(); // The dump takes what is read for applied.
    }
    if (bucket != nullptr && !follows_ &&
        (x.part ? x.part->last && !x.part->cancelled && is_live(*x.part) : any_of(x.values, is_live)))
      written_.add(bucket->name, x.key);
  }

  /// The last version of a key counts, also if it has expired. A key that the load has not written stays.
  bool remove_earlier_version(uint64_t number, const record& x) {
    const auto* bucket = nodes_.find_bucket(bucket_name_of(x));
    auto is_written = bucket != nullptr && !follows_ ? written_.has(bucket->name, x.key) : bucket != nullptr;
    if (!is_written)
      fail(number,
           "key " + config::quoted(x.key) + " has expired, and may keep an earlier value: " + is_written.error().text);
    if (!is_written.value_or(false))
      return true;
    auto answered = [this, number](const std::vector<resp_reply>& replies) {
      if (replies.front().is_error())
        fail(number, without_code(replies.front().text));
    };
    return (x.part || collections_.break_off()) && nodes_.select(bucket->name) &&
           nodes_.send({{command_words{"DEL", x.key}}, answered});
  }

  /// `crema dump --follow` stores its cursor once this program has read past a checkpoint. So all earlier lines are
  /// applied first, and a line that has failed ends the load. A later line has to find the values that it replaces.
  bool take_checkpoint() {
    follows_ = true;
    if (!collections_.break_off() || !nodes_.finish() || !nodes_.use_majorities())
      return false;
    if (!failures_.shown().empty() || room_.left_out() > 0)
      refusal_ = "the load has stopped, because it would go on without the changes that have failed";
    skip_max_ = refusal_.empty() ? skip_max_ : std::min(skip_max_, checked_);
    checked_ = done_;
    return refusal_.empty();
  }

  bool remove(uint64_t number, const record& x) {
    if (auto checked = check_bucket_of(x, reader_.unit(), number); !checked) {
      refusal_ = checked.error().text;
      return false;
    }
    auto answered = [this, number](const std::vector<resp_reply>& replies) {
      if (replies.front().is_error())
        fail(number, without_code(replies.front().text));
      done_ = number;
    };
    auto command = x.what == record::kind::flush ? command_words{"FLUSHDB"} : command_words{"DEL", x.key};
    return collections_.break_off() && nodes_.select(nodes_.find_bucket(bucket_name_of(x))->name) &&
           nodes_.send({{std::move(command)}, answered});
  }

  bool load(uint64_t number, record& x) {
    if (follows_ && x.what != record::kind::checkpoint && nodes_.find_bucket(bucket_name_of(x)) == nullptr &&
        !(collections_.break_off() && nodes_.learn_buckets())) // It may have been created since the load began.
      return false;
    if (x.what != record::kind::state)
      return x.what == record::kind::checkpoint ? take_checkpoint() : remove(number, x);
    auto is_over = [now = ms_since_1970()](const stored_value& v) { return v.expires_at > 0 && v.expires_at <= now; };
    std::erase_if(x.values, is_over);
    auto has_expired = x.values.empty() && !x.part;
    expired_ += has_expired ? 1 : 0;
    if (has_expired && !reader_.was_command())
      return remove_earlier_version(number, x);
    if (auto checked = check_bucket_of(x, reader_.unit(), number); !checked) {
      refusal_ = checked.error().text;
      return false;
    }
    const auto* bucket = nodes_.find_bucket(bucket_name_of(x));
    if (x.part && x.part->cancelled)
      return load_part(number, x, *bucket);
    auto key = as_incoming(x);
    if (key.begins() && !(collections_.break_off() && nodes_.select(bucket->name)))
      return false;
    // A followed cache gets each new key before it hears of the evicted one, so it has to evict by itself.
    auto fits = has_expired || follows_ ? true : room_.admits(bucket->name, key);
    if (!fits)
      refusal_ = fits.error().text;
    if (!fits || !*fits) {
      skip_max_ = std::min(skip_max_, done_);
      return fits && collections_.discard();
    }
    if (x.part)
      return load_part(number, x, *bucket);
    if (!has_expired && !follows_)
      written_.add(bucket->name, x.key);
    if (x.values.size() > 1 && !bucket->siblings)
      ++lost_siblings_[bucket->name];
    auto answered = [this, number, has_expired](const std::vector<resp_reply>& replies) {
      for (const auto& reply : replies)
        if (reply.is_error())
          return fail(number, without_code(reply.text));
      done_ = number;
      keys_ += has_expired ? 0 : 1;
    };
    // As in Redis, a SET whose expiry has passed still replaces the value of an earlier command.
    auto commands = has_expired ? std::vector<command_words>{command_words{"DEL", x.key}}
                                : sibling_writes(nodes_, sets_for(x, *bucket));
    return commands && nodes_.send({std::move(*commands), answered});
  }

  /// Prints why the load has stopped, and the command that resumes it.
  int stop() {
    if (!refusal_.empty() || interrupted() || !reader_.error().empty()) {
      nodes_.finish(); // Requests in flight still count.
      collections_.discard();
    }
    progress_->clear();
    tell_failures();
    failed(!refusal_.empty()          ? refusal_
           : interrupted()            ? "interrupted"
           : !reader_.error().empty() ? "cannot read " + o_.file + ": " + reader_.error()
                                      : fmt::format("gave up after {} {}: {}", reader_.unit(), done_, nodes_.why()));
    if (is_live_stream())
      std::cerr << fmt::format("{} keys are loaded; to go on, run the dump and the load again\n", keys_);
    else
      std::cerr << fmt::format("{} keys are loaded; to go on: crema load {}{} --skip {}\n", keys_, shell_word(o_.file),
                               same_options(o_), std::min(done_, skip_max_));
    return exit_failure;
  }

  const std::string default_bucket_ = db_of_url_or("0");
  const load_options& o_;
  pipeline nodes_;
  collection_writer collections_{nodes_};
  room_check room_{nodes_, room_check::existing_keys::replaced};
  const load_input& in_;
  record_reader reader_;
  std::unique_ptr<progress> progress_;
  key_history written_;
  std::map<std::string, uint64_t> lost_siblings_; ///< The number of such keys, by bucket.
  failures failures_;
  std::string refusal_;
  bool follows_ = false; ///< The input is of `crema dump --follow`, so an expired key replaces any earlier one.
  uint64_t keys_ = 0, expired_ = 0, checked_ = 0; ///< The last one is `done_` at the last checkpoint.
  uint64_t done_;                  ///< Lines or commands, from the first on, that need not be loaded again.
  uint64_t skip_max_ = UINT64_MAX; ///< A line or command before the first key that failed or found no room.
};

int load_file(const load_options& options) {
  watch_for_interrupts();
  load_input in;
  if (auto opened = in.open(options.arguments(), options.skip > 0); !opened)
    return failed(opened.error().text);
  return load_run{options, in}.run();
}

} // namespace

void add_load_command(CLI::App& app, action& chosen) {
  auto options = std::make_shared<load_options>();
  auto* command =
      app.add_subcommand("load", "Write keys from a file that crema dump has written, or from SET commands");
  command->add_option("FILE", options->file, "The file; - reads standard input")->required();
  refusing_empty(add_transfer_options(*command, *options,
                                      "Write all into this bucket (default: the one that each line names, or db 0)"));
  command->add_option("--skip", options->skip,
                      "Leave out so many lines or commands, as a load that ended early has said");
  command->footer("Examples:\n  crema load all.jsonl\n  zcat carts.jsonl.gz | crema load - --bucket carts\n"
                  "RDB and append-only files of Redis are read by crema import.");
  command->callback([options, &chosen] { chosen = [options] { return load_file(*options); }; });
}

} // namespace crema::cli
