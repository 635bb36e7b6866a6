// The keys of all partitions of a bucket in one order, for one run of an attempt. Each partition lists the beginning of
// a range, and the lists are merged into a *window* that ends where the shortest one does.
#pragma once

#include "protocol/modes/strong/request.hpp"

namespace crema::protocol::strong {

class bucket_listing {
public:
  /// Returns the reply of each partition to an internal command. The replies outlive the listing.
  using ask_all_fn = std::function<std::vector<const reply*>(const arguments& command)>;

  /// As stored_keys::list.
  listed_page list(const listed_range& range, size_t count, const ask_all_fn& ask_all, work_meter& meter);

private:
  bool covers(const listed_range& range) const;
  void move_window(const listed_range& range, const ask_all_fn& ask_all, work_meter& meter);

  listed_range asked_;
  size_t keys_per_partition_ = 0; // 0: there is no window yet.
  std::vector<std::string_view> keys_;
  std::optional<std::string> ended_; // Nothing: the window reaches the end of `asked_`.
};

/// A SCAN in an attempt goes through the keys in their order, and any other partition by partition. So the first kind
/// marks the keys of its cursors, and begins again if it is given another cursor. It then repeats keys, but misses
/// none.
std::string marked_cursor_key(const std::string& key);
std::string unmarked_cursor_key(const std::string& marked);

} // namespace crema::protocol::strong
