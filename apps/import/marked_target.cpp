#include "apps/import/marked_target.hpp"

#include "apps/ctl/ctl_client.hpp"
#include "apps/import/source_server.hpp"
#include "apps/transfer/interrupt.hpp"
#include "apps/transfer/wall_clock.hpp"
#include "base/error_words.hpp"
#include "commands/table.hpp"
#include "config/json_reader.hpp"
#include "config/loose_json.hpp"
#include "protocol/message_version.hpp"

#include <thread>

namespace crema::cli::importer {

namespace {

constexpr std::chrono::milliseconds retry_pause{50};

const resp_reply* first_error_in(const std::vector<resp_reply>& replies) {
  return first_where(replies, [](const auto& x) { return x.is_error(); });
}

uint64_t added_bytes_of(const std::vector<command_words>& writes) {
  uint64_t bytes = 0;
  for (const auto& words : writes)
    if (const auto* row = commands::data_commands().find_for(words);
        row != nullptr && row->has(commands::flag::denyoom))
      bytes += most_added_by(words);
  return bytes;
}

} // namespace

result<void> marked_target::open() {
  node_search search{options_.nodes, std::chrono::seconds{10}};
  auto node = search.next({"KV.READY"});
  auto why = search.why();
  auto status = node ? cli::ask(*node, {"KV.STATUS"}, why) : std::nullopt;
  if (!status)
    return fail(why);
  for (const auto& x : config::list_in(status->tree, "members"))
    if (auto version = config::number_in(x, "message_version"); version != 0 && version < first_with_transactions)
      crosses_partitions_ = false;
  auto addresses = nodes_to_ask(options_.nodes);
  for (const auto& x : members_to_ask(status->tree))
    if (!contains(addresses, x.where))
      addresses.push_back(x.where);
  collections_.emplace(nodes_.emplace(addresses, std::chrono::seconds{options_.patience_s}, options_.rate));
  if (!nodes_->open())
    return fail(nodes_->why());
  CREMA_CHECK(room_.emplace(*nodes_, room_check::existing_keys::replaced).open());
  auto time = node->call({"TIME"}); // A user who may not ask for it has to rely on the local clock.
  if (time && time->elements.size() == 2)
    clock_offset_ms_ = protocol::to_integer(time->elements[0].text).value_or(0) * 1000 +
                       protocol::to_integer(time->elements[1].text).value_or(0) / 1000 -
                       static_cast<int64_t>(ms_since_1970());
  return {};
}

const bucket_facts* marked_target::bucket_with_db(uint64_t db) const {
  return first_where(buckets(), [db](const auto& x) { return x.db == db; });
}

/// A live import can get several snapshots, so each forecast begins with the present sizes.
result<void> marked_target::check_room_for(const std::map<std::string, const data_volume*>& keys, bool flushes) {
  using existing = room_check::existing_keys;
  CREMA_CHECK(room_.emplace(*nodes_, flushes ? existing::removed : existing::replaced).open());
  for (const auto& [bucket, volume] : keys)
    room_->expect(bucket, *volume);
  return room_->verdict();
}

uint64_t marked_target::now_ms() const { return ms_since_1970() + static_cast<uint64_t>(clock_offset_ms_); }

unexpected marked_target::lost() const {
  return fail(errc::shutting_down, interrupted() ? "interrupted" : "the cluster does not serve: " + nodes_->why());
}

result<pipeline*> marked_target::nodes_in(const bucket_facts& bucket) {
  if (!nodes_->select(bucket.name))
    return lost();
  return &*nodes_;
}

result<std::vector<resp_reply>> marked_target::ask(const bucket_facts* bucket,
                                                   const std::vector<command_words>& commands) {
  if (bucket != nullptr)
    CREMA_CHECK(nodes_in(*bucket));
  if (commands.empty())
    return std::vector<resp_reply>{};
  for (auto deadline = std::chrono::steady_clock::now() + nodes_->patience();;
       std::this_thread::sleep_for(retry_pause)) {
    auto replies = nodes_->ask_all(commands, true);
    if (!replies)
      return lost();
    const auto* error = first_error_in(*replies);
    if (error == nullptr)
      return std::move(*replies);
    if (!error->text.contains(phrase::not_primary) || std::chrono::steady_clock::now() > deadline)
      return fail(without_code(error->text));
  }
}

result<std::string> marked_target::read_marker(const bucket_facts& bucket) {
  CREMA_TRY(auto replies, ask(&bucket, {command_words{"GET", marker_key}}));
  return markers_[bucket.db] = replies[0].text;
}

result<void> marked_target::list_keys(const bucket_facts& bucket,
                                      const std::function<result<bool>(command_words& keys)>& take,
                                      const std::string& type) {
  auto owners = bucket.listing_owners;
  for (std::string cursor = "0"; !interrupted();) {
    command_words scan{"SCAN", cursor, "COUNT", "2000"};
    if (!type.empty())
      scan.insert(scan.end(), {"TYPE", type});
    if (owners != 0)
      scan.insert(scan.end(), {"PR", std::to_string(owners)});
    auto answered = ask(&bucket, {scan});
    if (!answered && answered.error().text == "syntax error" && std::exchange(owners, 0) != 0)
      continue;
    CREMA_TRY(auto replies, std::move(answered));
    auto& page = replies[0].elements;
    if (page.size() != 2)
      return fail("the reply to SCAN cannot be read");
    command_words keys;
    for (auto& key : page[1].elements)
      if (key.text != marker_key)
        keys.push_back(std::move(key.text));
    cursor = page[0].text;
    CREMA_TRY(auto goes_on, keys.empty() ? true : take(keys));
    if (!goes_on || cursor == "0")
      return {};
  }
  return lost();
}

result<std::vector<resp_reply>> marked_target::expiry_of(const bucket_facts& bucket, const command_words& keys) {
  std::vector<command_words> questions;
  questions.reserve(keys.size());
  for (const auto& key : keys)
    questions.push_back({"PEXPIRETIME", key});
  return ask(&bucket, questions);
}

result<std::map<std::string, std::string>> marked_target::libraries() {
  CREMA_TRY(auto replies, ask(nullptr, {{"FUNCTION", "LIST", "WITHCODE"}}));
  std::map<std::string, std::string> all;
  for (const auto& library : replies[0].elements) // library_name NAME ... library_code CODE
    if (library.elements.size() > 2)
      all[library.elements[1].text] = library.elements.back().text;
  return all;
}

void marked_target::note_failure(const command_words& command, const resp_reply& reply) {
  if (reply.is_error())
    failures_.push_back("command " + config::quoted(to_upper(command[0]) + " " + command[key_position(command[0])]) +
                        " has failed: " + without_code(reply.text));
}

result<void> marked_target::write_collection(const bucket_facts& bucket, key_part&& part) {
  auto report = [this, key = part.key](const result<void>& outcome) {
    if (!outcome)
      failures_.push_back("key " + config::quoted(key) + " was refused: " + outcome.error().text);
  };
  CREMA_CHECK(check_room(bucket, footprint_of(part.incoming()).most));
  if (!collections_->write(bucket.name, part.key, std::move(part.content), report))
    return failures_.empty() ? lost() : fail(lost().error().why, failures_.back());
  return {};
}

result<void> marked_target::write_one_by_one(const bucket_facts& bucket, std::vector<command_words> commands,
                                             command_words marking) {
  CREMA_CHECK(nodes_in(bucket));
  for (auto& command : commands) {
    pipeline::request request;
    request.answered = [this, head = command_words{command[0], command[1]}](const auto& replies) {
      note_failure(head, replies[0]);
    };
    request.commands.push_back(std::move(command));
    if (!nodes_->send(std::move(request)))
      return lost();
  }
  CREMA_CHECK(ask(&bucket, {std::move(marking)}));
  return {};
}

/// An import stops before it causes an eviction. The next write to an evicted key would leave a part of a collection,
/// or a wrong counter.
result<void> marked_target::check_room(const bucket_facts& bucket, uint64_t bytes) {
  CREMA_CHECK(nodes_in(bucket));
  auto checked = room_->require(bucket.name, bytes);
  return checked || checked.error().why != errc::shutting_down ? checked : lost();
}

result<void> marked_target::begin(const bucket_facts& bucket, std::vector<command_words> commands, std::string marker) {
  auto marking = marker.empty() ? command_words{"DEL", marker_key} : command_words{"SET", marker_key, marker};
  if (auto added = room_->evicts(bucket.name) ? added_bytes_of(commands) : 0; added > 0)
    CREMA_CHECK(check_room(bucket, added + most_added_by(marking)));
  if (!has_transactions(bucket))
    return write_one_by_one(bucket, std::move(commands), std::move(marking));
  if (!nodes_->pace(commands.size()))
    return lost();
  commands.insert(commands.begin(), command_words{"MULTI"});
  commands.push_back(std::move(marking));
  commands.push_back({"EXEC"});
  open_ = transaction{&bucket, std::move(commands), std::move(marker)};
  auto sent = attempt();
  if (!sent)
    open_.reset();
  return sent;
}

/// Nothing can come between WATCH and EXEC, because the pipeline drops the transaction if it has to reconnect.
result<void> marked_target::attempt() {
  auto& x = *open_;
  x.replies.clear();
  CREMA_TRY(auto replies, ask(x.bucket, {{"UNWATCH"}, {"WATCH", marker_key}, {"GET", marker_key}}));
  const auto& found = replies.back().text;
  x.has_run = found == x.marker;
  if (x.has_run || found != markers_[x.bucket->db]) {
    CREMA_CHECK(ask(x.bucket, {{"UNWATCH"}}));
    if (x.has_run)
      return {};
    return fail(errc::stale_epoch, std::string{"the key "} + marker_key + " of bucket " + x.bucket->name +
                                       " has changed: another import has taken over, or the bucket was flushed");
  }
  if (!nodes_->send({x.commands, [&x](auto& answer) { x.replies = std::move(answer); }, false}))
    return lost();
  nodes_->flush();
  return {};
}

result<void> marked_target::await_transaction() {
  auto& x = *open_;
  for (auto deadline = std::chrono::steady_clock::now() + nodes_->patience(); !x.has_run;) {
    if (!nodes_->finish())
      return lost();
    if (!x.replies.empty() && x.replies.back().what == resp_reply::kind::array) {
      const auto& outcomes = x.replies.back().elements;
      for (size_t i = 0; i < outcomes.size() && i + 2 < x.commands.size(); ++i)
        note_failure(x.commands[i + 1], outcomes[i]);
      break;
    }
    const auto* error = first_error_in(x.replies);
    if (error != nullptr && error->text.starts_with("TOOBIG"))
      return fail(errc::too_big, error->text);
    auto is_late = std::chrono::steady_clock::now() > deadline;
    if (error != nullptr && (error != &x.replies.back() || is_late))
      return fail("the cluster refuses the writes: " + without_code(error->text));
    if (is_late)
      return lost();
    std::this_thread::sleep_for(retry_pause);
    CREMA_CHECK(attempt());
  }
  markers_[x.bucket->db] = x.marker;
  return {};
}

result<std::vector<std::string>> marked_target::end() {
  auto outcome = open_ ? await_transaction() : result<void>{};
  open_.reset();
  CREMA_CHECK(std::move(outcome));
  return std::exchange(failures_, {});
}

} // namespace crema::cli::importer
