#include "apps/simulation/workloads/pipeline_clients.hpp"

#include "apps/simulation/checkers/history.hpp"
#include "apps/simulation/checkers/strong_watch.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"
#include "apps/simulation/workloads/transaction_commands.hpp"
#include "messages/line_request.hpp"

#include <fmt/format.h>

namespace crema::simulation {

/// Sends one pipeline after the other. A command's sequence number is its number in the history.
class pipeline_clients::connection final : public protocol::line_connection,
                                           public std::enable_shared_from_this<connection> {
public:
  /// @param writes_in_8 the share of the commands that write.
  connection(pipeline_clients& all, std::string group, uint64_t writes_in_8)
      : all_(all), w_(all.w_), random_(all.random_), group_(std::move(group)), node_(any_running_node(w_, random_)),
        writes_in_8_(writes_in_8), is_ordered_(!random_.one_in(4)) {}

  void send_pipeline() {
    if (all_.stopped_ || w_.now() >= ends_at_ || pipelines_left_-- == 0)
      return;
    pipeline_.clear();
    for (auto count = random_.between(2, 8); count > 0; --count)
      add(draw());
    line_.send_ready(*this);
  }

private:
  using request = protocol::strong::request;
  struct command {
    request what;
    bool is_in_flight = false, is_answered = false;
  };

  request draw() {
    transaction_commands some{random_, group_, all_.history_.requests.size()};
    request x{{}, random_.one_in(5), {}};
    auto letters = some.some_of(checked_letters, 2).substr(0, x.transaction ? 2 : 1);
    for (auto letter : letters)
      x.commands.push_back(random_.below(8) < writes_in_8_ ? some.append(letter) : some.read(letter));
    if (read_only(x) && !x.transaction && random_.one_in(6))
      x.commands = {{"MGET", group_ + 'c', group_ + 'a'}};
    return x;
  }

  static std::vector<std::string> keys_of(const request& x) {
    std::vector<std::string> keys;
    for (const auto& args : x.commands)
      keys.insert(keys.end(), args.begin() + 1, args[0] == "MGET" ? args.end() : args.begin() + 2);
    return keys;
  }

  static bool share_written_key(const request& a, const request& b) {
    auto of_a = keys_of(a), of_b = keys_of(b);
    return !(read_only(a) && read_only(b)) &&
           std::find_first_of(of_a.begin(), of_a.end(), of_b.begin(), of_b.end()) != of_a.end();
  }

  void add(const request& x) {
    using scope = protocol::lined_command::scope;
    auto number = all_.history_.requests.size();
    auto& noted = all_.history_.requests.emplace_back();
    noted.invoked = w_.now();
    noted.appends = appended_keys(x.commands);
    for (const auto& args : x.commands)
      noted.text += fmt::format("{};", fmt::join(args, " "));
    noted.text += fmt::format(" in a pipeline through {} at {}", w_.cluster().nodes[node_].name, show(w_.now()));
    for (const auto& [earlier, y] : pipeline_)
      if (is_ordered_ || x.transaction || y.what.transaction || share_written_key(x, y.what))
        noted.follows.push_back(earlier);
    pipeline_[number] = {x};

    auto keys = keys_of(x);
    protocol::lined_command lined{sharded_bucket, keys.front(), partition_of(keys.front()), encode(x), read_only(x)};
    lined.within = is_ordered_ || x.transaction ? scope::bucket : scope::slot;
    lined.crosses = any_of(keys, [&](const std::string& key) { return partition_of(key) != lined.partition; });
    lined.queued = x.transaction ? x.commands.size() : 0;
    lined.sequence = number;
    line_.add(std::move(lined));
  }

  partition_id partition_of(const std::string& key) const {
    return find_bucket(w_.cluster(), sharded_bucket)->partition_of(key, w_.cluster().partitions);
  }

  void set_in_flight(uint64_t sequence, bool is_in_flight) override {
    pipeline_.at(sequence).is_in_flight = is_in_flight;
  }
  bool has_any_in_flight() const override {
    return any_of(pipeline_, [](const auto& x) { return x.second.is_in_flight; });
  }
  /// As in the gateway, the keys of a transaction are not known here.
  bool conflicts(uint64_t sequence) const override {
    return any_of(pipeline_, [&own = pipeline_.at(sequence).what](const auto& x) {
      return x.second.is_in_flight && !x.second.what.transaction && share_written_key(own, x.second.what);
    });
  }

  /// The connection ends with its node.
  void send(protocol::line_request&& x) override {
    auto answered = [self = shared_from_this(), sequence = x.sequence](const client_reply& told) {
      self->w_.after({}, [self, sequence, told] { self->on_reply(sequence, told); });
    };
    w_.submit(node_, request_for(std::move(x)), answered, [] {});
  }

  void on_reply(uint64_t sequence, const client_reply& reply) {
    auto told = reply.status == errc::ok ? result<std::string_view>{reply.values.at(0).value}
                                         : result<std::string_view>{unexpected{reply.to_failure()}};
    if (!line_.take_reply(sequence, told, *this))
      answer(sequence, told);
    if (all_.stopped_)
      return;
    line_.send_ready(*this);
    if (all_of(pipeline_, [](const auto& x) { return x.second.is_answered; }))
      w_.after(std::chrono::microseconds{random_.below(3000)}, [self = shared_from_this()] { self->send_pipeline(); });
  }

  void answer(uint64_t sequence, const result<std::string_view>& told) override {
    auto& x = pipeline_.at(sequence);
    auto& noted = all_.history_.requests[sequence];
    x.is_in_flight = false;
    if (std::exchange(x.is_answered, true))
      w_.report({"one reply per request", noted.text, w_.now()});
    noted.refused = !told && told.error().text.contains("nothing was done");
    auto decoded = told ? protocol::strong::decode_reply(*told).value() : commands::reply::error(told.error().text);
    w_.trace(fmt::format("pipelined request {} ({}) ends: {}", sequence, noted.text, decoded.text));
    auto is_error = [](const commands::reply& one) { return one.what == commands::reply::kind::error; };
    if (is_error(decoded) || any_of(decoded.items, is_error))
      return;
    noted.answered = w_.now();
    for (size_t i = 0; i < x.what.commands.size(); ++i)
      for (auto& view : views_in(x.what.commands[i], x.what.transaction ? decoded.items.at(i) : decoded))
        noted.views.push_back(std::move(view));
  }

  pipeline_clients& all_;
  world& w_;
  random_stream& random_;
  std::string group_;
  size_t node_;
  uint64_t writes_in_8_;
  bool is_ordered_;
  size_t pipelines_left_ = writes_in_8_ == 0 ? 12 : 3; // Readers are faster, and have to last as long.
  sim_time ends_at_ = w_.now() + std::chrono::seconds{8};
  protocol::command_line line_;
  std::map<uint64_t, command> pipeline_;
};

pipeline_clients::pipeline_clients(world& w, random_stream random)
    : w_(w), random_(random), stopped_(find_bucket(w.cluster(), sharded_bucket) == nullptr) {}

void pipeline_clients::start() {
  if (stopped_)
    return;
  auto group = fmt::format("p{}-{}:", bursts_++, random_.below(1000));
  for (auto writes_in_8 : {uint64_t{0}, uint64_t{3}, random_.between(1, 8)})
    std::make_shared<connection>(*this, group, writes_in_8)->send_pipeline();
  w_.after(std::chrono::milliseconds{random_.below(12'000)}, [this] { start(); });
}

void pipeline_clients::check(const fault_log& faults, std::vector<violation>& out) const {
  if (bursts_ == 0)
    return;
  auto from = may_forget_from(w_, faults, sharded_bucket);
  if (auto found = from ? history_.check_with_losses_from(*from) : history_.check())
    out.push_back(std::move(*found));
}

} // namespace crema::simulation
