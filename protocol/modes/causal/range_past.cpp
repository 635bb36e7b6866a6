#include "protocol/modes/causal/range_past.hpp"

#include "protocol/modes/causal/request_past.hpp"

namespace crema::protocol::causal {

dot_clock unseen_in(const std::vector<const replica_page*>& pages, vnode_id where, std::string_view prefix,
                    std::string_view of_session, const std::function<void(past&)>& settle) {
  past of_values;
  for (const auto* page : pages)
    for (const auto& x : page->entries)
      of_values.absorb(past_of(x.object));
  if (!of_values.empty())
    settle(of_values);
  auto wanted = of_values.excerpt_of_prefix(where, prefix);
  if (!planted(bug::range_ignores_session))
    wanted.absorb(of_session);
  auto unseen = wanted.of_partition(where);
  for (const auto* page : pages)
    unseen.subtract(page->clock);
  for (const auto* page : pages)
    for (auto x = page->entries.begin(); x != page->entries.end() && !unseen.empty(); ++x) {
      auto replaced = wanted.exactly_of_key(where, x->key);
      if (!replaced.empty())
        replaced.subtract(wanted.excerpt(where, x->key).not_replaced_by(x->object));
      unseen.subtract(replaced);
    }
  return unseen;
}

void range_past::on_read(vnode_id where, std::string_view key, std::string_view object, bool is_fresh,
                         bool is_convergent) {
  request_past one{true, 0, {}, {}};
  one.on_read(where, key, object, is_fresh, is_convergent);
  latest_ = std::max(latest_, one.latest());
  auto [stored, shown] = one.take_for_reply({});
  learned_.absorb(stored);
  learned_.absorb(shown);
}

std::string range_past::encode() {
  learned_.shrink(past::joined_bytes_max());
  return learned_.encode();
}

} // namespace crema::protocol::causal
