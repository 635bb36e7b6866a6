#include "commands/export.hpp"

#include "commands/collections/consumer_group.hpp"
#include "commands/collections/hash_fields.hpp"
#include "commands/collections/sorted_set.hpp"

#include <map>

namespace crema::commands {

namespace {

/// A part has at least one element, which may be larger than the limit on bytes.
constexpr protocol::tunable<uint64_t> exported_elements_max{1000, 1, 5};
constexpr size_t exported_bytes_max = size_t{1} << 20;

/// The cursor is a rank in the first tree. A stream goes on with one step for its counters, and then with the ranks of
/// its second tree, in which the groups come first.
class exporter {
public:
  exporter(collection from, uint64_t cursor) : from_(std::move(from)), cursor_(cursor) {}

  reply run() {
    auto end = from_.size();
    if (from_.type() == value_type::stream) {
      end += 1 + from_.index().size();
      export_stream();
    } else if (from_.type() == value_type::hash) {
      export_hash();
    } else {
      export_members();
    }
    return reply::array_of(reply::count(cursor_ < end ? cursor_ : 0), commands_.take());
  }

private:
  void add(const arguments& args) {
    reply_items words{from_.meter()};
    for (const auto& word : args)
      words.add(word);
    commands_.add(words.take());
  }

  /// Counts an element. @returns whether the part has room for another one.
  bool advance(size_t bytes) {
    ++cursor_;
    bytes_ += bytes;
    return ++count_ < exported_elements_max() && bytes_ < exported_bytes_max;
  }

  void export_members() {
    auto type = from_.type();
    arguments args{type == value_type::list ? "rpush" : type == value_type::set ? "sadd" : "zadd"};
    from_.elements().visit(cursor_, from_.size(), [&](std::string_view key, std::string_view value) {
      if (type == value_type::zset)
        args.push_back(double_text(sorted_set::score_in(value)));
      args.emplace_back(type == value_type::list ? value : member_of(key));
      return advance(key.size() + value.size());
    });
    add(args);
  }

  void export_hash() {
    auto is_first = cursor_ == 0;
    arguments values{"hset"};
    std::map<expiry_ms, arguments> expiring;
    visit_fields([&](std::string_view field, std::string_view value, std::optional<expiry_ms> deadline) {
      if (deadline) {
        values.emplace_back(field);
        values.emplace_back(value);
        if (*deadline != 0)
          expiring[*deadline].emplace_back(field);
      }
      return advance(field.size() + value.size());
    });
    auto earliest = is_first && cursor_ < from_.size() ? earliest_field_deadline(from_) : 0;
    if (earliest != 0 || (is_first && values.size() == 1)) // A first part is never empty.
      add_deadline(std::max<expiry_ms>(earliest, 1), arguments(1));
    if (values.size() > 1)
      add(values);
    for (auto& [deadline, fields] : expiring)
      add_deadline(deadline, std::move(fields));
  }

  void add_deadline(expiry_ms deadline, arguments fields) {
    fields.insert(fields.begin(), {"hpexpireat", std::to_string(deadline), "fields", std::to_string(fields.size())});
    add(fields);
  }

  /// An expired field comes without a deadline. In a small hash the cursor counts fields in their order of insertion.
  template <class Visit>
  void visit_fields(const Visit& visit) {
    if (from_.size() > ordered_size_max) {
      deadline_cursor deadlines{from_};
      from_.elements().visit(cursor_, from_.size(), [&](std::string_view key, std::string_view stored) {
        return visit(member_of(key), field_value(stored), deadlines.deadline_of(key));
      });
      return;
    }
    std::vector<member_item> fields;
    from_.elements().visit_all([&fields](std::string_view key, std::string_view stored) {
      fields.push_back(
          {std::string{member_of(key)}, std::string{stored.substr(0, stored.size() - field_value(stored).size())}});
      return true;
    });
    sort_by_insertion(fields);
    auto has_deadlines = from_.index().size() > 0;
    for (auto has_room = true; has_room && cursor_ < fields.size();) {
      const auto& field = fields[cursor_].member;
      has_room = visit(field, find_field(from_, field).value_or(""),
                       has_deadlines ? field_deadline(from_, field) : std::optional<expiry_ms>{0});
    }
  }

  void export_stream() {
    stream x{from_};
    auto has_room = true;
    while (has_room && cursor_ < x.size()) {
      auto one = std::move(x.entries({cursor_, cursor_ + 1}).items.front());
      arguments args{"xadd", one.items[0].text};
      for (const auto& word : one.items[1].items)
        args.push_back(word.text);
      add(args);
      has_room = advance(one.bytes());
    }
    if (has_room && cursor_ == x.size()) {
      if (x.size() == 0) // XSETID needs an existing stream.
        add({"xadd", "maxlen", "0", "0-1", "", ""});
      add({"xsetid", x.last_id.text(), "entriesadded", std::to_string(x.entries_added), "maxdeletedid",
           std::min(x.max_deleted_id, x.last_id).text()});
      has_room = advance(0);
    }
    while (has_room && cursor_ <= x.size() + x.index().size()) {
      auto before = commands_.bytes();
      if (auto args = consumer_group::export_record(x, cursor_ - x.size() - 1); !args.empty())
        add(args);
      has_room = advance(commands_.bytes() - before);
    }
  }

  collection from_;
  uint64_t cursor_;
  uint64_t count_ = 0;
  size_t bytes_ = 0;
  reply_items commands_{from_.meter()};
};

} // namespace

reply export_collection(keyspace& keys, const std::string& key, uint64_t cursor) {
  return exporter{collection{keys, key, *keys.find(key)}, cursor}.run();
}

uint64_t export_commands(keyspace& keys, const std::string& key, uint64_t cursor, std::vector<arguments>& all) {
  auto part = export_collection(keys, key, cursor);
  for (auto& command : part.items[1].items) {
    auto& words = all.emplace_back();
    for (auto& word : command.items)
      words.push_back(std::move(word.text));
  }
  return static_cast<uint64_t>(part.items[0].number);
}

result<reply> export_deadlines(const arguments& hscan, keyspace& keys) {
  CREMA_TRY(auto hash, collection::open(keys, hscan[1], value_type::hash));
  reply_items found{keys.meter()};
  if (earliest_field_deadline(hash) == 0)
    return found.take();
  CREMA_TRY(auto page, scan_members(hscan, keys, value_type::hash));
  for (const auto& x : page.items)
    if (auto deadline = field_deadline(hash, x.member).value_or(0); deadline != 0) {
      found.add(x.member);
      found.add(reply::count(deadline));
    }
  return found.take();
}

} // namespace crema::commands
