// What the HTTP server asks of the node: the answers come back to its loop, as long as there is one.
#pragma once

#include "gateway/http/exchange.hpp"
#include "messages/client.hpp"

#include <boost/asio/io_context.hpp>

#include <functional>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

namespace crema::gateway::http {

/// For that loop only. Whoever waits for an answer is forgotten with it: an actor that holds on to a callback holds on
/// to no connection.
class node_calls {
public:
  /// @pre it is destroyed before the loop, which has stopped then.
  node_calls(client_backend& backend, boost::asio::io_context& loop);
  ~node_calls();
  node_calls(const node_calls&) = delete;
  node_calls& operator=(const node_calls&) = delete;

  using on_reply = std::function<void(size_t place, client_reply&& reply)>;
  /// `then` is called for each request, with its place in `requests`. A request that takes long ends if `client`
  /// hangs up.
  void submit(exchange_ptr client, std::vector<client_request> requests, on_reply then);
  /// `then` gets the page as resp::reply_of() makes it.
  void list(key_query query, on_reply then);
  /// `then` gets the result as resp::reply_of() makes it.
  void read_changes(protocol::feed_query query, on_reply then);
  void inspect_keys(inspection what, std::function<void(result<inspection_result>)> then);
  void after(std::chrono::milliseconds pause, std::function<void()> then);
  /// `then` gets the JSON text as the only value.
  void status(on_reply then);
  /// The same, with what KV.TOPOLOGY SHOW tells.
  void topology(on_reply then);
  /// What is returned may be called once from any thread, and `then` gets the text as the only value.
  std::function<void(std::string)> text_for(on_reply then);

private:
  class sink;
  struct waiting {
    on_reply then;
    size_t replies; ///< To come.
    exchange_ptr client{};
  };
  std::shared_ptr<sink> wait_for(size_t replies, on_reply then);
  void answered(uint64_t question, client_reply&& reply);

  client_backend& backend_;
  boost::asio::io_context& loop_;
  struct door;
  std::shared_ptr<door> door_;
  std::unordered_map<uint64_t, waiting> waiting_; // By question.
  uint64_t last_ = 0;
};

} // namespace crema::gateway::http
