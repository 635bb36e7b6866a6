#include "protocol/modes/strong/open_entry.hpp"

#include "base/pause_point.hpp"
#include "protocol/data/object.hpp"

#include <utility>

namespace crema::protocol::strong {

position open_entry::at() const {
  auto term = replica_.place.roles.term;
  auto last = replica_.copy.last();
  return {term, last.term == term ? last.index + 1 : 1};
}

std::optional<entry> open_entry::read(const std::string& key) const {
  if (auto found = keys_.find(key); found != keys_.end())
    return found->second.holds;
  auto object = replica_.store.read(key);
  auto x = decode_lww(object);
  return x ? std::optional{entry_of(*x)} : std::nullopt;
}

std::optional<log_entry> open_entry::take() {
  if (empty())
    return std::nullopt;
  log_entry sealed;
  sealed.at = at();
  sealed.states.reserve(keys_.size());
  while (!keys_.empty()) {
    auto one = keys_.extract(keys_.begin());
    const auto& x = one.mapped();
    key_state state{std::move(one.key()), {}};
    if (x.holds)
      state.object = encode_entry(*x.holds, x.time, {sealed.at.term, sealed.at.index});
    pause_point(state.object.size());
    sealed.states.push_back(std::move(state));
  }
  pages_.collect(sealed);
  replica_.tally.leaks += pages_.take_leaks();
  if (sealed.states.empty() && replies_.empty())
    return std::nullopt;
  sealed.replies = std::exchange(replies_, {});
  return sealed;
}

} // namespace crema::protocol::strong
