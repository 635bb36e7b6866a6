#include "actors/coordinator/key_listing.hpp"

#include "actors/coordinator/exchange_log.hpp"
#include "actors/coordinator/full_listing.hpp"
#include "actors/coordinator/listing_quorum.hpp"
#include "base/listed_range.hpp"
#include "base/text.hpp"
#include "protocol/modes/causal/session.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "protocol/modes/strong/request.hpp"
#include "protocol/planted.hpp"
#include "protocol/ring/quorum_demand.hpp"
#include "protocol/sync/key_pages.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace crema {

namespace {

namespace strong = protocol::strong;

/// Lives until its page is complete: whoever owes it something holds on to it.
class key_listing final : public reply_sink, public std::enable_shared_from_this<key_listing> {
public:
  key_listing(listing_port& port, const protocol::bucket& bucket, list_query query)
      : port_(port), bucket_(bucket), query_(std::move(query)) {
    seen_.absorb(query_.what.seen.of_key);
    unknown_ = seen_.of_partition(vnode());
    lacks_summarized_ = !seen_.summaries().empty();
  }

  void begin() {
    if (seen_.marks().vacating > port_.nodes().ring().epoch)
      return fail(errc::unseen, fmt::format("this session has seen epoch {}, which this node does not know yet",
                                            seen_.marks().vacating));
    if (auto why = why_out_of_scope(); !why.empty())
      return leave_out(std::move(why));
    if (!query_.what.type.empty() && query_.what.type != "string" && !has_types() && !bucket_.is_convergent())
      return leave_out({}); // There is nothing to list.
    if (bucket_.has_primaries())
      return ask_primary(!port_.nodes().older_than(first_with_listed_ranges));
    if (query_.what.scope.all_owners && is(kind::list))
      return list_at_all_owners(port_, bucket_, std::move(query_));
    if (is(kind::count))
      return ask_for_count();
    auto owners = listing_quorum::ordered_owners(port_.nodes(), bucket_, query_.what.partition);
    if (auto n = static_cast<uint32_t>(owners.size());
        !query_.what.read.resolve(n, 1) || !query_.what.read_owners.resolve(n, 0))
      return refuse(errc::no_quorum, fmt::format("R or PR is more than N {}", n));
    auto demand = choose_demand(owners);
    quorum_.emplace(port_.nodes(), bucket_, query_.what.partition, std::move(owners), demand);
    is(kind::sample) && !quorum_->missed() ? ask_for_random_key() : go_on();
  }

  /// Of what was read, or deleted. Called by the coordinator itself.
  void deliver(std::vector<client_reply> replies) override {
    for (auto& r : replies) {
      --waiting_;
      if (r.status != errc::ok && page_.status == errc::ok) {
        page_.status = r.status;
        page_.outcome_unknown = r.outcome_unknown;
        page_.error = std::move(r.error);
      } else if (bucket_.has_primaries()) {
        if (!take_from_primary(r))
          return ask_primary(false);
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
    if (!is(kind::cut))
      std::sort(page_.keys.begin(), page_.keys.end());
    std::sort(page_.versions.begin(), page_.versions.end(), [](const auto& a, const auto& b) { return a.key < b.key; });
    answer();
  }

private:
  using kind = key_query::kind;

  bool is(kind x) const { return query_.what.what == x; }
  vnode_id vnode() const { return {bucket_.id, query_.what.partition}; }
  bool has_types() const { return bucket_.has_primaries() && !port_.nodes().older_than(first_with_collections); }
  /// Owners list no types, so each key is read.
  bool reads_types() const { return bucket_.is_convergent() && !query_.what.type.empty(); }
  bool is_wanted(const client_value& x) const {
    return !reads_types() || query_.what.type == commands::type_name(static_cast<commands::value_type>(x.type));
  }
  /// A session has to learn what it sees here, also that a key is gone: no other owner may contradict it later.
  bool learns() const { return bucket_.has_sessions() && !is(kind::remove); }

  /// Empty: the partition is in the scope, as far as that is known without asking anybody.
  std::string why_out_of_scope() const {
    const auto& ring = port_.nodes().ring();
    const auto& scope = query_.what.scope;
    const auto* group = ring.group_of(ring.owners[query_.what.partition].front());
    if (!scope.group.empty() && (group == nullptr || group->name != scope.group))
      return group != nullptr ? "in group " + group->name : "in no group";
    if (!scope.reachable || !bucket_.has_primaries())
      return {};
    auto roles = ring.roles.find(vnode());
    if (roles == ring.roles.end() || roles->second.unsure())
      return "no primary";
    if (scope.nearby && port_.nodes().distances().is_distant(roles->second.primary))
      return listing_scope::distant;
    for (auto node : roles->second.in_sync)
      if (!port_.nodes().reachable(node))
        return port_.name_of(node) + " is in sync and cannot be reached";
    return {};
  }

  void answer() {
    if (!random_key_.empty() && page_.keys.empty()) { // The key is gone, and those before it have not been listed.
      page_.until.clear();
      page_.end = false;
    }
    page_.latest = learned_.latest();
    page_.past = learned_.encoded_past();
    query_.answer(std::move(page_));
  }

  void leave_out(std::string why) {
    key_page page;
    page.end = true;
    page.left_out = std::move(why);
    query_.answer(std::move(page));
  }

  // -- Replicas that sync --------------------------------------------------------------------------------------------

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
    port_.count(*owner, request, [self = shared_from_this()](uint64_t keys, const std::string& error) {
      self->page_.end = error.empty();
      if (self->page_.end)
        self->page_.counts = {keys, 0, 0, 0};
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
    erase_if(absent, [&nodes](node_id node) { return nodes.reachable(node); });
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

  // -- A primary -----------------------------------------------------------------------------------------------------

  strong::arguments command_for_primary() const {
    const auto& x = query_.what;
    if (is(kind::remove))
      return strong::internal::clear();
    if (is(kind::count))
      return strong::internal::counts();
    if (is(kind::cut))
      return strong::internal::listing_cut(x.keys_max);
    if (is(kind::close))
      return strong::internal::close_snapshot(x.snapshot);
    if (!x.snapshot.empty())
      return strong::internal::in_snapshot(strong::internal::range({x.after, x.until}, x.keys_max, x.bytes_max, x.type),
                                           x.snapshot);
    if (uses_ranges_)
      return is(kind::sample) ? strong::internal::sample(x.seed)
                              : strong::internal::range({x.after, x.until}, x.keys_max, x.bytes_max, x.type);
    // The oldest primaries take any size for "all".
    auto size = x.keys_max == 0                                                       ? "all"
                : is(kind::sample) || port_.nodes().older_than(first_with_page_sizes) ? ""
                                                                                      : std::to_string(x.keys_max);
    return strong::internal::page(x.after, size, has_types() ? x.type : "");
  }

  void ask_primary(bool uses_ranges) {
    uses_ranges_ = (uses_ranges || !query_.what.snapshot.empty()) && (is(kind::list) || is(kind::sample));
    client_request r;
    r.what = client_request::kind::run;
    r.bucket = bucket_.id;
    r.key = "-"; // It is about none.
    r.partition = query_.what.partition;
    r.value = strong::encode({{command_for_primary()}, false, {}});
    r.read_only = r.crosses = is(kind::cut);
    waiting_ = 1;
    port_.submit(shared_from_this(), {std::move(r)});
  }

  /// @returns false if the primary turns out to be too old for the command.
  bool take_from_primary(const client_reply& r) {
    using reply = strong::reply;
    auto told = (r.values.empty() ? std::nullopt : strong::decode_reply(r.values.front().value)).value_or(reply{});
    if (uses_ranges_ && query_.what.snapshot.empty() && told.what == reply::kind::error)
      return false;
    if (is(kind::count)) {
      auto number = [&told](size_t i) { return static_cast<uint64_t>(told.items[i].number); };
      page_.end = told.items.size() >= 4;
      if (page_.end)
        page_.counts = {number(0), number(1), number(3), number(2)};
    } else if (is(kind::close) || (is(kind::cut) && (!told.items.empty() || told.text.rfind("NOSNAPSHOT ", 0) == 0))) {
      // A primary that knows no listing cuts takes the key count for the id of a snapshot. The page then has no ids.
      for (auto& id : told.items)
        page_.keys.push_back(std::move(id.text));
    } else if (!query_.what.snapshot.empty() && told.what == reply::kind::nil) {
      page_.status = errc::behind;
      page_.error =
          fmt::format("the snapshot of partition {} has ended: its primary has changed, or the listing was too slow",
                      query_.what.partition);
    } else if (is(kind::remove) && told.what == reply::kind::integer) {
      page_.end = told.number == 0;
    } else if (!is(kind::remove) && told.items.size() >= (uses_ranges_ ? 2U : 1U)) {
      take_keys(told.items);
    } else {
      page_.status = errc::storage_failure;
      page_.error = "the primary's reply cannot be decoded: see its log";
    }
    return true;
  }

  void take_keys(std::vector<strong::reply>& items) {
    page_.end = items.front().what == strong::reply::kind::nil;
    page_.until = std::move(items.front().text);
    page_.examined = uses_ranges_ ? static_cast<uint64_t>(items[1].number) : items.size() - 1;
    size_t first = uses_ranges_ ? 2 : 1;
    if (is(kind::sample) && items.size() > first) // The primary may have sent its first page.
      first += query_.what.seed % (items.size() - first);
    for (auto i = first; i < items.size(); ++i)
      page_.keys.push_back(std::move(items[i].text));
  }

  void fail(errc why, std::string text) {
    ended_ = true;
    if (query_.what.scope.reachable && (why == errc::no_quorum || why == errc::timeout || why == errc::unseen))
      return leave_out(std::move(text));
    // A request to a primary waits for the next one by itself.
    if (bucket_.has_primaries() || !port_.try_again(query_, why))
      refuse(why, std::move(text));
  }

  void refuse(errc why, std::string text) {
    key_page page;
    page.status = why;
    page.outcome_unknown = page_.outcome_unknown;
    page.error = std::move(text);
    query_.answer(std::move(page));
  }

  listing_port& port_;
  const protocol::bucket bucket_;
  list_query query_;
  std::optional<listing_quorum> quorum_;
  size_t looking_ = 0;  // The number of pages that replicas still owe.
  std::string refusal_; // The last one.
  bool ended_ = false;
  bool uses_ranges_ = false; // The primary was sent a command that older releases lack.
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

scrub_request listing_request(const key_query& query) {
  scrub_request look;
  look.bucket = query.bucket;
  look.partition = query.partition;
  look.after = query.after;
  look.until = query.until;
  look.heads_only = true;
  look.keys_max = query.keys_max != 0 ? query.keys_max : UINT32_MAX; // Owners have limits of their own.
  look.bytes_max = query.bytes_max != 0 ? query.bytes_max : UINT32_MAX;
  return look;
}

void list_keys(listing_port& port, list_query query) {
  const auto& ring = port.nodes().ring();
  const auto* bucket = ring.find_bucket(query.what.bucket);
  if (bucket == nullptr || query.what.partition >= bucket->partition_count(ring.partitions())) {
    key_page page;
    page.status = ring.successor_of(query.what.bucket) != nullptr ? errc::moved : errc::not_owner;
    page.error = bucket == nullptr ? "no such bucket" : "no such partition";
    return query.answer(std::move(page));
  }
  std::make_shared<key_listing>(port, *bucket, std::move(query))->begin();
}

} // namespace crema
