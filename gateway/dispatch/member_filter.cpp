#include "gateway/dispatch/member_filter.hpp"

#include "commands/collections/plain_collection.hpp"
#include "commands/collections/sorted_set.hpp"
#include "gateway/client/route.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/modes/strong/request.hpp"

#include <algorithm>
#include <deque>
#include <set>

namespace crema::gateway::resp {

std::unique_ptr<member_filter> member_filter::of(const call& c, const std::vector<uint32_t>& keys) {
  constexpr size_t keys_max = 32;
  auto name = c.spec.name.substr(1);
  if ((name != "inter" && name != "intercard" && name != "diff") || keys.size() > keys_max ||
      !c.client.via().is_convergent())
    return nullptr;
  std::set<std::string_view> distinct;
  for (auto i : keys)
    distinct.insert(c.args[i]);
  return distinct.size() == keys.size() ? std::make_unique<member_filter>(keys, name == "diff") : nullptr;
}

std::string member_filter::first_selection() {
  auto query = protocol::strong::encode_command(commands::argument_views{"EXISTS", "key"});
  return protocol::convergent::selection{{}, false, false, true, query}.encode();
}

member_filter::member_filter(const std::vector<uint32_t>& keys, bool is_difference) : is_difference_(is_difference) {
  for (auto position : keys)
    sources_.push_back({position});
}

std::vector<member_filter::read> member_filter::next_round(values& found) {
  constexpr uint64_t names_max = 8192, size_ratio_min = 4;
  constexpr uint32_t rounds_max = 4; // A causal session may read a changed base again. Later rounds read whole keys.
  auto is_unread = [&found](const source& x) { return found[x.position] && found[x.position]->is_reply; };
  for (auto& x : sources_)
    if (x.named.empty())
      x.members = found[x.position] ? found[x.position]->members : 0;
  auto is_smaller = [](const source& a, const source& b) { return a.members < b.members; };
  const auto& base =
      is_difference_ ? sources_.front() : *std::min_element(sources_.begin(), sources_.end(), is_smaller);
  auto may_name = ++rounds_ <= rounds_max && base.members <= names_max;
  auto has_base = !is_unread(base) && base.named.empty();

  protocol::convergent::selection wanted;
  if (may_name && has_base && base.members > 0)
    for (const auto& x : commands::plain_collection::decode(found[base.position]->value).members)
      wanted.members.push_back(x.name);
  std::sort(wanted.members.begin(), wanted.members.end());
  auto named = wanted.encode();

  std::vector<read> reads;
  for (uint32_t part = 0; part < sources_.size(); ++part) {
    auto& x = sources_[part];
    auto is_whole = !is_unread(x) && x.named.empty();
    auto is_narrowed = may_name && x.members > size_ratio_min * base.members;
    if (is_whole || (is_narrowed && (!has_base || x.named == named)))
      continue;
    x.named = is_narrowed ? named : "";
    reads.push_back({part, x.named});
  }
  if (reads.empty())
    pad(found, wanted.members);
  return reads;
}

/// Replaces the omitted members by a few that the base lacks. The keys keep their types, and their order by size, in
/// which scores are added.
void member_filter::pad(values& found, const std::vector<std::string_view>& names) const {
  uint64_t largest_whole = 0;
  for (const auto& x : sources_)
    largest_whole = std::max(largest_whole, x.named.empty() ? x.members : 0);
  for (const auto& x : sources_) {
    auto& value = found[x.position];
    if (x.named.empty() || !value || value->type == 0)
      continue;
    auto rank =
        std::count_if(sources_.begin(), sources_.end(), [&x](const source& y) { return y.members < x.members; });
    auto size = std::min(x.members, largest_whole + static_cast<uint64_t>(rank));
    auto is_zset = static_cast<commands::value_type>(value->type) == commands::value_type::zset;
    auto score = is_zset ? commands::sorted_set::stored_score(0) : "";
    commands::plain_collection padded{commands::plain_collection::decode(value->value).members};
    std::deque<std::string> fillers;
    while (padded.size() < size)
      if (const auto& name = fillers.emplace_back(std::to_string(fillers.size()));
          !std::binary_search(names.begin(), names.end(), name))
        padded.members.push_back({name, score});
    value->value = padded.encode();
  }
}

} // namespace crema::gateway::resp
