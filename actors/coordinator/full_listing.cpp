#include "actors/coordinator/full_listing.hpp"

#include "base/text.hpp"
#include "protocol/ring/vacated_owners.hpp"
#include "protocol/sync/key_pages.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <utility>

namespace crema {

namespace {

using protocol::write_coverage;

class full_listing final : public std::enable_shared_from_this<full_listing> {
public:
  full_listing(listing_port& port, const protocol::bucket& bucket, list_query query)
      : port_(port), query_(std::move(query)), sloppy_(bucket.sloppy), is_convergent_(bucket.is_convergent()),
        owners_(port.nodes().owners_of(query_.what.partition, bucket)), w_(bucket.least_write_quorum(owners_.size())) {
    const auto& ring = port.nodes().ring();
    for (const auto& m : ring.members)
      if (protocol::may_hold_last_copy(ring, m.id, bucket, owners_.size()))
        last_holders_.push_back(m.id);
  }

  void begin() {
    const auto& nodes = port_.nodes();
    std::vector<node_id> up;
    for (const auto& m : nodes.ring().members) {
      voters_ += m.votes() ? 1 : 0;
      if (m.votes() && nodes[m.id].usable)
        voters_up_.insert(m.id);
      if (nodes.reachable(m.id) && (is_owner(m.id) || !nodes[m.id].relayed)) // Relays pass on no clocks.
        up.push_back(m.id);
      else if (counts_for_quorums(m.id))
        unread_[m.id] = !nodes[m.id].usable ? "down" : nodes[m.id].overloaded() ? "overloaded" : "not linked";
    }
    for (auto node : up) // A node that cannot store the ring still lists its keys, but reads would wait for the ring.
      if (is_owner(node) && nodes[node].epoch < nodes.ring().epoch && (nodes[node].is_late || node == nodes.self()))
        unread_[node] = "without the newest ring";
    for (auto node : up)
      if (nodes[node].is_late && node != nodes.self() && counts_for_quorums(node) && unread_.size() + 1 < w_)
        unread_[node] = "slow";
    ++awaited_;
    for (auto node : up)
      if (!is_owner(node) && !unread_.contains(node))
        ask_for_hints(node);
    on_hints();
  }

private:
  bool is_owner(node_id node) const { return contains(owners_, node); }

  /// True if the member may be one of the W that have acknowledged a write.
  bool counts_for_quorums(node_id node) const {
    return is_owner(node) || sloppy_ || port_.nodes().ring().is_vacated(node);
  }

  void ask_for_hints(node_id node) {
    ++awaited_;
    port_.ask_clock(node, {query_.what.bucket, query_.what.partition},
                    [self = shared_from_this(), node](result<protocol::dot_clock> clock) {
                      if (clock)
                        self->hints_[node] = std::move(*clock);
                      else if (clock.error().why != errc::not_owner) // Otherwise it holds nothing of the partition.
                        self->note_refusal(node, clock.error());
                      self->on_hints();
                    });
  }

  void on_hints() {
    if (--awaited_ > 0)
      return;
    auto request = listing_request(query_.what);
    request.list = true;
    request.omits_hidden = !is_convergent_;
    ++awaited_;
    for (auto node : owners_)
      if (!unread_.contains(node)) {
        ++awaited_;
        port_.look(node, request, [self = shared_from_this(), node](const scrub_found* found, const failure& why) {
          found != nullptr ? self->take_page(node, *found) : self->note_refusal(node, why);
          self->on_page();
        });
      }
    on_page();
  }

  void note_refusal(node_id node, const failure& x) {
    has_old_ring_ = has_old_ring_ || x.why == errc::stale_epoch;
    if (counts_for_quorums(node))
      unread_[node] = x.why == errc::incomplete ? "incomplete" : "silent";
  }

  void take_page(node_id node, const scrub_found& found) {
    auto& page = pages_.emplace_back(protocol::owners_page{{}, found.until, found.end});
    for (const auto& x : found.listed) // Hidden copies of a convergent key can join to a visible one.
      page.entries.push_back({x.key, is_convergent_ && owners_.size() > 1 ? x.visible | x.held : x.visible});
    examined_ = std::max(examined_, found.keys);
    sources_.owners.push_back(port_.name_of(node));
    auto clock = protocol::dot_clock::decode(found.clock).value_or(protocol::dot_clock{});
    for (auto& [holder, hinted] : hints_)
      hinted.subtract(clock);
  }

  void on_page() {
    if (--awaited_ > 0)
      return;
    judge();
    key_page page;
    if (sources_.coverage == write_coverage::partial && !query_.what.scope.reachable) {
      page.status = errc::no_quorum;
      page.error = std::move(sources_.why);
      return query_.answer(std::move(page));
    }
    auto all = pages_.empty() ? protocol::joined_page{} : protocol::join_pages(pages_);
    std::merge(std::make_move_iterator(all.there.begin()), std::make_move_iterator(all.there.end()),
               std::make_move_iterator(all.unsure.begin()), std::make_move_iterator(all.unsure.end()),
               std::back_inserter(page.keys));
    page.until = std::move(all.until);
    page.end = all.end || pages_.empty();
    page.examined = examined_;
    page.sources = std::make_shared<page_sources>(std::move(sources_));
    query_.answer(std::move(page));
  }

  size_t fewest_holders() const {
    return any_of(last_holders_, [this](node_id x) { return unread_.contains(x); }) ? 1 : w_;
  }

  void judge() {
    for (const auto& [node, state] : unread_) {
      sources_.unread.push_back(port_.name_of(node));
      voters_up_.erase(node); // For example, it is being refilled.
    }
    auto states = joined(unread_, ", ", [this](const auto& x) { return port_.name_of(x.first) + " " + x.second; });
    auto holder = std::find_if(hints_.begin(), hints_.end(), [](const auto& x) { return !x.second.empty(); });
    sources_.coverage = write_coverage::partial;
    if (has_old_ring_)
      sources_.why = port_.name_of(port_.nodes().self()) + " does not know the newest owners yet";
    else if (pages_.empty())
      sources_.why = "no owner can be read: " + states;
    else if (holder != hints_.end())
      sources_.why = port_.name_of(holder->first) + " has writes that it has not handed to an owner yet";
    else
      sources_.coverage = protocol::coverage_of(unread_.size(), fewest_holders(), voters_up_.size(), voters_);
    if (sources_.coverage == write_coverage::partial && sources_.why.empty())
      sources_.why = fmt::format("only {} of {} members can be reached: {}", voters_up_.size(), voters_, states);
  }

  listing_port& port_;
  list_query query_;
  bool sloppy_, is_convergent_;
  std::vector<node_id> owners_;
  size_t w_;
  std::vector<node_id> last_holders_; // Vacated members that may have the only copy of a write.
  size_t voters_ = 0;
  std::set<node_id> voters_up_;
  size_t awaited_ = 0;                    // One more while requests are being sent, because a refusal can come at once.
  std::map<node_id, const char*> unread_; // With the state of each.
  std::map<node_id, protocol::dot_clock> hints_; // The writes that no owner has accounted for yet.
  bool has_old_ring_ = false;
  std::vector<protocol::owners_page> pages_;
  uint64_t examined_ = 0;
  page_sources sources_;
};

} // namespace

void list_at_all_owners(listing_port& port, const protocol::bucket& bucket, list_query query) {
  std::make_shared<full_listing>(port, bucket, std::move(query))->begin();
}

} // namespace crema
