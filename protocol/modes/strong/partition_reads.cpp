// Reads that wait for no commit. The primary knows what is committed. Another owner was told so by the primary, which
// commits nothing without it for a while. So both have every change that a client may know of. A key whose last change
// may not be committed yet is left to partition::run().
#include "protocol/data/object.hpp"
#include "protocol/modes/strong/partition.hpp"

namespace crema::protocol::strong {

namespace {

/// Keys as they were after the last committed entry, as long as nobody asks for one that has changed since.
class committed_keys final : public stored_keys {
public:
  committed_keys(log_store& store, position committed, position last_removal, wall_time wall,
                 const partition::read_hook& before_read)
      : store_(store), before_read_(before_read), committed_(committed), last_removal_(last_removal), wall_(wall) {}

  std::optional<entry> read(const std::string& key) override {
    if (before_read_)
      before_read_(key, false);
    auto object = store_.read(key);
    auto x = decode_lww(object);
    if (!x) {
      sure_ = sure_ && last_removal_ <= committed_;
      return std::nullopt;
    }
    sure_ = sure_ && position{x->id.replica, x->id.counter} <= committed_ && !is_near(x->expires_at);
    return entry_of(*x);
  }

  /// A log entry may be written between two reads, so a page can be newer than its head, or gone.
  std::string read_page(const std::string& name) override {
    if (before_read_)
      before_read_(name, true);
    auto record = store_.read(full_page_name(name));
    auto page = decode_page(record);
    if (!page || !sure() || committed_ < position{page->stamp.replica, page->stamp.counter})
      throw commands::request_aborted{};
    record.erase(0, record.size() - page->body.size());
    return record;
  }
  bool sure() const { return sure_ || planted(bug::reads_uncommitted); }

private:
  /// The primary's clock decides whether it has expired, and a PERSIST that came in time may still be on its way.
  bool is_near(expiry_ms x) const { return x != 0 && (!wall_.confirmed || x < wall_.ms + partition::clocks_apart_ms); }

  log_store& store_;
  const partition::read_hook& before_read_;
  position committed_, last_removal_;
  wall_time wall_;
  bool sure_ = true;
};

} // namespace

std::optional<position> partition::let_read(node_id node, monotonic now) {
  return leader_ && leader_->let_read(node, now) ? std::optional{leader_->committed()} : std::nullopt;
}

std::optional<reply> partition::follower_read(const request& x, position committed, wall_time wall,
                                              const read_hook& before_read) const {
  if (leader_ || !copy_.whole() || !copy_.runs().contains(committed) || !read_only(x))
    return std::nullopt;
  return read_at(x, committed, wall, before_read);
}

std::optional<reply> partition::read_committed(const request& x, wall_time wall, monotonic now,
                                               const read_hook& before_read) const {
  if (!leader_ || !read_only(x) || !may_begin(now))
    return std::nullopt;
  return read_at(x, leader_->committed(), wall, before_read);
}

std::optional<reply> partition::read_at(const request& x, position committed, wall_time wall,
                                        const read_hook& before_read) const {
  committed_keys stored{store_, committed, copy_.last_removal(), wall, before_read};
  keyspace keys{stored, wall.ms, next_options()};
  commands::reply_items replies;
  try {
    replies.reserve(x.commands.size());
    for (const auto& args : x.commands)
      replies.add(commands::run(args, keys));
  } catch (const commands::request_aborted&) {
    return std::nullopt;
  }
  if (!stored.sure() || replies.size() == 0)
    return std::nullopt;
  auto all = replies.take();
  return std::move(x.transaction ? all : all.items.front());
}

} // namespace crema::protocol::strong
