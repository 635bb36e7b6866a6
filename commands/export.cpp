#include "commands/export.hpp"

#include "commands/collections/consumer_group.hpp"
#include "commands/collections/hash_fields.hpp"
#include "commands/collections/sorted_set.hpp"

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
    if (type == value_type::hash && from_.size() <= ordered_size_max)
      return export_ordered_hash();
    arguments args{type == value_type::list   ? "rpush"
                   : type == value_type::set  ? "sadd"
                   : type == value_type::zset ? "zadd"
                                              : "hset"};
    from_.elements().visit(cursor_, from_.size(), [&](std::string_view key, std::string_view value) {
      if (type == value_type::zset)
        args.push_back(double_text(sorted_set::score_in(value)));
      args.emplace_back(type == value_type::list ? value : member_of(key));
      if (type == value_type::hash)
        args.emplace_back(field_value(value));
      return advance(key.size() + value.size());
    });
    add(args);
  }

  /// Here the cursor counts fields in their order of insertion.
  void export_ordered_hash() {
    std::vector<member_item> fields;
    from_.elements().visit_all([&fields](std::string_view key, std::string_view stored) {
      fields.push_back(
          {std::string{member_of(key)}, std::string{stored.substr(0, stored.size() - field_value(stored).size())}});
      return true;
    });
    sort_by_insertion(fields);
    arguments args{"hset"};
    for (auto has_room = true; has_room && cursor_ < fields.size();) {
      const auto& field = fields[cursor_].member;
      args.insert(args.end(), {field, find_field(from_, field).value_or("")});
      has_room = advance(field.size() + args.back().size());
    }
    add(args);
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

} // namespace crema::commands
