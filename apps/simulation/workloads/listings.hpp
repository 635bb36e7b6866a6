// Clients that list the keys of buckets, a page at a time, as SCAN does; and what they were told. A key that a page
// leaves out is like a read that found nothing (check_reads.cpp).
#pragma once

#include "apps/simulation/world/random.hpp"
#include "apps/simulation/world/world.hpp"

#include <string>
#include <vector>

namespace crema::simulation {

/// One page, as it was answered.
struct listed_page {
  size_t node = 0;
  key_query asked;
  key_page told;
  bool must_succeed = false;
  sim_time invoked{}, completed{};
  uint64_t wall_invoked = 0, wall_completed = 0;

  /// Is the key in the part of the partition that the page is about?
  bool is_about(const std::string& key) const {
    if (asked.what == key_query::kind::sample && !told.keys.empty())
      return key >= told.keys.front() && key <= told.keys.back();
    return key > asked.after && (told.end ? asked.until.empty() || key <= asked.until : key <= told.until);
  }
};

class listings {
public:
  /// They use all buckets but strong ones.
  listings(world& w, random_stream random) : w_(w), random_(random) {}
  void start();
  /// Nothing new is asked; what is under way may end.
  void stop() { stopped_ = true; }
  /// Lists all there is, each bucket through one of these nodes; that must succeed.
  void list_everything(const std::vector<size_t>& nodes);
  const std::vector<listed_page>& pages() const { return pages_; }

private:
  protocol::quorum_level level();
  void sample(size_t node, const protocol::bucket& bucket);
  void ask(size_t node, key_query query, bool must_succeed);

  world& w_;
  random_stream random_;
  bool stopped_ = false;
  std::vector<listed_page> pages_;
};

} // namespace crema::simulation
