// Makes the gateways of a cluster act as one server: each tells the others its subscribers, answers their questions
// about its clients, and passes on the keys that its primaries change (docs/internals/clients.md).
#pragma once

#include "gateway/context/busy_scripts.hpp"
#include "gateway/context/peers/peer_items.hpp"
#include "messages/client_exchange.hpp"
#include "protocol/clients/note_streams.hpp"

#include <atomic>
#include <functional>
#include <mutex>

namespace crema::gateway::resp {

/// Answered when the peers know all that this node has told them. Peers that are down or too slow are left out.
struct peer_request {
  std::optional<client_query> query{}; ///< The peers apply it to their clients.
  uint64_t cursor = 0;                 ///< Not 0: only its holders are asked, and this node learns it from them.
};

/// Thread-safe.
class peer_exchange final : public client_exchange, private protocol::note_streams::port {
public:
  explicit peer_exchange(environment& env);
  ~peer_exchange();

  /// @pre No actor knows this object yet. @param backend carries messages to the peers, and outlives this object.
  void connect(client_backend& backend) { backend_ = &backend; }

  /// Peers learn of it with the next share_subscribers() or ask().
  void count_subscriber(subscription kind, const std::string& name, bool on);
  void share_subscribers();
  void count_tracker(bool on);
  /// Tells this node and its peers which of these scripts are busy, if that has changed.
  void share_busy_scripts(std::vector<long_scripts::script_ptr> running);
  /// Tells the other holders of the cursors that this node has just issued.
  void share_cursors();
  /// @param added from slot_readers::add().
  void share_slot_readers(const std::string& added);
  void share_sentinel_port(uint16_t port);
  /// The last one that the node has told. 0: it has none, or has not told it.
  uint16_t sentinel_port_of(node_id node) const;
  /// False if the request has nothing to wait for. A pause also waits for this node.
  bool has_peers_for(const peer_request& x) const;
  /// `answer` gets the sum of what the peers have found. It is called on any thread, and must not call this object.
  void ask(const peer_request& x, std::function<void(client_findings)> answer);
  /// Passes an invalidation to the client that it is redirected to. @returns false if its node may not get it.
  bool redirect(invalidation x);

  void on_peers(const std::map<node_id, bool>& reachable) override;
  void on_note(node_id from, std::string_view note) override;
  void on_tick() override;
  void on_published(const std::string& channel, const std::string& text, bool sharded) override;
  std::vector<script_news> loaded_scripts() const override;
  bool learn_script(const script_news& news) override;
  bool wants_changes() const override { return wants_changes_; }
  std::weak_ptr<void> announce(std::vector<protocol::key_change> changes) override;
  std::shared_ptr<const std::string> find_script(const std::string& digest) override;
  void cache_script(std::string_view script) override;
  commands::reply answer_script(const commands::arguments& command) const override;
  void publish(std::string channel, std::string text) override;
  bool is_client_command(std::string_view name, bool is_called) override;
  uint64_t cursor_after(vnode_id where, const scan_place& place, uint64_t previous) override;
  scan_place place_of_cursor(bucket_id bucket, uint64_t cursor) override;

private:
  /// Leads the thread that counts keys back to the exchange, which that thread can outlive.
  struct way_back {
    std::mutex mutex;
    peer_exchange* exchange = nullptr;
  };
  /// Counting keys and pausing take time, so their findings come after the acknowledgement of the query.
  struct awaited_count {
    std::chrono::nanoseconds until{};
    protocol::note_streams::ticket held;
  };

  void transmit(node_id to, std::string note) override { backend_->send_note(to, std::move(note)); }
  std::vector<std::string> snapshot() override;
  void apply(node_id from, std::string_view content) override;
  void forget(node_id from) override;
  void distrust(std::optional<node_id> lost) override;

  void send_item(node_id to, const peer_item& x);
  void send_to_all(uint64_t id, std::string lines);
  void send_unshared();
  void send_unshared_events();
  std::vector<busy_script> own_busy_scripts() const;
  findings_item busy_scripts_item() const;
  bool is_asked(node_id node, const peer_request& x) const;
  void answer_query(node_id from, const query_item& x);
  void on_cursors(node_id from, const client_findings& told);
  void deliver(invalidation x);
  void tell_threads(tracking_news news) const;
  void update_interest();
  std::chrono::nanoseconds now() const;

  environment& env_;
  client_backend* backend_ = nullptr;
  std::atomic<bool> wants_changes_{false};
  mutable std::mutex mutex_;
  std::string unshared_; // Items about subscribers.
  std::vector<long_scripts::script_ptr> told_busy_;
  uint16_t own_sentinel_port_ = 0;
  std::map<node_id, uint16_t> sentinel_ports_;
  uint64_t last_query_ = 0;
  std::map<uint64_t, client_findings> findings_; // By open query. Destroyed after the tickets, which use it.
  std::map<std::pair<node_id, uint64_t>, awaited_count> counts_; // By peer and query.
  std::shared_ptr<way_back> way_back_ = std::make_shared<way_back>();
  protocol::note_streams streams_;
};

} // namespace crema::gateway::resp
