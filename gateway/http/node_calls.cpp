#include "gateway/http/node_calls.hpp"

#include "gateway/context/change_poll.hpp"
#include "gateway/context/key_scan.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include <mutex>
#include <utility>

namespace crema::gateway::http {

/// Open as long as there is a loop.
struct node_calls::door {
  std::mutex mutex;
  node_calls* owner;
};

/// Where the answers to one question arrive, from any thread.
class node_calls::sink final : public reply_sink {
public:
  sink(std::shared_ptr<door> way, uint64_t question) : door_(std::move(way)), question_(question) {}

  void deliver(std::vector<client_reply> replies) override {
    std::lock_guard lock(door_->mutex);
    if (door_->owner == nullptr)
      return;
    boost::asio::post(door_->owner->loop_,
                      [owner = door_->owner, question = question_, all = std::move(replies)]() mutable {
                        for (auto& reply : all)
                          owner->answered(question, std::move(reply));
                      });
  }

  void check_client(uint64_t /*request*/, const std::function<void()>& on_gone) override {
    std::lock_guard lock(door_->mutex);
    if (door_->owner != nullptr)
      boost::asio::post(door_->owner->loop_, [owner = door_->owner, question = question_, on_gone] {
        auto found = owner->waiting_.find(question);
        if (found != owner->waiting_.end() && found->second.client && found->second.client->has_hung_up())
          on_gone();
      });
  }

private:
  std::shared_ptr<door> door_;
  uint64_t question_;
};

node_calls::node_calls(client_backend& backend, boost::asio::io_context& loop)
    : backend_(backend), loop_(loop), door_(new door{{}, this}) {}

node_calls::~node_calls() {
  std::lock_guard lock(door_->mutex);
  door_->owner = nullptr;
}

std::shared_ptr<node_calls::sink> node_calls::wait_for(size_t replies, on_reply then) {
  waiting_.emplace(++last_, waiting{std::move(then), replies});
  return std::make_shared<sink>(door_, last_);
}

void node_calls::answered(uint64_t question, client_reply&& reply) try {
  auto found = waiting_.find(question);
  if (found == waiting_.end())
    return;
  if (--found->second.replies > 0)
    return found->second.then(reply.id, std::move(reply));
  auto then = std::move(found->second.then); // It may ask for more.
  waiting_.erase(found);
  then(reply.id, std::move(reply));
} catch (...) {
  waiting_.erase(question); // Else it would keep its connection open.
  throw;
}

void node_calls::submit(exchange_ptr client, std::vector<client_request> requests, on_reply then) {
  for (size_t i = 0; i < requests.size(); ++i)
    requests[i].id = i;
  auto to = wait_for(requests.size(), std::move(then));
  waiting_.at(last_).client = std::move(client);
  backend_.submit({std::move(to), std::move(requests)});
}

void node_calls::list(key_query query, on_reply then) {
  backend_.list_keys(std::move(query), [to = wait_for(1, std::move(then))](key_page page) {
    to->deliver({resp::reply_of(std::move(page))});
  });
}

void node_calls::read_changes(protocol::feed_query query, on_reply then) {
  backend_.read_changes(std::move(query), [to = wait_for(1, std::move(then))](protocol::feed_result found) {
    to->deliver({resp::reply_of(std::move(found))});
  });
}

void node_calls::inspect_keys(inspection what, std::function<void(result<inspection_result>)> then) {
  auto found = std::make_shared<result<inspection_result>>();
  auto to = wait_for(1, [found, then = std::move(then)](size_t, client_reply&&) { then(std::move(*found)); });
  backend_.inspect_keys(std::move(what), [found, to](result<inspection_result> told) {
    *found = std::move(told);
    to->deliver({client_reply{}});
  });
}

void node_calls::after(std::chrono::milliseconds pause, std::function<void()> then) {
  auto timer = std::make_shared<boost::asio::steady_timer>(loop_, pause);
  auto to = wait_for(1, [then = std::move(then)](size_t, client_reply&&) { then(); });
  timer->async_wait([timer, to](const auto& /*cancelled*/) { to->deliver({client_reply{}}); });
}

std::function<void(std::string)> node_calls::text_for(on_reply then) {
  return [to = wait_for(1, std::move(then))](std::string text) {
    client_reply reply;
    reply.values.push_back({std::move(text), 0, 0});
    to->deliver({std::move(reply)});
  };
}

void node_calls::status(on_reply then) { backend_.status(text_for(std::move(then))); }

void node_calls::topology(on_reply then) { backend_.topology({}, text_for(std::move(then))); }

} // namespace crema::gateway::http
