// A stream in an RDB is its nodes, its counters and its groups. A node is a base id and a listpack:
//
//   live entries | deleted entries | number of fields | fields... | 0 | entries...
//   entry: flags | ms - base | sequence - base | values..., or their number and fields with values | number of items
#include "commands/metered.hpp"
#include "commands/rdb/format.hpp"
#include "commands/rdb/value_reader.hpp"

namespace crema::commands::rdb {

namespace {

class stream_reader {
public:
  stream_reader(input& in, visitor& out, uint8_t encoding) : in_(in), out_(out), encoding_(encoding) {}

  result<void> read() {
    CREMA_TRY(auto nodes, in_.length());
    for (; nodes > 0; --nodes)
      CREMA_CHECK(read_node());
    CREMA_CHECK(read_counters());
    CREMA_TRY(auto groups, in_.length());
    for (; groups > 0; --groups)
      CREMA_CHECK(read_group());
    if (!groups_.finish(in_.meter()))
      return in_.damaged("a consumer group occurs twice");
    return encoding_ >= code::stream_4 ? skip_producers() : result<void>{};
  }

private:
  /// XADD cannot take more.
  static constexpr uint64_t fields_max = uint64_t{1} << 19;

  struct delivery {
    stream_id id;
    uint64_t time_ms;
    uint64_t count : 63;
    uint64_t is_taken : 1; ///< A consumer has been found.
  };

  unexpected damaged_node() { return in_.damaged("a node of a stream is inconsistent"); }

  result<uint64_t> next_count(packed& node, uint64_t most) {
    auto number = node.next().number().value_or(-1);
    if (number < 0 || static_cast<uint64_t>(number) > most)
      return damaged_node();
    return static_cast<uint64_t>(number);
  }

  result<void> read_node() {
    CREMA_CHECK(in_.string(text_));
    if (text_.size() != sizeof(stream_id))
      return damaged_node();
    auto base = stream_id::from_key(text_);
    CREMA_CHECK(in_.string(text_));
    auto node = packed::open(packed::kind::listpack, text_, in_.meter());
    if (!node)
      return damaged_node();
    CREMA_TRY(auto live, next_count(*node, node->left()));
    CREMA_TRY(auto deleted, next_count(*node, node->left()));
    CREMA_TRY(auto fields, next_count(*node, std::min(node->left(), fields_max)));
    base_fields_.resize(fields);
    for (auto& field : base_fields_)
      field = node->next();
    CREMA_CHECK(next_count(*node, 0));
    auto expected = length_ + live;
    for (auto count = live + deleted; count > 0; --count)
      CREMA_CHECK(read_entry(*node, base));
    if (node->left() > 0 || length_ != expected)
      return damaged_node();
    return {};
  }

  result<void> read_entry(packed& node, stream_id base) {
    auto start = node.left();
    auto flags = node.next().number(), ms = node.next().number(), sequence = node.next().number();
    if (!flags || !ms || !sequence)
      return damaged_node();
    auto has_same_fields = (*flags & entry_has_same_fields) != 0;
    CREMA_TRY(auto count, has_same_fields ? base_fields_.size() : next_count(node, fields_max));
    if (count == 0 || count > node.left())
      return damaged_node();
    words_.clear();
    words_.reserve(2 * count);
    for (size_t i = 0; i < count; ++i) {
      words_.push_back(has_same_fields ? base_fields_[i] : node.next());
      words_.push_back(node.next());
    }
    auto items = static_cast<int64_t>(start - node.left());
    if (node.next().number() != items)
      return damaged_node();
    if ((*flags & entry_is_deleted) != 0)
      return {};
    stream_id id{base.ms + static_cast<uint64_t>(*ms), base.sequence + static_cast<uint64_t>(*sequence)};
    if (!(top_ < id))
      return in_.damaged("the ids of a stream do not increase");
    top_ = id;
    if (length_++ == 0)
      first_ = id;
    texts_.clear();
    for (auto& word : words_)
      metered_push(in_.meter(), texts_, word.text());
    return out_.stream_entry(id, texts_);
  }

  result<stream_id> read_id() {
    CREMA_TRY(auto ms, in_.length());
    CREMA_TRY(auto sequence, in_.length());
    return stream_id{ms, sequence};
  }

  result<stream_id> read_raw_id() { return in_.fixed(sizeof(stream_id)).transform(stream_id::from_key); }

  result<uint64_t> read_time() {
    CREMA_TRY(auto time, in_.time_ms());
    return static_cast<uint64_t>(std::max<int64_t>(time, 0));
  }

  /// Redis does not keep the last two counters within the bounds that XSETID demands, so they are clamped.
  result<void> read_counters() {
    auto& x = counters_;
    CREMA_TRY(x.length, in_.length());
    CREMA_TRY(x.last_id, read_id());
    if (encoding_ >= code::stream_2) {
      CREMA_CHECK(read_id()); // The first id.
      CREMA_TRY(x.max_deleted_id, read_id());
      CREMA_TRY(x.entries_added, in_.length());
    }
    if (x.length != length_ || x.last_id < top_)
      return in_.damaged("the length or the last id of a stream does not fit its entries");
    x.max_deleted_id = std::min(x.max_deleted_id, x.last_id);
    x.entries_added = std::clamp<uint64_t>(x.entries_added, length_, INT64_MAX);
    return out_.stream_state(x);
  }

  /// The first format lacks the number. Redis then assumes that no entry was ever deleted.
  result<int64_t> read_entries_read(stream_id last_id) {
    if (encoding_ >= code::stream_2)
      return in_.length().transform([](uint64_t x) { return static_cast<int64_t>(x); });
    if (length_ == 0 || last_id == counters_.last_id)
      return static_cast<int64_t>(length_);
    return last_id < first_ ? 0 : last_id == first_ ? 1 : -1;
  }

  result<void> read_group() {
    CREMA_CHECK(in_.string(text_));
    groups_.add(text_);
    CREMA_TRY(auto last_id, read_id());
    CREMA_TRY(auto entries_read, read_entries_read(last_id));
    CREMA_CHECK(out_.stream_group(text_, last_id, entries_read >= 0 ? std::optional{entries_read} : std::nullopt));
    CREMA_CHECK(read_deliveries());
    CREMA_TRY(auto consumers, in_.length());
    for (; consumers > 0; --consumers)
      CREMA_CHECK(read_consumer());
    if (!consumers_.finish(in_.meter()))
      return in_.damaged("a consumer occurs twice");
    CREMA_TRY(auto unowned, encoding_ >= code::stream_5 ? in_.length() : uint64_t{0});
    for (auto i = unowned; i > 0; --i)
      CREMA_CHECK(take_delivery());
    if (!all_of(deliveries_, [](const delivery& x) { return x.is_taken != 0; }))
      return in_.damaged("a pending entry has no consumer");
    if (unowned == 0)
      return {};
    return report_unsupported(in_, out_, unsupported_item::kind::unowned_pending,
                              "a consumer group with entries that XNACK has released");
  }

  result<void> read_deliveries() {
    deliveries_.clear();
    CREMA_TRY(auto count, in_.length());
    for (; count > 0; --count) {
      CREMA_TRY(auto id, read_raw_id());
      CREMA_TRY(auto time, read_time());
      CREMA_TRY(auto times, in_.length());
      metered_push(in_.meter(), deliveries_, {id, time, std::min<uint64_t>(times, INT64_MAX) & INT64_MAX, 0});
    }
    metered_sort(in_.meter(), deliveries_, 0, [](const auto& a, const auto& b) { return a.id < b.id; });
    return {};
  }

  /// A second delivery with the same id is never found, so it fails the group.
  result<delivery> take_delivery() {
    CREMA_TRY(auto id, read_raw_id());
    auto found =
        std::partition_point(deliveries_.begin(), deliveries_.end(), [id](const auto& x) { return x.id < id; });
    if (found == deliveries_.end() || found->id != id || found->is_taken != 0)
      return in_.damaged("a consumer has an entry that is not pending, or that another consumer has");
    found->is_taken = 1;
    return *found;
  }

  result<void> read_consumer() {
    CREMA_CHECK(in_.string(text_));
    consumers_.add(text_);
    CREMA_TRY(auto seen_ms, read_time());
    CREMA_TRY(auto active_ms, encoding_ >= code::stream_3 ? read_time() : seen_ms);
    CREMA_CHECK(out_.stream_consumer(text_, seen_ms, active_ms));
    CREMA_TRY(auto count, in_.length());
    for (; count > 0; --count) {
      CREMA_TRY(auto x, take_delivery());
      CREMA_CHECK(out_.stream_pending(x.id, x.time_ms, x.count));
    }
    return {};
  }

  /// Two settings, each producer with its message ids and their entries, and two statistics.
  result<void> skip_producers() {
    CREMA_CHECK(in_.skip_lengths(2));
    CREMA_TRY(auto producers, in_.length());
    auto has_messages = false;
    for (; producers > 0; --producers) {
      CREMA_CHECK(in_.skip_string());
      CREMA_TRY(auto messages, in_.length());
      for (; messages > 0; --messages) {
        has_messages = true;
        CREMA_CHECK(in_.skip_string());
        CREMA_CHECK(read_id());
      }
    }
    CREMA_CHECK(in_.skip_lengths(2));
    if (!has_messages)
      return {};
    return report_unsupported(in_, out_, unsupported_item::kind::stream_idempotency,
                              "a stream with the message ids of idempotent producers");
  }

  input& in_;
  visitor& out_;
  uint8_t encoding_;
  std::string text_;
  std::vector<packed_element> base_fields_, words_;
  std::vector<std::string_view> texts_;
  uint64_t length_ = 0;
  stream_id first_, top_;
  stream_counters counters_;
  std::vector<delivery> deliveries_; // The pending entries of the current group, sorted.
  distinct_names groups_, consumers_;
};

} // namespace

result<void> read_stream(input& in, visitor& out, uint8_t encoding) { return stream_reader{in, out, encoding}.read(); }

} // namespace crema::commands::rdb
