#include "apps/simulation/workloads/transaction_clients.hpp"

#include "apps/simulation/checkers/collection_model.hpp"
#include "apps/simulation/checkers/history.hpp"
#include "apps/simulation/checkers/strong_watch.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"

#include <fmt/format.h>

namespace crema::simulation {

namespace {

constexpr const char* progress_rule = "contention only delays";

} // namespace

transaction_clients::transaction_clients(world& w, random_stream random, sim_time pause_max)
    : w_(w), random_(random), pause_max_(pause_max), stopped_(find_bucket(w.cluster(), sharded_bucket) == nullptr) {}

void transaction_clients::begin_group() {
  groups_.push_back(fmt::format("t{}-{}:", groups_.size(), random_.below(1000)));
  scripts_in_4_ = random_.one_in(2) ? 0 : random_.between(1, 4);
}

size_t transaction_clients::any_member() {
  auto members = w_.members();
  return members[random_.below(members.size())];
}

partition_id transaction_clients::partition_of(const std::string& key) const {
  return find_bucket(w_.cluster(), sharded_bucket)->partition_of(key, w_.cluster().partitions);
}

// -- While faults strike ----------------------------------------------------------------------------------------------

void transaction_clients::start() {
  if (stopped_)
    return;
  if (groups_.empty() || random_.one_in(10)) {
    begin_group();
    auto node = any_running_node(w_, random_);
    send(node, draw().change_index());
  }
  auto span_us = random_.one_in(2) ? 10'000U : 500'000U;
  for (auto count = random_.between(1, 3); count > 0; --count)
    w_.after(std::chrono::microseconds{random_.below(span_us)}, [this] { act(); });
  w_.after(sim_time{random_.below(static_cast<uint64_t>(pause_max_.count()))}, [this] { start(); });
}

void transaction_clients::act() {
  auto node = any_running_node(w_, random_);
  auto dice = random_.below(32);
  if (dice < 4)
    return send(node, {draw().append(any_letter())});
  if (dice < 6)
    return send(node, {draw().read(any_letter())});
  if (dice < 9)
    return watch_and_write();
  if (dice < 11)
    return crowd();
  chase_next();
  if (dice < 19)
    return write_and_look();
  dice < 30 ? send(node, draw().wide_read()) : dice == 30 ? cut() : list_cut();
}

/// Small writes meet on one key, so that they share attempts. Those that name it last depend on hints.
void transaction_clients::crowd() {
  for (auto count = random_.between(3, 6), hot = random_.below(checked_letters.size()); count > 0; --count) {
    std::vector<commands::arguments> all{draw().append(checked_letters[hot])};
    auto other = checked_letters[(hot + random_.between(1, checked_letters.size() - 1)) % checked_letters.size()];
    all.insert(random_.one_in(3) ? all.begin() : all.end(), draw().append(other));
    send(any_running_node(w_, random_), std::move(all));
  }
}

/// While the next request is held up, quick ones go from key to key. A missing lock lets one of them come after the
/// slow request, and a later one before it.
void transaction_clients::chase_next() {
  w_.after(std::chrono::milliseconds{15}, [this, slow = history_.requests.size(), group = groups_.back()] {
    for (auto letter : history_.requests[slow].answered ? "" : draw().some_of(string_letters, 2))
      overtake(slow, group, letter);
  });
}

/// Writes one key. If the slow request is then still open, reads what that writes, or writes what that may read.
void transaction_clients::overtake(size_t slow, const std::string& group, char letter) {
  auto next = [this, group] { return transaction_commands{random_, group, history_.requests.size()}; };
  auto node = any_running_node(w_, random_);
  send(node, {next().append(letter)}, [this, slow, letter, next, node](size_t /*number*/, const outcome& told) {
    if (!told || history_.requests[slow].answered)
      return;
    if (const auto& written = history_.requests[slow].appends; !written.empty())
      return send(node, {next().read(written.front().back())});
    for (auto other : string_letters)
      if (other != letter)
        send(node, {next().append(other)});
  });
}

/// Looks at a key as soon as its write is acknowledged, when it may still be prepared. The read before gets the
/// reader's node a permit for follower reads. The write also creates a key, which a listing has to show.
void transaction_clients::write_and_look() {
  auto all = draw().wide_write();
  auto letter = appended_keys(all).back().back();
  auto mark = fmt::format("m{}:", history_.requests.size());
  all.push_back(transaction_commands{random_, mark, history_.requests.size()}.append('a'));
  auto reader = any_running_node(w_, random_);
  auto read = draw().read(letter);
  send(any_running_node(w_, random_), std::move(all),
       [this, reader, read, mark](size_t /*number*/, const outcome& told) {
         if (!told)
           return;
         send(reader, {read});
         list(mark + 'a');
         read_as_range(reader, mark + 'a');
       });
  send(reader, {read});
}

/// A transaction that runs has seen its watched key as the WATCH did.
void transaction_clients::watch_and_write() {
  auto read = draw().read(any_letter());
  auto node = any_running_node(w_, random_);
  auto write = [this, node, name = read[1]](size_t /*number*/, const outcome& watched) {
    if (!watched)
      return;
    auto note = [this, view = view_of_value(name, watched->items.at(0))](size_t number, const outcome& /*told*/) {
      if (auto& x = history_.requests[number]; x.answered)
        x.views.push_back(view);
    };
    send(node, {draw().append(any_letter())}, note, {{name, watched->items.at(1).items.at(0).text}});
  };
  send(node, {read, protocol::strong::internal::watch({read[1]})}, write);
}

void transaction_clients::list(const std::string& created) {
  key_query query;
  query.bucket = sharded_bucket;
  query.after = created.substr(0, created.size() - 1);
  query.until = created;
  query.partition = partition_of(query.until);
  auto node = any_running_node(w_, random_);
  w_.list(node, query, [this, name = query.until, number = invoke(node, "list " + query.until)](const key_page& told) {
    if (told.status != errc::ok || !(told.end || told.until >= name))
      return;
    auto& x = history_.requests[number];
    x.answered = w_.now();
    x.views = {key_view::of_presence(name, std::count(told.keys.begin(), told.keys.end(), name) > 0)};
  });
}

/// These keys have no hash tag, so the range has only one.
void transaction_clients::read_as_range(size_t node, const std::string& name) {
  auto command = range_command({name, name + '\0', random_.one_in(2)}, 1);
  auto note = [this, command, name, number = invoke(node, "range " + name)](const outcome& told) {
    auto value = told ? value_in_range(command, *told, name) : std::nullopt;
    if (!value)
      return;
    history_.requests[number].answered = w_.now();
    history_.requests[number].views = {view_of_value(name, *value)};
  };
  run_request(w_, node, sharded_bucket, name, {{command}, false, {}}, note);
}

/// The snapshots of a backup are read later, and have to show one moment within the request that has opened them.
void transaction_clients::cut() {
  constexpr const char* snapshot = protocol::strong::internal::name::snapshot;
  auto node = any_running_node(w_, random_);
  auto read = [this, node, group = groups_.back()](size_t number, const outcome& ids) {
    for (auto letter : ids ? string_letters : "") {
      auto name = group + letter;
      commands::arguments list{snapshot, "list", ids->items.at(partition_of(name)).text, "", "1000"};
      run_request(w_, node, sharded_bucket, name, {{list}, false, {}}, [this](const outcome& told) {
        if (!told && told.error().text.contains("damaged"))
          w_.report({"no damage is imagined", told.error().text, w_.now()});
      });
      commands::arguments command{snapshot, "read", ids->items.at(partition_of(name)).text, name};
      run_request(w_, node, sharded_bucket, name, {{command}, false, {}}, [this, number, name](const outcome& told) {
        if (!told)
          return;
        const auto& found = told->items.at(0);
        history_.requests[number].views.push_back(view_of_value(name, found.items.empty() ? found : found.items.at(1)));
      });
    }
  };
  send(node, {commands::arguments{snapshot, "cut"}}, read);
}

/// The same for the cut of a listing, which covers only some partitions.
void transaction_clients::list_cut() {
  key_query query;
  query.what = key_query::kind::cut;
  query.bucket = sharded_bucket;
  query.partition = random_.one_in(2) ? partition_id{0} : partition_of(groups_.back());
  query.keys_max = random_.one_in(2) ? UINT32_MAX : static_cast<uint32_t>(random_.below(50));
  auto node = any_running_node(w_, random_);
  auto read = [this, node, first = size_t{query.partition}, group = groups_.back(),
               number = invoke(node, "cut for a listing")](const key_page& ids) {
    if (ids.status != errc::ok)
      return;
    history_.requests[number].answered = w_.now();
    for (auto letter : string_letters)
      if (size_t at = partition_of(group + letter); at >= first && at - first < ids.keys.size())
        list_snapshot(node, number, group + letter, ids.keys[at - first]);
  };
  w_.list(node, query, read);
}

void transaction_clients::list_snapshot(size_t node, size_t number, const std::string& name, const std::string& id) {
  if (id.empty())
    return history_.requests[number].views.push_back(key_view::of_presence(name, false));
  key_query query;
  query.bucket = sharded_bucket;
  query.partition = partition_of(name);
  query.after = just_before(name);
  query.until = name;
  query.snapshot = id;
  w_.list(node, query, [this, number, name](const key_page& told) {
    if (told.status == errc::ok && told.end)
      history_.requests[number].views.push_back(key_view::of_presence(name, !told.keys.empty()));
  });
}

// -- One request ------------------------------------------------------------------------------------------------------

size_t transaction_clients::invoke(size_t node, const std::string& text) {
  auto& x = history_.requests.emplace_back();
  x.invoked = w_.now();
  x.text = fmt::format("{} through {} at {}", text, w_.cluster().nodes[node].name, show(w_.now()));
  return history_.requests.size() - 1;
}

void transaction_clients::send(size_t node, std::vector<commands::arguments> all, const done_fn& done,
                               std::vector<protocol::strong::watched_key> watched) {
  std::string text = watched.empty() ? "" : "WATCH " + watched.front().key + ";";
  for (const auto& command : all)
    text += fmt::format("{:.40};", fmt::format("{}", fmt::join(command, " ")));
  auto is_transaction = all.size() > 1 || !watched.empty();
  auto is_script = is_transaction && watched.empty() && random_.below(4) < scripts_in_4_ &&
                   none_of(all, [](const auto& x) { return x[0] == protocol::strong::internal::name::watch; });
  auto number = invoke(node, is_script ? "script: " + text : text);
  history_.requests[number].appends = appended_keys(all);
  protocol::strong::request sent{std::move(all), is_transaction, std::move(watched)};
  auto what = is_script ? protocol::strong::request{{as_script(sent.commands, random_.one_in(3))}, false, {}} : sent;
  run_request(w_, node, sharded_bucket, sent.commands[0][1], what, [this, number, sent, done](const outcome& told) {
    note_reply(number, sent, told);
    if (done)
      done(number, told);
  });
}

void transaction_clients::note_reply(size_t number, const protocol::strong::request& sent, const outcome& told) {
  auto& x = history_.requests[number];
  w_.trace(fmt::format("request {} ({}) ends: {}", number, x.text, told ? flat_text(*told) : told.error().text));
  x.refused = told ? !sent.watched.empty() && told->items.empty() : told.error().text.contains("nothing was done");
  if (!told || x.refused)
    return;
  x.answered = w_.now();
  for (size_t i = 0; i < sent.commands.size(); ++i) {
    const auto& one = sent.transaction ? told->items.at(i) : *told;
    if (one.what == commands::reply::kind::error)
      return require_success("transactions are atomic", number, fail(one.text));
    for (auto& view : views_in(sent.commands[i], one))
      x.views.push_back(std::move(view));
  }
}

void transaction_clients::require_success(const char* rule, size_t number, const outcome& told) {
  if (!told)
    w_.report({rule, fmt::format("{}: {}", history_.requests[number].text, told.error().text), w_.now()});
}

// -- After the faults -------------------------------------------------------------------------------------------------

bool transaction_clients::contend() {
  if (groups_.empty())
    return true;
  begin_group();
  contenders_ = 12;
  for (size_t i = 0; i < contenders_; ++i)
    w_.after(std::chrono::microseconds{random_.below(10'000)}, [this] {
      auto all = random_.one_in(4) ? draw().wide_read() : draw().wide_write();
      send(any_member(), std::move(all), [this](size_t number, const outcome& told) {
        require_success(progress_rule, number, told);
        --contenders_;
      });
    });
  for (auto letter : {'a', 'b'}) {
    keep_busy([this, letter] { return std::vector<commands::arguments>{draw().append(letter)}; });
    keep_busy([this, letter] { return std::vector{draw().read(letter), draw().read('c')}; });
  }
  if (w_.run_until([this] { return contenders_ == 0; }, std::chrono::seconds{10}) && contenders_ > 0)
    w_.report({progress_rule, fmt::format("{} requests on {} still wait", contenders_, groups_.back()), w_.now()});
  return w_.await_answers();
}

void transaction_clients::keep_busy(const std::function<std::vector<commands::arguments>()>& next) {
  if (contenders_ == 0)
    return;
  auto node = any_member();
  send(node, next(), [this, next](size_t number, const outcome& told) {
    require_success(progress_rule, number, told);
    w_.after(std::chrono::milliseconds{1}, [this, next] { keep_busy(next); });
  });
}

bool transaction_clients::read_everything() {
  for (const auto& group : groups_) {
    std::vector<commands::arguments> all;
    for (auto letter : checked_letters)
      all.push_back(transaction_commands{random_, group, 0}.read(letter));
    send(any_member(), std::move(all), [this](size_t number, const outcome& told) {
      require_success("serves again after faults", number, told);
      for (const auto& view : history_.requests[number].views)
        history_.final_values[view.key] = view.writers;
    });
  }
  if (w_.await_answers() && history_.final_values.size() < groups_.size() * checked_letters.size())
    w_.report({"serves again after faults", "some final values of the sharded bucket were not read", w_.now()});
  return w_.violations().empty();
}

void transaction_clients::check(const fault_log& faults, std::vector<violation>& out) const {
  if (groups_.empty())
    return;
  auto from = may_forget_from(w_, faults, sharded_bucket);
  if (auto found = from ? history_.check_with_losses_from(*from) : history_.check())
    out.push_back(std::move(*found));
}

} // namespace crema::simulation
