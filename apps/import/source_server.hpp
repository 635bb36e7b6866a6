// A running Redis or Valkey that is imported: how to reach it, and the masters that hold its keys.
#pragma once

#include "apps/client/redis_url.hpp"
#include "apps/client/resp_client.hpp"
#include "apps/transfer/info_field.hpp"
#include "commands/rdb/source.hpp"
#include "config/tls/credentials.hpp"

#include <functional>

namespace crema::cli::importer {

struct master {
  address where;
  std::string slots; ///< As CLUSTER NODES lists them: "0-100 200". Empty if the source is no cluster.
};

/// Tells for each slot whether the text names it. An empty text names all.
std::vector<bool> slots_in(const std::string& slots);
/// True if the server lacks the command, or the user may not run it.
bool is_forbidden(const resp_reply& reply);
/// The masters that a node of a Redis Cluster knows, ordered by their slots. Fails with errc::busy while slots move.
result<std::vector<master>> masters_known_to(resp_client& node);

class source_server {
public:
  static result<source_server> find(const redis_url& url, const tls::files& files);

  /// Connects and logs in. Any thread may call it.
  result<std::unique_ptr<resp_client>> connect(const address& where) const;
  const std::vector<master>& masters() const { return masters_; }
  /// The URL without the login.
  std::string name() const { return "redis://" + to_string(url_.where); }
  /// Such a server tells and replicates expiry times relative to its clock, which makes them inexact.
  bool is_before_redis_7() const { return is_before_redis_7_; }
  /// True if PEXPIRETIME exists and is allowed.
  bool has_absolute_expiry() const { return has_absolute_expiry_; }
  uint64_t expiry_tolerance_ms() const { return has_absolute_expiry_ ? 0 : 5000; }

private:
  redis_url url_;
  std::shared_ptr<SSL_CTX> tls_;
  std::vector<master> masters_;
  bool is_before_redis_7_ = false, has_absolute_expiry_ = false;
};

/// The bytes that a server sends, for replies that are too large to hold in memory. Fails after a minute of silence.
class socket_source final : public commands::rdb::source {
public:
  /// @param before_wait is called whenever all bytes are consumed, and about 20 times a second while none arrive.
  socket_source(resp_client& client, std::function<result<void>()> before_wait)
      : client_(client), before_wait_(std::move(before_wait)) {}

  result<std::string_view> peek() override;
  void consume(size_t size) override {
    rest_.remove_prefix(size);
    consumed_ += size;
  }
  uint64_t consumed() const { return consumed_; }
  /// Passes all bytes that are not consumed yet to `copy` as well, as soon as they arrive.
  result<void> tee(std::function<result<void>(std::string_view)> copy);

private:
  resp_client& client_;
  std::function<result<void>()> before_wait_;
  std::function<result<void>(std::string_view)> copy_;
  std::string_view rest_;
  uint64_t consumed_ = 0;
};

} // namespace crema::cli::importer
