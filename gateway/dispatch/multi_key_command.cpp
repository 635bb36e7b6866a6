#include "gateway/dispatch/multi_key_command.hpp"

#include "base/work_limit.hpp"
#include "commands/collections/plain_collection.hpp"
#include "commands/convergence.hpp"
#include "gateway/dispatch/member_filter.hpp"
#include "gateway/dispatch/reply_writer.hpp"
#include "gateway/dispatch/requester.hpp"

#include <boost/container/static_vector.hpp>
#include <boost/unordered/unordered_flat_set.hpp>

#include <algorithm>
#include <memory>
#include <unordered_map>

namespace crema::gateway::resp {

namespace {

constexpr size_t collected_bytes_max = size_t{64} << 20;

constexpr uint32_t long_read_part = UINT32_MAX, next_step_part = UINT32_MAX - 1, last_write_part = UINT32_MAX - 2;
/// A command with more keys than this runs alone, so its session does not change between the steps.
constexpr size_t session_reads_per_step = arguments_locked_max;
constexpr uint64_t inline_read_units_max = 20'000'000;
/// Building larger collections takes milliseconds, and one turn can have many such reads.
constexpr size_t inline_collection_bytes_max = 16 << 10;

/// The values that quorums have returned for one command.
class fetched_keys final : commands::scratch_keys {
public:
  fetched_keys(commands::arguments args, std::vector<std::optional<client_value>> values, uint64_t now_ms,
               uint64_t seed = 0)
      : args_(std::move(args)), values_(std::move(values)), now_ms_(now_ms), seed_(seed) {}

  /// It can be called again if the meter has thrown.
  commands::reply run(const commands::handler& command, work_meter& meter) {
    meter_ = &meter;
    for (size_t i = 0; i < values_.size(); ++i) {
      meter.charge_items();
      if (const auto& x = values_[i]) {
        if (expired(x->expires_at, now_ms_)) // The coordinator has decided that it is alive.
          now_ms_ = x->expires_at - 1;
        by_key_.try_emplace(args_[i], &*x);
      }
    }
    commands::keyspace keys{*this, now_ms_, {commands::collection_support::on_request, 0, seed_}};
    try {
      auto uncounted = store_collections(keys);
      auto answer = commands::to_reply(command(args_, keys));
      commands::count_omitted(answer, uncounted);
      return answer;
    } catch (commands::request_aborted& x) {
      return commands::reply::error(std::move(x.error));
    }
  }

private:
  /// Builds the collections of a crdt bucket. @returns the omitted members, if the command counts members.
  uint64_t store_collections(commands::keyspace& keys) const {
    std::optional<commands::key_access> access;
    uint64_t uncounted = 0;
    for (auto [key, x] : by_key_) {
      if (x->type == 0)
        continue;
      if (!access) {
        access = commands::access_of(*commands::data_commands().find_for(args_), {args_, 0});
        keys.meter().charge_items(access->members.size());
        std::sort(access->members.begin(), access->members.end());
      }
      auto found = commands::plain_collection::decode(x->value);
      found.store(keys, std::string{key}, static_cast<commands::value_type>(x->type), x->expires_at, access->members);
      uncounted = access->what == commands::effect::counts ? found.omitted : 0;
    }
    return uncounted;
  }

  std::optional<commands::entry> read(const std::string& key) override {
    auto found = by_key_.find(key);
    if (found == by_key_.end())
      return std::nullopt;
    const auto& x = *found->second;
    return commands::entry{x.value, x.expires_at, commands::value_type::string, x.size};
  }
  work_meter& meter() override { return *meter_; }

  commands::arguments args_;
  std::vector<std::optional<client_value>> values_; // By position in args_.
  std::unordered_map<std::string_view, const client_value*> by_key_;
  uint64_t now_ms_, seed_;
  work_meter* meter_ = nullptr; // Valid during run().
};

using part_list = boost::container::static_vector<uint32_t, keys_in_flight_max>;
using key_set = boost::unordered_flat_set<std::string_view, std::hash<std::string_view>>;

/// A command's arguments in one buffer: a copy, or for a large command the input of its connection.
class packed_arguments {
public:
  explicit packed_arguments(const call& c) {
    ranges_.reserve(c.args.size());
    // The words of an inline command are not in the input.
    auto is_in_input = c.text.size() >= shared_input_bytes_min &&
                       c.args.back().data() + c.args.back().size() == &c.text[c.text.size() - 2];
    if (is_in_input && c.requests.input_owner()) {
      owner_ = c.requests.input_owner();
      input_ = c.text.data();
      for (auto x : c.args)
        ranges_.emplace_back(x.data() - input_, x.size());
      return;
    }
    copy_.reserve(c.text.size());
    for (auto x : c.args) {
      ranges_.emplace_back(copy_.size(), x.size());
      copy_.append(x);
    }
  }
  size_t size() const { return ranges_.size(); }
  std::string_view operator[](size_t i) const {
    return {(owner_ ? input_ : copy_.data()) + ranges_[i].first, ranges_[i].second};
  }
  commands::arguments unpack() const {
    commands::arguments all;
    all.reserve(size());
    for (size_t i = 0; i < size(); ++i)
      all.emplace_back((*this)[i]);
    return all;
  }

private:
  std::string copy_;
  std::shared_ptr<const std::string> owner_;
  const char* input_ = nullptr;
  std::vector<std::pair<uint32_t, uint32_t>> ranges_; // Offsets and sizes.
};

class multi_key_command {
public:
  /// @param keys their positions in the arguments.
  multi_key_command(const call& c, client_request each, std::vector<uint32_t> keys,
                    std::unique_ptr<write_of_reads> last_write)
      : args_(c), keys_(std::move(keys)), each_(std::move(each)), written_(reads() ? 0 : keys_.size()),
        filter_(member_filter::of(c, keys_)), last_write_(std::move(last_write)) {
    if (filter_)
      each_.value = member_filter::first_selection();
    values_.reserve(reads() ? args_.size() : 0);
  }

  void send_more(requester& requests, uint64_t sequence) {
    auto window = reads() ? std::min(keys_in_flight_max, requests.in_flight().read_window()) : keys_in_flight_max;
    if (outstanding_ >= window || failure_.status != errc::ok)
      return;
    for (auto part : take_parts(window - outstanding_)) {
      auto request = each_;
      request.key = args_[keys_[part]];
      if (request.what == client_request::kind::put)
        request.value = args_[keys_[part] + 1];
      if (reads())
        values_.resize(keys_[part] + 1);
      ++outstanding_;
      requests.send({sequence, part}, std::move(request), key_count() == 1);
    }
  }

  bool on_reply(completion& done) {
    if (write_long_read(done))
      return true;
    if (done.part == last_write_part) {
      done.reply.status == errc::ok ? done.write_encoded() : done.out.error(done.failure_line(true));
      return true;
    }
    --outstanding_;
    if (done.part != next_step_part)
      take_reply(done);
    if (outstanding_ == 0 && reads() && done.client.session.has_reads())
      review_session(done);
    if (outstanding_ == 0 && filter_ && failure_.status == errc::ok)
      read_missing_members(done);
    if (outstanding_ > 0)
      return false;
    done.reply = std::move(failure_); // For KV.TRACE.
    if (done.reply.status == errc::ok && last_write_)
      return send_last_write(done);
    if (done.reply.status == errc::ok && reads() && !done.command.spec->has(flag::returns_values))
      return run_command(done);
    write(done);
    return true;
  }

private:
  bool reads() const { return each_.what == client_request::kind::get; }

  size_t key_count() const { return keys_.size() - repeated_; }

  /// The positions in keys_ to send next, ascending. Only the last write to a key counts, so writes are taken from the
  /// end, and a key that has been taken before is dropped.
  part_list take_parts(size_t count) {
    part_list parts;
    for (; taken_ < keys_.size() && parts.size() < count; ++taken_) {
      auto part = reads() ? taken_ : keys_.size() - 1 - taken_;
      if (reads() || written_.insert(args_[keys_[part]]).second)
        parts.push_back(static_cast<uint32_t>(part));
      else
        ++repeated_;
    }
    if (!reads())
      std::reverse(parts.begin(), parts.end());
    return parts;
  }

  void read_missing_members(completion& done) {
    for (auto& x : filter_->next_round(values_)) {
      auto request = each_;
      request.key = args_[keys_[x.part]];
      request.value = std::move(x.selection);
      is_consistent_ = false;
      ++outstanding_;
      done.requests.send({done.sequence, x.part}, std::move(request), false);
    }
  }

  /// @returns true if the command has failed instead.
  bool send_last_write(completion& done) {
    auto request = last_write_->request();
    if (!request) {
      done.out.error(request.error().text);
      return true;
    }
    done.requests.send({done.sequence, last_write_part}, std::move(*request), true);
    return false;
  }

  /// As run_on_values(). With very many arguments, even unpacking them is left to the other thread.
  bool run_command(completion& done) {
    if (args_.size() <= arguments_locked_max)
      return run_on_values(done, args_.unpack(), std::move(values_));
    auto run = [command = done.command.spec->run.data, args = std::move(args_), values = std::move(values_),
                now_ms = done.client.env.cluster_ms()](work_meter& meter) mutable {
      return fetched_keys{args.unpack(), std::move(values), now_ms}.run(*command, meter);
    };
    done.requests.send({done.sequence, long_read_part}, long_read{std::move(run)});
    return false;
  }

  /// The client is told of the first key, in its own order, that failed.
  void note_failure(size_t part, failure what) {
    if (part >= failed_part_)
      return;
    failed_part_ = part;
    failure_.set_failure(std::move(what));
    values_ = {};
  }

  void take_reply(completion& done) {
    if (reads())
      done.requests.in_flight().note_read_size(weight_of_read(done.reply));
    if (done.reply.explained && (done.reply.status != errc::ok || !failure_.explained))
      failure_.explained = done.reply.explained;
    collect(done.part, done.reply);
    send_more(done.requests, done.sequence);
  }

  void collect(size_t part, client_reply& reply) {
    if (reply.status != errc::ok)
      return note_failure(part, reply.to_failure());
    ++succeeded_;
    existed_ += reply.existed ? 1 : 0;
    if (last_write_ && !reply.values.empty())
      last_write_->add(reply.values.front());
    if (values_.empty() || last_write_)
      return;
    auto& value = values_[keys_[part]]; // A repeated read may return another value.
    value_bytes_ -= value ? value->value.size() : 0;
    value = reply.values.empty() ? std::nullopt : std::optional{std::move(reply.values.front())};
    value_bytes_ += value ? value->value.size() : 0;
    if (value_bytes_ > collected_bytes_max)
      note_failure(part, {errc::too_big,
                          "the values are longer than " + std::to_string(collected_bytes_max) + " bytes together"});
  }

  /// One step of comparing the reads of a causal session, or of freeing them afterwards.
  void review_session(completion& done) {
    auto is_decided = [this] { return is_consistent_ || failure_.status != errc::ok; };
    if (!is_decided())
      repeat_inconsistent_reads(done);
    if (outstanding_ > 0 || (is_decided() && !done.client.session.forget_some(done.sequence, session_reads_per_step)))
      return;
    ++outstanding_;
    done.requests.send({done.sequence, next_step_part}, delay_request{});
  }

  /// In a causal bucket the values of all keys must be consistent with each other.
  void repeat_inconsistent_reads(completion& done) {
    auto again = done.client.session.compare(done.sequence, session_reads_per_step);
    if (!again)
      return note_failure(0, causal_session::restless_keys().to_failure());
    is_consistent_ = !done.client.session.is_comparing();
    outstanding_ += again->size();
    for (auto& x : *again)
      done.requests.send_as_is(x.at, std::move(x.request));
  }

  void write(completion& done) {
    auto& out = done.out;
    if (done.reply.status != errc::ok) {
      auto text = done.failure_line(!reads());
      if (!reads() && key_count() > 1)
        text += "; done for " + std::to_string(succeeded_) + " of " + std::to_string(key_count()) + " keys";
      return out.error(text);
    }
    if (each_.what == client_request::kind::put) // Counted pairs can have a condition, so the reply says that it held.
      return done.command.spec->keys.begin()->counted ? out.integer(1) : out.ok();
    if (!reads())
      return out.integer(existed_);
    out.array(keys_.size());
    reply_steps steps;
    auto step = [this, resp3 = out.resp3()](std::string& text, size_t until) {
      return write_values(writer(text, resp3), until);
    };
    steps.add(step, value_bytes_ + keys_.size()); // The pending command owns both this object and the steps.
    done.write_steps(std::move(steps));
  }

  /// As reply_steps::part.
  bool write_values(writer out, size_t until) {
    for (; answered_ < keys_.size() && out.out().size() < until; ++answered_) {
      auto x = std::exchange(values_[keys_[answered_]], std::nullopt);
      x && x->type == 0 ? out.bulk(x->value) : out.null();
    }
    return answered_ == keys_.size();
  }

  packed_arguments args_;
  std::vector<uint32_t> keys_;
  client_request each_;
  key_set written_;
  std::unique_ptr<member_filter> filter_;
  std::unique_ptr<write_of_reads> last_write_;
  std::vector<std::optional<client_value>> values_; // By position in args_.
  size_t taken_ = 0, repeated_ = 0, answered_ = 0, outstanding_ = 0, succeeded_ = 0, value_bytes_ = 0;
  bool is_consistent_ = false;
  int64_t existed_ = 0;
  size_t failed_part_ = SIZE_MAX;
  client_reply failure_; // Also holds the explanation of a request that failed, or else of one that was slow.
};

result<void> begin_on_keys(call& c, client_request each, std::unique_ptr<write_of_reads> last_write) {
  std::vector<uint32_t> keys;
  keys.reserve(c.args.size());
  c.spec.for_each_key(c.args, [&keys](size_t i, unsigned /*use*/) { keys.push_back(static_cast<uint32_t>(i)); });
  for (auto i : keys) {
    CREMA_CHECK(check_key(c.args[i]));
    if (each.what == client_request::kind::put)
      CREMA_CHECK(check_value(c.args[i + 1]));
  }
  if (last_write)
    keys.erase(keys.begin());
  auto state = std::make_shared<multi_key_command>(c, std::move(each), std::move(keys), std::move(last_write));
  auto sequence = c.requests.begin_with_keys(c, [state](completion& done) { return state->on_reply(done); });
  auto& command = c.requests.in_flight().at(sequence);
  command.sizes_reads = true;
  c.requests.in_flight().lock(command);
  state->send_more(c.requests, sequence);
  return {};
}

} // namespace

result<void> run_on_each_key(call& c, client_request each) { return begin_on_keys(c, std::move(each), nullptr); }

result<void> write_after_reads(call& c, client_request each, std::unique_ptr<write_of_reads> write) {
  return begin_on_keys(c, std::move(each), std::move(write));
}

size_t weight_of_read(const client_reply& reply) {
  constexpr size_t bytes_per_member = 128;
  if (reply.values.empty())
    return 0;
  const auto& x = reply.values.front();
  return x.value.size() + (x.type == 0 || x.is_reply
                               ? 0
                               : bytes_per_member * commands::plain_collection::decode(x.value).members.size());
}

bool run_on_values(completion& done, commands::arguments args, std::vector<std::optional<client_value>> values) {
  const auto* command = done.command.spec->run.data;
  auto seed = (done.client.stats.now_us << 16) + (done.client.info.id << 40) + done.sequence;
  size_t collection_bytes = 0;
  for (const auto& x : values)
    collection_bytes += x && x->type != 0 ? x->value.size() : 0;
  auto fetched = std::make_shared<fetched_keys>(std::move(args), std::move(values), done.client.env.cluster_ms(), seed);
  auto run_here = [&](work_meter& meter) { write_reply(done.out, fetched->run(*command, meter)); };
  // The reply to an earlier command may repeat a causal read at any time, and an explained command has one request.
  auto may_be_repeated = done.client.session.has_reads() && done.sequence != done.requests.in_flight().first();
  if (may_be_repeated || done.command.explained) {
    if (!within_work_limit(run_here))
      done.out.error("ERR this command takes too long for KV.EXPLAIN or a pipeline of causal reads: send it by itself");
    return true;
  }
  if (collection_bytes <= inline_collection_bytes_max && within_work_limit(run_here, inline_read_units_max))
    return true;
  auto run_elsewhere = [command, keys = std::move(fetched)](work_meter& meter) { return keys->run(*command, meter); };
  done.requests.send({done.sequence, long_read_part}, long_read{std::move(run_elsewhere)});
  return false;
}

bool write_long_read(completion& done) {
  if (done.part != long_read_part)
    return false;
  done.reply.status == errc::ok ? done.write_encoded() : done.write_failure();
  return true;
}

} // namespace crema::gateway::resp
