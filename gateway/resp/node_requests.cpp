#include "gateway/resp/node_requests.hpp"

#include "config/json_text.hpp"
#include "gateway/admin/shared.hpp"
#include "gateway/context/change_poll.hpp"
#include "gateway/context/event_log.hpp"
#include "gateway/context/key_scan.hpp"
#include "gateway/context/node_status.hpp"
#include "protocol/modes/strong/request.hpp"
#include "protocol/topology/topology_growth.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <future>
#include <utility>

namespace crema::gateway::resp {

namespace {

client_reply reply_with_text(std::string text) {
  client_reply reply;
  reply.values.push_back({std::move(text), 0, 0});
  return reply;
}

client_reply reply_with_count(uint64_t count) {
  client_reply reply;
  reply.count = count;
  return reply;
}

client_reply failed_reply(errc why, std::string text) {
  client_reply reply;
  reply.status = why;
  reply.error = std::move(text);
  return reply;
}

/// A refused topology order is answered with an object whose first field is "error". Other answers may be large.
client_reply topology_reply(std::string text) {
  auto tree = text.starts_with(R"({"error":)") ? parse_json(text) : nlohmann::json{};
  if (tree.is_object() && tree["error"].is_string())
    return failed_reply(tree.contains("outdated") ? errc::stale_epoch : errc::bad_request,
                        tree["error"].get<std::string>());
  return reply_with_text(std::move(text));
}

/// The first entry for a bucket counts. @param omits_empty as Redis does, which lists only the dbs that have keys.
std::vector<bucket_keys> as_listed(std::vector<bucket_keys> exact, const std::vector<bucket_keys>& estimated,
                                   const cluster_view& view, uint32_t partitions, bool omits_empty) {
  auto all = std::move(exact);
  for (auto one : estimated) { // The estimates assume that every partition holds as much as those that were counted.
    if (const auto* bucket = view.find_bucket(one.bucket); bucket != nullptr) {
      auto share = bucket->in_one_partition ? partitions : partitions / bucket->partition_count(partitions);
      one.keys /= share;
      one.expiring /= share;
    }
    if (std::none_of(all.begin(), all.end(), [&one](const auto& x) { return x.bucket == one.bucket; }))
      all.push_back(one);
  }
  if (omits_empty)
    all.erase(std::remove_if(all.begin(), all.end(), [](const auto& one) { return one.keys == 0; }), all.end());
  return all;
}

/// Ends a long read with an exception when its client has hung up.
class client_watch final : public work_meter {
public:
  struct gone {};
  explicit client_watch(const long_read& read) : read_(read) {}

private:
  void on_step(uint64_t /*units*/) override {
    constexpr uint64_t units_between_checks = 10'000'000;
    if (*is_gone_)
      throw gone{};
    if (spent() < next_check_ || !read_.check_client)
      return;
    next_check_ = spent() + units_between_checks;
    read_.check_client([flag = is_gone_] { *flag = true; });
  }

  const long_read& read_;
  std::shared_ptr<std::atomic<bool>> is_gone_ = std::make_shared<std::atomic<bool>>(false);
  uint64_t next_check_ = 0;
};

client_reply run_long_read(const long_read& read) try {
  client_watch meter{read};
  return reply_with_text(protocol::strong::encode(read.run(meter)));
} catch (const client_watch::gone&) {
  return failed_reply(errc::timeout, "the command was stopped, because its client has closed the connection");
}

struct node_visitor {
  environment& env;
  client_backend& backend;
  std::function<void(client_reply)> answer;

  std::function<void(std::string)> with_text() const {
    return [answer = answer](std::string text) { answer(reply_with_text(std::move(text))); };
  }

  void answer_busy() const { answer(failed_reply(errc::busy, "too many passwords are being checked: try again")); }

  void operator()(status_request) const {
    backend.status([complete = status_completer(env), then = with_text()](std::string status) {
      then(complete(std::move(status)));
    });
  }
  void operator()(sync_point_request x) const { backend.sync_point(x.id, with_text()); }
  void operator()(const repair_order& x) const { backend.repair(x, with_text()); }
  void operator()(delay_request) const { assert(!"the worker has the timer"); }
  void operator()(const stepped_work& /*x*/) const { assert(!"the worker runs the steps"); }
  void operator()(const blocking_request& /*x*/) const { assert(!"the worker has the poller"); }

  void operator()(topology_order& x) const {
    backend.topology(std::move(x), [answer = answer](std::string text) { answer(topology_reply(std::move(text))); });
  }

  void operator()(key_query& x) const {
    if (const auto* sampled = x.what == key_query::kind::sample ? env.view().find_bucket(x.bucket) : nullptr;
        sampled != nullptr && !sampled->in_one_partition) // Later draws weight the partitions by their counts.
      env.census->refresh(*sampled, env.opts().partitions, {env.steady_us(), env.cluster_ms()},
                          [this](const key_query& query, auto then) { backend.list_keys(query, std::move(then)); });
    backend.list_keys(std::move(x), [answer = answer](key_page page) { answer(reply_of(std::move(page))); });
  }

  void operator()(protocol::feed_query& x) const {
    backend.read_changes(std::move(x), [answer = answer](auto found) { answer(reply_of(std::move(found))); });
  }

  void operator()(inspection& x) const {
    backend.inspect_keys(std::move(x), [answer = answer](result<inspection_result> found) {
      answer(found ? reply_with_text(std::move(found->json)) : failed_reply(found.error().why, found.error().text));
    });
  }

  void operator()(script_news& x) const {
    backend.share_script(std::move(x), [answer = answer] { answer({}); });
  }

  void operator()(const peer_request& x) const {
    auto ask = [x, &peers = env.peers, answer = answer] {
      peers.ask(x, [answer](client_findings found) {
        auto reply = reply_with_text(std::move(found.lines));
        reply.count = found.count;
        answer(std::move(reply));
      });
    };
    x.query&& x.query->changes_pause() ? change_pause(env, *x.query, ask) : ask();
  }

  void operator()(key_count_request x) const {
    backend.count_keys(x.bucket, [answer = answer](std::optional<uint64_t> count, const std::string& why) {
      constexpr std::string_view code = "NOQUORUM ";
      if (count)
        answer(reply_with_count(*count));
      else if (why.starts_with(code))
        answer(failed_reply(errc::no_quorum, why.substr(code.size())));
      else
        answer(failed_reply(errc::storage_failure, why.empty() ? "the keys cannot be counted" : why));
    });
  }

  void ask_primaries(const std::vector<protocol::bucket>& buckets, bucket_keys_answer then,
                     bool stays_nearby = false) const {
    env.census->ask(
        buckets, env.opts().partitions, {env.steady_us(), env.cluster_ms()},
        [this](const key_query& query, auto on_page) { backend.list_keys(query, std::move(on_page)); }, std::move(then),
        stays_nearby);
  }

  void measure_used_memory(const keyspace_request& x) const {
    std::vector<protocol::bucket> buckets;
    for (auto id : x.measured)
      if (const auto* bucket = env.view().find_bucket(id))
        buckets.push_back(*bucket);
    ask_primaries(buckets,
                  [x, tell = with_text()](const auto& exact) { tell(with_used_memory(x.info, x.measured, exact)); });
  }

  /// Buckets without exact counts are estimated. During an upgrade, other nodes estimate the buckets that this one
  /// lacks.
  void operator()(keyspace_request& x) const {
    if (!x.adds_keyspace)
      return measure_used_memory(x);
    auto is_served = !env.setting(protocol::setting::served).empty();
    auto stays_nearby = x.stays_nearby;
    auto view = std::make_shared<const cluster_view>(env.view());
    auto complete = [facts = env.opts().facts, view, tell = with_text(), asked = std::move(x),
                     partitions = env.opts().partitions,
                     is_served](const std::vector<bucket_keys>& exact, const std::vector<bucket_keys>& of_peers) {
      auto finish = [=](std::vector<bucket_keys> estimated) {
        estimated.insert(estimated.end(), of_peers.begin(), of_peers.end());
        tell(with_keyspace(with_used_memory(asked.info, asked.measured, exact), *view,
                           as_listed(exact, estimated, *view, partitions, is_served)));
      };
      if (exact.size() == view->buckets.size() || !facts->count_keys(finish))
        finish({});
    };
    auto is_elsewhere = [this](const auto& bucket) {
      return std::count(bucket.second.begin(), bucket.second.end(), env.opts().self) == 0;
    };
    if (!env.facts().all_speak(first_with_counts) &&
        std::any_of(view->whole_owners.begin(), view->whole_owners.end(), is_elsewhere))
      return env.peers.ask({client_query{client_query::action::count_keys}},
                           [complete](const client_findings& found) { complete({}, decode_counts(found.lines)); });
    ask_primaries(
        view->buckets, [complete](const std::vector<bucket_keys>& exact) { complete(exact, {}); }, stays_nearby);
  }

  void operator()(long_read& x) const {
    if (!env.long_reads.later([answer = answer, read = std::move(x)] { answer(run_long_read(read)); }))
      answer(failed_reply(errc::busy, "too many long commands are waiting: try again"));
  }

  void operator()(password_check& x) const {
    auto look = [answer = answer, check = std::move(x), &passwords = env.passwords] {
      answer(reply_with_count(passwords.is_right(*check.who, check.digest) ? 1 : 0));
    };
    if (!env.passwords.later(std::move(look)))
      answer_busy();
  }

  void operator()(user_update& x) const {
    auto store = [answer = answer, prepare = std::move(x.prepare), &node = backend] {
      auto wanted = prepare();
      if (!wanted.refused.empty())
        return answer(failed_reply(errc::bad_request, std::move(wanted.refused)));
      if (wanted.changes.empty())
        return answer({});
      node.topology({topology_order::kind::users, {}, {}, std::move(wanted.changes)},
                    [answer](std::string text) { answer(topology_reply(std::move(text))); });
    };
    if (!(x.is_long ? env.acl_loads : env.ring_edits).later(std::move(store)))
      answer_busy();
  }

  void operator()(roll_call x) const {
    backend.topology({x.what, {}, {}}, [answer = answer, news = env.news](const std::string& text) {
      if (auto reply = topology_reply(text); reply.status != errc::ok)
        return answer(std::move(reply));
      auto tree = parse_json(text);
      news->when(tree.is_object() ? tree.value("epoch", uint64_t{0}) : 0, [answer] { answer({}); });
    });
  }
};

} // namespace

std::string info_for_script(environment& env, const argument_views& args) {
  constexpr std::chrono::milliseconds patience{100}; // The script holds up its partition meanwhile.
  auto info = info_without_keyspace(env, {}, args);
  auto counted = std::make_shared<std::promise<std::vector<bucket_keys>>>();
  auto counts = counted->get_future();
  if (!asks_for_section(args, "keyspace") ||
      !env.facts().count_keys([counted](const std::vector<bucket_keys>& x) { counted->set_value(x); }) ||
      counts.wait_for(patience) != std::future_status::ready)
    return info;
  const auto& view = env.view();
  auto is_served = !env.setting(protocol::setting::served).empty();
  return with_keyspace(std::move(info), view, as_listed({}, counts.get(), view, env.opts().partitions, is_served));
}

void ask_node(environment& env, client_backend& backend, node_request request,
              std::function<void(client_reply)> answer) {
  std::visit(node_visitor{env, backend, std::move(answer)}, request);
}

} // namespace crema::gateway::resp
