// Where one replica of a partition keeps its keys and its log.
#pragma once

#include "base/key_span.hpp"
#include "base/listed_range.hpp"
#include "protocol/data/dot_clock.hpp"
#include "protocol/modes/strong/log/log_message.hpp"
#include "protocol/modes/strong/records.hpp"

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol::strong {

/// What is written between two reads takes effect together, or not at all.
class log_store {
public:
  virtual ~log_store() = default;

  /// The record of a key or page; empty: nothing. Like all reads it sees everything that was written before.
  virtual std::string read(const std::string& key) = 0;
  /// Like read(), but returns nothing instead of waiting for the disk. The record and its neighbours are then loaded.
  virtual std::optional<std::string> read_if_loaded(const std::string& name) { return read(name); }
  /// Visits the keys and gaps (base/listed_range.hpp) after `after` in their order, until `visit` returns false.
  virtual void scan(const std::string& after,
                    const std::function<bool(std::string_view key, std::string_view object)>& visit) = 0;
  /// The same for one of several short scans.
  virtual void probe(const std::string& after, scan_series& /*series*/,
                     const std::function<bool(std::string_view, std::string_view)>& visit) {
    scan(after, visit);
  }
  /// The same for a span, in its direction. @param expected_keys about how many the visitor wants.
  virtual void scan_span(const key_span& keys, size_t /*expected_keys*/, const span_visitor& visit) {
    visit_span(keys, [this](const span_visitor& offer) { scan({}, offer); }, visit);
  }
  /// Scans from the first key on, but stops and returns false instead of waiting for the disk.
  virtual bool scan_if_loaded(const std::function<bool(std::string_view, std::string_view)>& visit) {
    scan({}, visit);
    return true;
  }
  /// Like scan(), for pages. @param after a page's name, or empty.
  virtual void scan_pages(const std::string& after,
                          const std::function<bool(std::string_view name, std::string_view object)>& visit) = 0;
  /// The same for all records, in the order of name_precedes().
  void scan_all(const std::string& after, const std::function<bool(std::string_view, std::string_view)>& visit) {
    auto goes_on = true;
    if (!is_page_name(after))
      scan(after, [&](std::string_view key, std::string_view object) { return goes_on = visit(key, object); });
    if (goes_on)
      scan_pages(is_page_name(after) ? after : "", visit);
  }
  /// Visits the entries of the log within `ranges` (`replica` is the term), in order, until `visit` returns false.
  virtual void scan_log(const std::vector<dot_range>& ranges,
                        const std::function<bool(position at, std::string_view record)>& visit) = 0;
  /// Visits the keys, or the pages if `first` names one, from `first` on, as they were when the function was made.
  using snapshot = std::function<void(const std::string& first,
                                      const std::function<bool(std::string_view key, std::string_view object)>& visit)>;
  virtual snapshot take_snapshot() = 0;

  /// The object may be a patch of a page.
  virtual void put(const key_state& x) = 0;
  virtual void log(position at, const std::string& record) = 0;
  /// Removes the entries of one `term` from `first` to `last`.
  virtual void remove_log(uint64_t term, uint64_t first, uint64_t last) = 0;
  /// Remembers that the key expires at `due_ms`, until it is said that it is gone.
  virtual void add_due(uint64_t due_ms, const std::string& key) = 0;
  virtual void remove_due(uint64_t due_ms, const std::string& key) = 0;
  using due_key = std::pair<uint64_t, std::string>;
  /// Visits the due entries from `first` on, the earliest first.
  virtual void scan_due(const due_key& first,
                        const std::function<bool(uint64_t due_ms, const std::string& key)>& visit) = 0;
  // These two are for chores. They return false if this thread must not wait for the disk. The chore then has to ask
  // for another step, which runs where it may.
  virtual bool try_scan_due(const due_key& first, const std::function<bool(uint64_t, const std::string&)>& visit) {
    scan_due(first, visit);
    return true;
  }
  /// Brings these keys into memory, all at the same time.
  virtual bool try_load(const std::vector<std::string_view>& /*keys*/) { return true; }
  /// Removes all keys, pages and due entries. The cost does not depend on their number.
  virtual void purge() = 0;
  /// Removes all keys and pages, and the log.
  virtual void clear() = 0;
  /// Replaces what log_copy has to know at the next start.
  virtual void save(const std::string& state) = 0;
  /// From the next save() on, a start is not to doubt this copy for a crash of the machine that lies in the past.
  virtual void trust() {}
  /// From the next save() on, these are the lost records that a start finds.
  virtual void set_lost(const key_ranges& /*points*/) {}
};

} // namespace crema::protocol::strong
