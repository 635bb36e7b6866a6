// The bytes that the RDB reader pulls. The source owns the buffer, so whatever follows an RDB stays available in it.
#pragma once

#include "base/result.hpp"

#include <string_view>

namespace crema::commands::rdb {

class source {
public:
  virtual ~source() = default;
  /// The next bytes that are not consumed yet. Waits for at least one; empty means the end of the input.
  /// The bytes stay valid until the next call of peek().
  virtual result<std::string_view> peek() = 0;
  /// @pre `size` is at most what is left of the last peek().
  virtual void consume(size_t size) = 0;
};

class memory_source : public source {
public:
  explicit memory_source(std::string_view bytes) : rest_(bytes) {}
  result<std::string_view> peek() override { return rest_; }
  void consume(size_t size) override { rest_.remove_prefix(size); }
  std::string_view rest() const { return rest_; }

private:
  std::string_view rest_;
};

} // namespace crema::commands::rdb
