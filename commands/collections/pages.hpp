// The pages of large collections. Like keys, they are changed in an overlay that is applied as a whole or not at all.
#pragma once

#include "base/work_meter.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace crema::commands {

/// Thrown from within a command. The whole request then changes nothing, and `error` is its reply.
struct request_aborted {
  std::string error;
};
[[noreturn]] void abort_as_damaged();

/// The most that one request may write, or hold in memory while it combines collections.
constexpr size_t request_bytes_max = size_t{128} << 20;
/// Aborts the request if `bytes` exceeds request_bytes_max.
void check_request_bytes(size_t bytes);

/// The cost of reading a small record or page that the store has in its cache.
constexpr uint64_t stored_read_units = 1000;

class page_source {
public:
  virtual ~page_source() = default;
  /// Aborts the request if the page is missing.
  virtual std::string read_page(const std::string& name);
  /// Returns an id that no tree of the partition has ever had.
  virtual std::string new_tree_id();
  /// The meter of the running request. Every charge may pause the request or throw. By default it only counts.
  virtual work_meter& meter() { return counter_; }

private:
  work_meter counter_;
};

std::string page_name(const std::string& tree_id, uint64_t number);

struct page_change {
  enum class kind : uint8_t { created, changed, erased };
  kind what = kind::changed;
  std::string bytes{};
};

/// An inner node whose children are no longer part of any collection. Their pages have yet to be freed.
struct garbage {
  std::string tree_id;
  uint8_t height = 1;
  std::string node;
};

class page_overlay final : public page_source {
public:
  /// @param is_bounded the overlay belongs to a request, which is aborted if it grows beyond request_bytes_max.
  /// Only such an overlay charges the meter.
  explicit page_overlay(page_source& below, bool is_bounded = true) : below_(below), is_bounded_(is_bounded) {}

  std::string read_page(const std::string& name) override;
  std::string new_tree_id() override { return below_.new_tree_id(); }
  work_meter& meter() override { return below_.meter(); }
  /// As read_page(), but without a copy. The result is valid until the page is changed. Large pages are kept for the
  /// rest of the request, so that repeated lookups beside a large element do not load it again.
  std::shared_ptr<const std::string> share_page(const std::string& name);

  void change(std::string name, page_change x);
  void discard(garbage x) { garbage_.push_back(std::move(x)); }
  /// Moves the changes and the garbage of an overlay that lies on top of this one.
  void absorb(page_overlay& upper);

  bool has(const std::string& name) const { return changes_.contains(name); }
  bool empty() const { return changes_.empty() && garbage_.empty(); }
  size_t bytes() const { return bytes_; }
  size_t created() const { return created_; }
  size_t created_bytes() const { return created_bytes_; }
  bool has_garbage() const { return !garbage_.empty(); }
  /// A page that was created and erased again is not among the changes.
  std::map<std::string, page_change> take_changes();
  std::vector<garbage> take_garbage();

private:
  /// Null if the overlay has no change of the page.
  const std::string* find_changed(const std::string& name) const;
  std::string read_below(const std::string& name);
  void charge(uint64_t units, size_t bytes);

  page_source& below_;
  bool is_bounded_;
  std::map<std::string, page_change> changes_;
  std::vector<garbage> garbage_;
  std::map<std::string, std::shared_ptr<const std::string>> large_; // Pages as they are below.
  size_t bytes_ = 0, created_ = 0, created_bytes_ = 0, large_bytes_ = 0;
};

} // namespace crema::commands
