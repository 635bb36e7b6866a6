#include "apps/simulation/strong_calls.hpp"

namespace crema::simulation {

namespace {

result<std::vector<commands::reply>> replies_in(const client_reply& told) {
  if (told.status != errc::ok)
    return fail(told.status, told.error);
  auto decoded = told.values.empty() ? std::nullopt : protocol::strong::decode_reply(told.values.front().value);
  if (!decoded || decoded->what != commands::reply::kind::array)
    return fail(decoded ? decoded->text : "the reply does not decode");
  return std::move(decoded->items);
}

} // namespace

std::vector<bucket_id> strong_buckets(const world& w) {
  std::vector<bucket_id> ids;
  for (const auto& b : w.rings().front().ring->buckets)
    if (b.has_primaries())
      ids.push_back(b.id);
  return ids;
}

size_t any_running_node(const world& w, random_stream& random) {
  auto running = w.nodes_where([&w](size_t n) { return w.running(n); });
  return running.empty() ? 0 : running[random.below(running.size())];
}

void run_transaction(world& w, size_t node, bucket_id bucket, const std::string& key,
                     std::vector<commands::arguments> all,
                     const std::function<void(const result<std::vector<commands::reply>>&)>& done) {
  protocol::strong::request what{std::move(all), true, {}};
  client_request r;
  r.what = client_request::kind::run;
  r.bucket = bucket;
  r.key = key;
  r.value = protocol::strong::encode(what);
  r.only_looks = protocol::strong::only_looks(what);
  auto end = [&w, done](const result<std::vector<commands::reply>>& told) {
    w.after({}, [done, told] { done(told); });
  };
  auto answered = [end](const client_reply& told) { end(replies_in(told)); };
  if (!w.submit(node, std::move(r), answered, [end] { end(fail("the connection was lost")); }))
    end(fail("the node does not run"));
}

} // namespace crema::simulation
