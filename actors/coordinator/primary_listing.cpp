// Lists a partition of a strong bucket, with an internal command to its primary.
#include "actors/coordinator/key_listing.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "protocol/modes/strong/request.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace crema {

namespace {

namespace strong = protocol::strong;

class primary_listing final : public reply_sink, public std::enable_shared_from_this<primary_listing> {
public:
  primary_listing(listing_port& port, bucket_id bucket, list_query query)
      : port_(port), bucket_(bucket), query_(std::move(query)) {}

  void ask(bool uses_ranges) {
    uses_ranges_ = (uses_ranges || !query_.what.snapshot.empty()) && (is(kind::list) || is(kind::sample));
    client_request r;
    r.what = client_request::kind::run;
    r.bucket = bucket_;
    r.key = "-"; // It is about none.
    r.partition = query_.what.partition;
    r.value = strong::encode({{command_for_primary()}, false, {}});
    r.read_only = r.crosses = is(kind::cut);
    port_.submit(shared_from_this(), {std::move(r)});
  }

  /// A failure is final, because the request has already waited for the next primary.
  void deliver(std::vector<client_reply> replies) override {
    auto& r = replies.at(0);
    if (r.status != errc::ok)
      return fail_listing(query_, {r.status, std::move(r.error), r.outcome_unknown});
    if (!take_reply(r))
      return ask(false);
    if (!is(kind::cut))
      std::sort(page_.keys.begin(), page_.keys.end());
    query_.answer(std::move(page_));
  }

private:
  using kind = key_query::kind;

  bool is(kind x) const { return query_.what.what == x; }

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
    return strong::internal::page(x.after, size, primaries_list_types(port_.nodes()) ? x.type : "");
  }

  /// @returns false if the primary turns out to be too old for the command.
  bool take_reply(const client_reply& r) {
    using reply = strong::reply;
    auto told = (r.values.empty() ? std::nullopt : strong::decode_reply(r.values.front().value)).value_or(reply{});
    if (uses_ranges_ && query_.what.snapshot.empty() && told.what == reply::kind::error)
      return false;
    if (is(kind::count)) {
      auto number = [&told](size_t i) { return static_cast<uint64_t>(told.items[i].number); };
      page_.end = told.items.size() >= 4;
      if (page_.end)
        page_.counts = {number(0), number(1), number(3), number(2)};
    } else if (is(kind::close) || (is(kind::cut) && (!told.items.empty() || told.text.starts_with("NOSNAPSHOT ")))) {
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

  listing_port& port_;
  bucket_id bucket_;
  list_query query_;
  bool uses_ranges_ = false; // The primary was sent a command that older releases lack.
  key_page page_;
};

} // namespace

void list_at_primary(listing_port& port, const protocol::bucket& bucket, list_query query) {
  std::make_shared<primary_listing>(port, bucket.id, std::move(query))
      ->ask(!port.nodes().older_than(first_with_listed_ranges));
}

} // namespace crema
