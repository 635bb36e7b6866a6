// Lists a partition of a leaderless bucket. R replicas say what they hold, and the keys on which they differ are read
// as any client would read them.
#include "actors/coordinator/exchange_log.hpp"
#include "actors/coordinator/full_listing.hpp"
#include "actors/coordinator/key_listing.hpp"
#include "actors/coordinator/listing_quorum.hpp"
#include "base/listed_range.hpp"
#include "base/text.hpp"
#include "commands/keyspace.hpp"
#include "protocol/modes/causal/session.hpp"
#include "protocol/planted.hpp"
#include "protocol/ring/quorum_demand.hpp"
#include "protocol/sync/key_pages.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace crema {

namespace {

/// The listing of a leaderless bucket. The callbacks of its requests keep it alive.
class quorum_listing final : public reply_sink, public std::enable_shared_from_this<quorum_listing> {
public:
  quorum_listing(listing_port& port, const protocol::bucket& bucket, list_query query)
      : port_(port), bucket_(bucket), query_(std::move(query)) {
    seen_.absorb(query_.what.seen.of_key);
    unknown_ = seen_.of_partition(vnode());
    lacks_summarized_ = !seen_.summaries().empty();
  }

  void begin() {
    if (seen_.marks().vacating > port_.nodes().ring().epoch)
      return fail(errc::unseen, fmt::format("this session has seen epoch {}, which this node does not know yet",
                                            seen_.marks().vacating));
    if (query_.what.scope.all_owners && is(kind::list))
      return list_at_all_owners(port_, bucket_, std::move(query_));
    if (is(kind::count))
      return ask_for_count();
    auto owners = listing_quorum::ordered_owners(port_.nodes(), bucket_, query_.what.partition);
    if (auto n = static_cast<uint32_t>(owners.size());
        !query_.what.read.resolve(n, 1) || !query_.what.read_owners.resolve(n, 0))
      return query_.answer(refused_page({errc::no_quorum, fmt::format("R or PR is more than N {}", n)}));
    auto demand = choose_demand(owners);
    quorum_.emplace(port_.nodes(), bucket_, query_.what.partition, std::move(owners), demand);
    is(kind::sample) && !quorum_->missed() ? ask_for_random_key() : go_on();
  }

  /// Takes the replies for the keys that were read or deleted.
  void deliver(std::vector<client_reply> replies) override {
    for (auto& r : replies) {
      --waiting_;
      if (r.status != errc::ok && page_.status == errc::ok) {
        page_.status = r.status;
        page_.outcome_unknown = r.outcome_unknown;
        page_.error = std::move(r.error);
      } else {
        for (const auto* past : {&r.past, &r.shown})
          learned_.take(r.latest, *past);
        if (learns())
          page_.versions.push_back({read_[r.id], r.mark.written, !r.values.empty() && is_wanted(r.values.front())});
        if (!is(kind::remove) && !r.values.empty() && is_wanted(r.values.front()))
          page_.keys.push_back(std::move(read_[r.id]));
      }
    }
    if (waiting_ > 0)
      return;
    if (page_.status != errc::ok)
      return fail(page_.status, std::move(page_.error));
    std::sort(page_.keys.begin(), page_.keys.end());
    std::sort(page_.versions.begin(), page_.versions.end(), [](const auto& a, const auto& b) { return a.key < b.key; });
    answer();
  }

private:
  using kind = key_query::kind;

  bool is(kind x) const { return query_.what.what == x; }
  vnode_id vnode() const { return {bucket_.id, query_.what.partition}; }
  /// Owners list no types, so each key is read.
  bool reads_types() const { return bucket_.is_convergent() && !query_.what.type.empty(); }
  bool is_wanted(const client_value& x) const {
    return !reads_types() || query_.what.type == commands::type_name(static_cast<commands::value_type>(x.type));
  }
  /// A session has to learn what it sees here, also that a key is gone: no other owner may contradict it later.
  bool learns() const { return bucket_.has_sessions() && !is(kind::remove); }

  void answer() {
    if (!random_key_.empty() && page_.keys.empty()) { // The key is gone, and those before it have not been listed.
      page_.until.clear();
      page_.end = false;
    }
    page_.latest = learned_.latest();
    page_.past = learned_.encoded_past();
    query_.answer(std::move(page_));
  }

  /// A flush that missed keys would report a false success, so it needs at least the bucket's R, and counts only
  /// owners. Fallbacks alone would show a partition as nearly empty, so they suffice only for a client that sets PR to
  /// 0.
  protocol::quorum_demand choose_demand(const std::vector<node_id>& owners) {
    auto& x = query_.what;
    protocol::owner_set set{port_.nodes().ring(), bucket_, port_.nodes().self(), owners};
    auto demand = protocol::read_demand(set, x.read, x.read_owners);
    if (is(kind::remove)) {
      if (auto usual = protocol::read_demand(set); usual.required >= demand.required) {
        demand = usual;
        x.read = x.read_owners = {};
      }
      demand.required_owners = demand.required;
    }
    if (x.scope.reachable || x.read_owners.is_default())
      demand.required_owners = std::max(demand.required_owners, 1U);
    if (protocol::planted(protocol::bug::listing_ignores_pr))
      demand.required_owners = 0;
    return protocol::planted(protocol::bug::listed_by_one) ? protocol::quorum_demand{1} : demand;
  }

  scrub_request request_to(node_id node) const {
    auto look = listing_request(query_.what);
    look.fallback = !quorum_->is_owner(node);
    if (!random_key_.empty())
      look.after = just_before(random_key_);
    return look;
  }

  /// One replica proposes a key, and the listing from there checks it. If that replica fails, the first key is listed.
  void ask_for_random_key() {
    auto look = request_to(quorum_->first());
    look.seed = query_.what.seed;
    port_.look(quorum_->first(), std::move(look),
               [self = shared_from_this()](const scrub_found* found, const failure& /*why*/) {
                 self->random_key_ = found != nullptr ? found->until : "";
                 self->go_on();
               });
  }

  /// The page has no counts, and is not the last, if no owner tells them.
  void ask_for_count() {
    auto owners = listing_quorum::ordered_owners(port_.nodes(), bucket_, query_.what.partition);
    const auto* owner = first_where(owners, [this](node_id n) { return port_.nodes()[n].usable; });
    if (owner == nullptr)
      return answer();
    count_request request;
    request.bucket = bucket_.id;
    request.partitions = {query_.what.partition};
    port_.count(*owner, request, [self = shared_from_this()](const result<uint64_t>& keys) {
      self->page_.end = keys.has_value();
      if (keys)
        self->page_.counts = {*keys, 0, 0, 0};
      self->answer();
    });
  }

  /// Takes the next step after the start, and after each answer.
  void go_on() {
    if (quorum_->missed())
      return fail(errc::no_quorum, what_is_missed(*quorum_->missed()));
    auto due = quorum_->take_due();
    looking_ += due.size();
    if (looking_ == 0)
      return quorum_->is_met() ? review_pages() : fail(errc::no_quorum, refusal_);
    for (auto node : due)
      ask(node);
  }

  void ask(node_id node) {
    auto look = request_to(node);
    look.list = true;
    look.omits_hidden = !query_.what.names_hidden;
    if (lacks_summarized_)
      look.past = query_.what.seen.of_key;
    port_.look(node, std::move(look), [self = shared_from_this(), node](const scrub_found* found, const failure& why) {
      --self->looking_;
      if (self->ended_)
        return;
      found != nullptr ? self->take_page(node, *found) : self->take_refusal(node, why);
      self->go_on();
    });
  }

  void take_refusal(node_id from, const failure& x) {
    if (x.why == errc::not_owner && !quorum_->is_owner(from)) { // The fallback holds nothing of the partition.
      scrub_found nothing;
      nothing.end = true;
      return take_page(from, nothing);
    }
    auto is_too_old = !quorum_->is_owner(from) && port_.nodes()[from].version < first_with_sloppy_listings;
    refusal_ = "a replica does not list its keys: " +
               (is_too_old ? port_.name_of(from) + " is a fallback of an older release: upgrade it first" : x.text);
    quorum_->on_refusal(from, x.why);
  }

  void take_page(node_id from, const scrub_found& found) {
    protocol::owners_page page{{}, found.until, found.end, found.hidden_hash};
    page.clock = protocol::dot_clock::decode(found.clock).value_or(protocol::dot_clock{});
    page.is_fallback = !quorum_->is_owner(from);
    for (const auto& x : found.listed) {
      auto may_show = bucket_.is_convergent() && x.visible == 0 && !learns();
      page.entries.push_back({x.key, may_show ? ~x.held : learns() ? x.visible | 1 : x.visible, may_show});
      if (learns()) // The read of the key waits for these writes, unless they are overwritten.
        unknown_.subtract(seen_.exactly_of_key(vnode(), x.key));
    }
    if (learns())
      learned_.take(found.hidden_latest, found.hidden_past);
    page_.examined = std::max(page_.examined, found.keys);
    unknown_.subtract(page.clock);
    lacks_summarized_ = lacks_summarized_ && !found.has_summarized;
    pages_.push_back(std::move(page));
    quorum_->on_page(from);
  }

  /// The quorum has answered. Any other owner may add what the session has seen, and so may a tombstone that was
  /// omitted.
  void review_pages() {
    if (!unknown_.empty() || lacks_summarized_) {
      if (quorum_->add_owner())
        return go_on();
      if (!unknown_.empty() && any_of(pages_, [](const auto& x) { return x.hidden_hash != 0; }))
        return list_with_hidden_keys();
      return fail(errc::unseen, what_is_unseen());
    }
    protocol::drop_covered_fallbacks(pages_);
    if (bucket_.is_convergent() && protocol::omitted_keys_may_differ(pages_))
      return list_with_hidden_keys();
    settle(protocol::join_pages(pages_));
  }

  void list_with_hidden_keys() {
    query_.what.names_hidden = true;
    list_keys(port_, std::move(query_));
  }

  std::string what_is_missed(const protocol::shortfall& x) const {
    if (!refusal_.empty())
      return refusal_;
    const auto& nodes = port_.nodes();
    auto absent = nodes.owners_of(query_.what.partition, bucket_);
    std::erase_if(absent, [&nodes](node_id node) { return nodes.reachable(node); });
    std::sort(absent.begin(), absent.end());
    return fmt::format("needed {} {} to list keys; not reachable: {}", x.needed,
                       x.local                                           ? "owners in this zone"
                       : x.owners || !bucket_.sloppy || is(kind::remove) ? "owners"
                                                                         : "replicas",
                       names_of(absent));
  }

  std::string what_is_unseen() const {
    return fmt::format("no owner in reach ({}) has all that this session has seen of partition {}: {}. "
                       "These writes may be to keys in the listing: list a prefix that they do not have, try again "
                       "when the absent owners are back, or begin a new session",
                       names_of(quorum_->asked()), query_.what.partition,
                       unknown_.empty() ? "writes that absent members lack" : in_words(unknown_));
  }

  std::string names_of(const std::vector<node_id>& nodes) const {
    return joined(nodes, ", ", [this](node_id node) { return port_.name_of(node); });
  }

  void settle(protocol::joined_page all) {
    page_.until = std::move(all.until);
    page_.end = all.end;
    read_ = std::move(all.unsure);
    auto& sure = is(kind::remove) || bucket_.has_sessions() || reads_types() ? read_ : page_.keys;
    std::move(all.there.begin(), all.there.end(), std::back_inserter(sure));
    if (read_.empty())
      return answer();
    std::vector<client_request> requests(read_.size());
    for (size_t i = 0; i < requests.size(); ++i) {
      auto& r = requests[i];
      r.id = i;
      r.bucket = bucket_.id;
      r.key = read_[i];
      r.what = is(kind::remove) ? client_request::kind::remove : client_request::kind::get;
      r.read_first = is(kind::remove) && bucket_.conflict != conflict_rule::lww;
      r.sizes_only = !is(kind::remove);
      r.read = query_.what.read;
      r.read_owners = query_.what.read_owners;
      r.write = query_.what.write;
      r.write_owners = query_.what.write_owners;
      r.seen = {query_.what.seen.latest, seen_.excerpt(vnode(), r.key).encode(), query_.what.seen.past};
    }
    waiting_ = requests.size();
    port_.submit(shared_from_this(), std::move(requests));
  }

  void fail(errc why, std::string text) {
    ended_ = true;
    if (is_left_out_for(query_.what, why) || !port_.try_again(query_, why))
      fail_listing(query_, {why, std::move(text), page_.outcome_unknown});
  }

  listing_port& port_;
  const protocol::bucket bucket_;
  list_query query_;
  std::optional<listing_quorum> quorum_;
  size_t looking_ = 0;  // The number of pages that replicas still owe.
  std::string refusal_; // The last one.
  bool ended_ = false;
  std::string random_key_;
  std::vector<protocol::owners_page> pages_;
  protocol::past seen_;               // By the session, of this partition.
  protocol::dot_clock unknown_;       // The writes in it that no answer has accounted for yet.
  protocol::causal::session learned_; // By reading the keys.
  std::vector<std::string> read_;     // Keys that are being read, or deleted.
  bool lacks_summarized_ = false;     // No answer has accounted for the summaries of the session yet.
  size_t waiting_ = 0;
  key_page page_;
};

} // namespace

void list_at_quorum(listing_port& port, const protocol::bucket& bucket, list_query query) {
  std::make_shared<quorum_listing>(port, bucket, std::move(query))->begin();
}

} // namespace crema
