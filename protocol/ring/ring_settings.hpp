// The settings of a ring, as an immutable sorted map. Function libraries make it large, so it stays in its encoded
// form, which copies of the ring share. The encoding is persisted and sent: varint count | (bytes name | bytes text)...
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol {

class byte_reader;
class byte_writer;

/// New texts by name. An empty text removes the setting.
using setting_changes = std::map<std::string, std::string>;

class ring_settings {
public:
  using entry = std::pair<std::string_view, std::string_view>; ///< Valid as long as any copy of these settings.

  /// Fails the reader unless the names ascend.
  static ring_settings read(byte_reader& in);
  void write(byte_writer& out) const;
  ring_settings with(const setting_changes& changes) const;

  /// Empty if there is no such setting.
  std::string_view text_of(std::string_view name) const;
  bool contains(std::string_view name) const { return !text_of(name).empty(); }
  const entry* lower_bound(std::string_view name) const;
  const entry* begin() const { return shared_ ? shared_->entries.data() : nullptr; }
  const entry* end() const { return begin() + size(); }
  size_t size() const { return shared_ ? shared_->entries.size() : 0; }
  bool empty() const { return size() == 0; }

  friend bool operator==(const ring_settings& a, const ring_settings& b) {
    return a.shared_ == b.shared_ || a.encoded() == b.encoded();
  }

private:
  struct content {
    std::string encoded;        // Without the count.
    std::vector<entry> entries; // Views of `encoded`.
  };

  static ring_settings indexed(std::string encoded, size_t count_max);
  std::string_view encoded() const { return shared_ ? shared_->encoded : std::string_view{}; }

  std::shared_ptr<const content> shared_;
};

/// An edit in progress.
struct settings_draft {
  ring_settings before;
  setting_changes changes{};

  std::string_view text_of(const std::string& name) const;
};

} // namespace crema::protocol
