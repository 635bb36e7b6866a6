// Reads the arguments of a command, and words the errors as Redis does. The gateway has views into its input and the
// primary has strings; both use the same parsers through this reader.
#pragma once

#include "base/result.hpp"
#include "base/text.hpp"

#include <cassert>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace crema::commands {

/// The name of the command comes first, as the client sent it.
using arguments = std::vector<std::string>;
using argument_views = std::vector<std::string_view>;

unexpected syntax_error();
unexpected wrong_arity(std::string_view command);
unexpected invalid_expiry(std::string_view command);
unexpected too_large_a_reply();
result<int64_t> parse_integer(std::string_view text);
/// @param error replaces both the error for a text that is no integer and the error for one outside the range.
result<int64_t> parse_in_range(std::string_view text, int64_t least, int64_t most, std::string_view error = {});
/// Accepts zero, as Redis does.
result<int64_t> parse_positive(std::string_view text);
result<uint64_t> parse_cursor(std::string_view text);
unexpected unknown_subcommand(std::string_view command, std::string_view subcommand);

class argument_reader {
public:
  /// @param first the index of the first argument to read. `args` outlives the reader.
  argument_reader(const arguments& args, size_t first) : strings_(args.data()), size_(args.size()), next_(first) {}
  argument_reader(const argument_views& args, size_t first) : views_(args.data()), size_(args.size()), next_(first) {}

  std::string_view command() const { return at(0); }
  bool more() const { return next_ < size_; }
  size_t position() const { return next_; }
  size_t left() const { return more() ? size_ - next_ : 0; }
  void skip(size_t count) { next_ += count; }
  /// @pre more()
  std::string_view next() { return at(next_++); }
  /// Consumes the next argument if it is this option, in any case.
  bool take(std::string_view option) { return take_if(option, 0); }
  /// As take(), but only if a value follows, which next() then returns.
  bool take_with_value(std::string_view option, size_t values = 1) { return take_if(option, values); }

private:
  std::string_view at(size_t i) const {
    assert(views_ != nullptr || strings_ != nullptr);
    return views_ != nullptr ? views_[i] : std::string_view{strings_[i]};
  }
  bool take_if(std::string_view option, size_t values) {
    auto taken = next_ + values < size_ && iequals(at(next_), option);
    next_ += taken ? 1 : 0;
    return taken;
  }

  const std::string* strings_ = nullptr;
  const std::string_view* views_ = nullptr;
  size_t size_, next_;
};

/// How long a value lives. At most one member is set; with neither it does not expire.
struct lifetime {
  uint64_t ttl_ms = 0;
  expiry_ms expires_at = 0;

  expiry_ms deadline_ms(uint64_t now_ms) const { return ttl_ms != 0 ? now_ms + ttl_ms : expires_at; }
};

/// The option EX, PX, EXAT or PXAT with its number, or a word in its place such as KEEPTTL.
class expiry_option {
public:
  enum class kind : uint8_t { none, ex, px, exat, pxat, word };
  expiry_option() = default;
  expiry_option(kind what, std::string_view number) : what_(what), number_(number) {}

  /// Consumes the option if it comes next. As in Redis, only the same option may be given again.
  /// @param word the option without a number that the command has; may be empty.
  bool take_from(argument_reader& in, std::string_view word = {});
  bool given() const { return what_ != kind::none; }
  bool is_word() const { return what_ == kind::word; }
  /// Checks the number. A moment in the past is valid.
  result<lifetime> to_lifetime(std::string_view command, uint64_t now_ms) const;

private:
  kind what_ = kind::none;
  std::string_view number_;
};

} // namespace crema::commands
