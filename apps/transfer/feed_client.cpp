#include "apps/transfer/feed_client.hpp"

#include "apps/transfer/interrupt.hpp"

#include <fmt/format.h>

#include <utility>

namespace crema::cli {

namespace {

using protocol::change;

uint64_t expiry_in(const resp_reply& x) { return static_cast<uint64_t>(std::max<int64_t>(x.integer, 0)); }

std::optional<change> change_in(std::vector<resp_reply>& fields) {
  auto is = [&fields](std::string_view kind, size_t size) { return fields.size() == size && fields[0].text == kind; };
  if (is("flush", 1))
    return change{change::kind::flush};
  if (fields.size() < 2)
    return std::nullopt;
  change x{change::kind::string, std::move(fields[1].text)};
  if (is("large", 4)) {
    x.members.emplace();
    for (auto& name : fields[3].elements)
      x.members->insert(std::move(name.text));
  }
  if (is("gone", 2) || is("large", 3) || x.members) {
    x.what = fields.size() == 2 ? change::kind::gone : change::kind::large;
    x.owner = fields.size() == 2 ? "" : std::move(fields[2].text);
    return x;
  }
  if (is("string", 4))
    x.values.push_back({std::move(fields[2].text), expiry_in(fields[3])});
  if (is("siblings", 3))
    for (auto& sibling : fields[2].elements)
      if (sibling.elements.size() == 2)
        x.values.push_back({std::move(sibling.elements[0].text), expiry_in(sibling.elements[1])});
  if (!x.values.empty())
    return x;
  using type = commands::value_type;
  for (auto one : {type::list, type::set, type::zset, type::hash, type::stream})
    if (is(commands::type_name(one), 4)) {
      x = {change::kind::collection, std::move(x.key), one, expiry_in(fields[3])};
      for (auto& command : fields[2].elements) {
        auto& words = x.commands.emplace_back();
        for (auto& word : command.elements)
          words.push_back(std::move(word.text));
      }
      return x;
    }
  return std::nullopt;
}

} // namespace

result<feed_batch> read_feed(pipeline& nodes, const std::string& cursor, const command_words& options) {
  constexpr const char* unreadable = "the reply to KV.CHANGES cannot be read: the node is of another release";
  command_words words{"KV.CHANGES", cursor, "UNFILTERED"};
  words.insert(words.end(), options.begin(), options.end());
  auto told = interrupted() ? std::nullopt : nodes.ask(words);
  if (!told)
    return fail(errc::shutting_down, interrupted() ? "interrupted" : nodes.why());
  if (constexpr std::string_view code = "TOOOLD "; told->is_error() && told->text.starts_with(code))
    return fail(errc::behind, told->text.substr(code.size(), told->text.rfind(": begin again") - code.size()));
  if (told->is_error())
    return fail(without_code(told->text));
  auto& fields = told->elements;
  if (fields.size() < 7)
    return fail(unreadable);
  feed_batch batch{std::move(fields[0].text), {}, std::move(fields[2].text), expiry_in(fields[3]), expiry_in(fields[4]),
                   std::move(fields[5].text), {}};
  for (auto& name : fields[6].elements)
    batch.unread.insert(std::move(name.text));
  for (auto& item : fields[1].elements) {
    auto x = change_in(item.elements);
    if (!x)
      return fail(unreadable);
    batch.changes.push_back(std::move(*x));
  }
  return batch;
}

collection_part part_of(change& collection) {
  return {std::string{commands::type_name(collection.type)},
          1,
          true,
          false,
          collection.expires_at,
          std::move(collection.commands)};
}

result<void> require_feeds(pipeline& nodes, const std::vector<bucket_facts>& buckets, const std::string& what) {
  auto has_none = none_of(buckets, [](const bucket_facts& b) { return b.has_feed(); });
  for (const auto& b : buckets) {
    if (b.has_feed())
      continue;
    auto found = has_none || !nodes.select(b.name) ? std::nullopt : nodes.ask({"RANDOMKEY"});
    if (!has_none && !found)
      return fail(errc::shutting_down, nodes.why());
    if (has_none || found->what != resp_reply::kind::nil)
      return fail(fmt::format("bucket {0} has no change feed, which {1} needs (allowed: crema ctl bucket set {0} "
                              "keep_changes_s=3600, or --bucket with others)",
                              b.name, what));
  }
  return {};
}

} // namespace crema::cli
