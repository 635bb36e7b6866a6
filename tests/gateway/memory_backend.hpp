// A backend that is one map, behind a real gateway. Answers at once, or when the test lets it.
#pragma once

#include "messages/client.hpp"

#include <condition_variable>
#include <map>
#include <mutex>
#include <utility>

namespace crema::gateway {

class memory_backend : public client_backend {
public:
  std::string status_json = R"({"node":"n1"})"; // To be set before anyone asks.
  std::string topology_json = R"({"epoch":1})";

  void publish(std::string channel, std::string text, bool, std::vector<node_id>) override {
    published = channel + " " + text;
  }
  void send_note(node_id, std::string) override {}
  void share_script(script_news, std::function<void()> done) override { done(); }
  std::string published; // The newest.

  void submit(client_batch batch) override {
    std::unique_lock lock(mutex_);
    held_requests_ += batch.requests.size();
    held_.push_back(std::move(batch));
    if (!hold_)
      answer(lock);
    changed_.notify_all();
  }

  void status(std::function<void(std::string)> answer) override {
    std::lock_guard lock(mutex_);
    if (!hold_)
      answer(status_json);
  }

  void sync_point(uint64_t id, std::function<void(std::string)> answer) override {
    std::lock_guard lock(mutex_);
    answer(R"({"id":)" + std::to_string(id) + "}");
  }

  void repair(repair_order order, std::function<void(std::string)> answer) override {
    answer(R"({"order":)" + std::to_string(static_cast<int>(order.what)) + "}");
  }

  void topology(topology_order order, std::function<void(std::string)> answer) override {
    std::lock_guard lock(mutex_);
    answer(order.what == topology_order::kind::cancel ? R"({"error":"cancel: no change\nis under way"})"
                                                      : topology_json);
  }

  void count_keys(bucket_id bucket, std::function<void(std::optional<uint64_t>, std::string)> answer) override {
    std::lock_guard lock(mutex_);
    uint64_t count = 0;
    for (const auto& [key, value] : data_)
      count += key.first == bucket ? 1 : 0;
    answer(count, "");
  }

  void read_changes(protocol::feed_query /*query*/, std::function<void(protocol::feed_result)> answer) override {
    answer({failure{errc::no_quorum, "this backend has no logs"}});
  }
  void inspect_keys(inspection /*what*/, std::function<void(result<inspection_result>)> answer) override {
    answer(fail(errc::no_quorum, "this backend has no replicas"));
  }
  /// All of a bucket in partition 0, two keys a page.
  void list_keys(key_query query, std::function<void(key_page)> answer) override {
    std::lock_guard lock(mutex_);
    key_page page;
    page.end = true;
    auto key = data_.upper_bound({query.bucket, query.after});
    while (query.partition == 0 && key != data_.end() && key->first.first == query.bucket) {
      page.end = page.keys.size() < 2;
      if (!page.end)
        break;
      page.until = key->first.second;
      page.keys.push_back(page.until);
      key = query.what == key_query::kind::remove ? data_.erase(key) : std::next(key);
    }
    if (query.what == key_query::kind::remove)
      page.keys.clear();
    answer(std::move(page));
  }

  /// From now on keeps requests until release().
  void hold() {
    std::lock_guard lock(mutex_);
    hold_ = true;
  }
  void release() {
    std::unique_lock lock(mutex_);
    hold_ = false;
    answer(lock);
  }
  /// Answers what is held now, and goes on holding.
  void answer_held() {
    std::unique_lock lock(mutex_);
    answer(lock);
  }
  /// Waits until at least `count` requests are held. @returns false after 30 seconds.
  bool wait_held(size_t count) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, std::chrono::seconds(30), [&] { return held_requests_ >= count; });
  }
  size_t held() {
    std::lock_guard lock(mutex_);
    return held_requests_;
  }

private:
  void answer(std::unique_lock<std::mutex>& lock) {
    auto batches = std::exchange(held_, {});
    held_requests_ = 0;
    for (auto& batch : batches) {
      std::vector<client_reply> replies;
      for (auto& request : batch.requests) {
        replies.push_back(carry_out(request));
        for (auto& follower : request.followers)
          replies.push_back(carry_out(follower));
      }
      lock.unlock(); // As a sink may ask for more at once.
      batch.sink->deliver(std::move(replies));
      lock.lock();
    }
  }

  client_reply carry_out(client_request& request) {
    client_reply reply;
    reply.id = request.id;
    auto key = std::make_pair(request.bucket, request.key);
    auto found = data_.find(key);
    reply.existed = found != data_.end();
    if (request.what == client_request::kind::put)
      data_[key] = std::move(request.value);
    else if (request.what == client_request::kind::remove)
      data_.erase(key);
    else if (found != data_.end())
      reply.values.push_back({found->second, 0, 0});
    return reply;
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<std::pair<bucket_id, std::string>, std::string> data_;
  std::vector<client_batch> held_;
  size_t held_requests_ = 0;
  bool hold_ = false;
};

} // namespace crema::gateway
