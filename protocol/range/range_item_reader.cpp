#include "protocol/range/range_item_reader.hpp"

#include "protocol/convergent/object.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/data/object.hpp"

namespace crema::protocol {

const range_item* range_item_reader::read(std::string_view key, std::string_view object, conflict_rule rule,
                                          uint64_t now_ms, bool with_context) {
  item_.key = key;
  item_.type = 0;
  item_.context = {};
  item_.values.clear();
  if (object.empty())
    return nullptr;
  if (rule == conflict_rule::siblings)
    read_siblings(object, now_ms, with_context);
  else if (rule == conflict_rule::crdt)
    read_convergent(object, now_ms, with_context);
  else if (auto x = skim_lww(object); x && !x->tombstone && !expired(x->expires_at, now_ms))
    item_.values.push_back({x->value, x->expires_at, x->time});
  return item_.values.empty() ? nullptr : &item_;
}

void range_item_reader::read_siblings(std::string_view object, uint64_t now_ms, bool with_context) {
  auto all = view_siblings(object).value_or(siblings_view{});
  keep_live_siblings(all, now_ms);
  for (const auto& x : all.siblings)
    item_.values.push_back({x.value, x.expires_at, x.time});
  if (with_context)
    item_.context = context_ = all.seen.encode();
}

void range_item_reader::read_convergent(std::string_view object, uint64_t now_ms, bool with_context) {
  static const auto only_string = convergent::selection{{}, true}.encode();
  auto shown = convergent::visible(object, now_ms, only_string);
  if (!shown || !shown->exists)
    return;
  item_.type = shown->type;
  computed_value_ = shown->type == 0 ? std::move(shown->value) : std::string{};
  item_.values.push_back({computed_value_, shown->expires_at, shown->time});
  if (with_context)
    item_.context = context_ = convergent::context_of(object).value_or(dot_clock{}).encode();
}

} // namespace crema::protocol
