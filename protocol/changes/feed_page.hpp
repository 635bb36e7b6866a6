// What a call of the change feed asks of replicas. It first asks for the *marks* of many partitions at once, which show
// where there is news. It then asks for a *page* of each such partition. All of this is on the wire.
#pragma once

#include "protocol/changes/change.hpp"
#include "protocol/changes/feed_cursor.hpp"

namespace crema::protocol {

/// What one member holds of a partition.
struct feed_mark {
  enum class kind : uint8_t {
    absent = 0,     ///< Nothing.
    unreadable = 1, ///< It is an incomplete owner, has another ring, or is not the serving primary.
    source = 2,     ///< It can give pages.
    hints = 3,      ///< It has writes, but no complete copy.
  };
  static constexpr uint64_t unknown_age = UINT32_MAX;

  kind what = kind::absent;
  /// Leaderless. Nothing: the clock has the hash that the question has named.
  std::optional<dot_clock> clock{};
  dot_clock closed{}; ///< Leaderless: the dots in the clock that stand for lost writes.
  strong::position committed{}, last{};
  /// Strong: no transaction has been prepared here for longer. It may be acknowledged before it is in the log.
  uint64_t prepared_ms = 0;
};
std::string encode_marks(const std::vector<feed_mark>& marks);
std::optional<std::vector<feed_mark>> decode_marks(std::string_view bytes);

struct page_query {
  static constexpr tunable<uint64_t> keys_limit{2000, 1, 6};
  static constexpr tunable<uint64_t> bytes_limit{uint64_t{1} << 20, 30, 3000};

  partition_cursor from{};
  uint64_t keys_max = 1, bytes_max = 1; ///< A page ends with the key that reaches either.
  bool lists = false;                   ///< After the log, the page goes on with the listing.
  bool names_members = false;           ///< See change::members.

  std::string encode() const;
  /// Lowers the two maximums to the limits.
  static std::optional<page_query> decode(std::string_view bytes);
};

/// Why a cursor cannot be continued.
enum class feed_loss : uint8_t { none = 0, trimmed = 1, lost_write = 2, sharded = 3, repaired = 4 };
/// The reason as the end of a sentence.
const char* in_words(feed_loss x);

struct change_page {
  feed_loss loss = feed_loss::none;
  bool is_flushed = false;    ///< The page has met a flush. It has no changes, and `next` lies behind the flush.
  bool has_whole_log = false; ///< No further entry was in the log.
  partition_cursor next{};
  std::vector<change> changes{};

  std::string encode() const;
  static std::optional<change_page> decode(std::string_view bytes);
};

/// Collects the changes of a page up to its limits.
class page_filler {
public:
  page_filler(const page_query& query, change_page& page) : query_(query), page_(page) {}

  bool is_full() const { return page_.changes.size() >= query_.keys_max || bytes_ >= query_.bytes_max; }
  void add(change x) {
    bytes_ += x.bytes();
    page_.changes.push_back(std::move(x));
  }
  /// For the visitor of a listing. @returns false if the page ends before this key or gap.
  bool takes_listed(std::string_view key, size_t stored_bytes);
  /// Counts a listed tombstone.
  void pass_gap() { ++gaps_; }

private:
  const page_query& query_;
  change_page& page_;
  size_t bytes_ = 0, gaps_ = 0, scanned_bytes_ = 0;
};

} // namespace crema::protocol
