// A reply that is written in steps. The next step is made when the socket has taken the last one, so a reply of any
// size keeps the other clients of the thread waiting for only a few milliseconds.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace crema::gateway::resp {

class reply_steps {
public:
  static constexpr size_t step_bytes = size_t{1} << 20;
  /// Appends to `out` until its size has reached `until`. A step must not end inside a line of RESP, except in the
  /// content of a bulk string. @returns true if the part is complete.
  using part = std::function<bool(std::string& out, size_t until)>;

  /// @param bytes the memory that the part holds.
  void add(part x, size_t bytes) {
    parts_.push_back(std::move(x));
    bytes_ += bytes;
  }
  void add(std::string text) {
    bytes_ += text.size();
    parts_.emplace_back([whole = std::move(text)](std::string& out, size_t /*until*/) {
      out += whole;
      return true;
    });
  }
  /// Shows each further step to `observer`.
  void observe(std::function<void(std::string_view)> observer) { observer_ = std::move(observer); }

  /// @returns true if the reply is complete.
  bool write_next(std::string& out) {
    auto start = out.size(), until = start + step_bytes;
    while (next_ < parts_.size() && out.size() < until && parts_[next_](out, until))
      parts_[next_++] = nullptr;
    if (observer_)
      observer_(std::string_view{out}.substr(start));
    return next_ == parts_.size();
  }
  size_t bytes() const { return bytes_; }

private:
  std::vector<part> parts_;
  size_t next_ = 0, bytes_ = 0;
  std::function<void(std::string_view)> observer_;
};

} // namespace crema::gateway::resp
