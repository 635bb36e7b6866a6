#include "apps/simulation/checkers/range_parts.hpp"

#include "protocol/convergent/read.hpp"
#include "protocol/range/range_page.hpp"
#include "protocol/range/range_query.hpp"

#include <fmt/format.h>

namespace crema::simulation {

namespace {

bool is_in_span(const key_span& keys, std::string_view key) { return keys.low <= key && key < keys.high; }

std::string fault_of_page(const protocol::range_query& query, const protocol::range_page& page) {
  if (page.size() > query.limit)
    return fmt::format("the page has {} keys", page.size());
  if (!page.ended_at().empty() && !is_in_span(query.keys, page.ended_at()))
    return fmt::format("the page ends at {}, outside the range", page.ended_at());
  std::string fault;
  std::string_view last;
  page.for_each([&](const protocol::range_item& x) {
    if (!is_in_span(query.keys, x.key) || (!page.ended_at().empty() && query.keys.precedes(page.ended_at(), x.key)))
      fault = fmt::format("{} is outside the page", x.key);
    else if (!last.empty() && !query.keys.precedes(last, x.key))
      fault = fmt::format("{} follows {}", x.key, last);
    last = x.key;
  });
  return fault;
}

} // namespace

std::string add_range_parts(history& h, size_t index, bool with_absent_keys) {
  auto whole = h[index];
  auto bytes = std::move(whole.values.at(0).value);
  auto query = protocol::range_query::decode(whole.request.value).value();
  auto page = protocol::range_page::decode(bytes);
  if (auto fault = page ? fault_of_page(query, *page) : "the page does not decode"; !fault.empty())
    return fault;
  whole.values.clear();
  whole.latest = 0;
  whole.request.is_range = false;
  whole.request.value = protocol::convergent::selection{{}, true}.encode();
  whole.part_of = index;
  std::map<std::string, operation> parts;
  for (const auto& op : h.operations())
    if (const auto& key = op.request.key; with_absent_keys && op.request.bucket == whole.request.bucket &&
                                          !op.is_read() && is_in_span(query.keys, key) &&
                                          (page->ended_at().empty() || !query.keys.precedes(page->ended_at(), key)))
      parts.try_emplace(key, whole);
  page->for_each([&](const protocol::range_item& x) {
    auto& part = parts.try_emplace(std::string{x.key}, whole).first->second;
    part.context = protocol::dot_clock::decode(x.context).value_or(protocol::dot_clock{});
    part.latest = x.values.front().time;
    for (const auto& value : x.values)
      part.values.push_back({std::string{value.bytes}, value.expires_at, value.time, 0, x.type});
  });
  for (auto& [key, part] : parts) {
    part.request.key = key;
    h.add_part(std::move(part));
  }
  return {};
}

std::optional<client_request> next_range_read(client_request read, const client_reply* reply) {
  auto page = reply != nullptr && reply->status == errc::ok ? protocol::range_page::decode(reply->values.at(0).value)
                                                            : std::nullopt;
  if (!page || page->ended_at().empty())
    return std::nullopt;
  auto query = protocol::range_query::decode(read.value).value();
  query.keys.continue_after(page->ended_at());
  read.value = query.encode();
  return read;
}

} // namespace crema::simulation
