// The id of a stream entry, and its forms in arguments and in tree keys.
#pragma once

#include "base/result.hpp"
#include "commands/arguments.hpp"
#include "commands/reply.hpp"

#include <optional>
#include <string>
#include <tuple>

namespace crema::commands {

struct stream_id {
  uint64_t ms = 0, sequence = 0;

  static constexpr stream_id max() { return {UINT64_MAX, UINT64_MAX}; }
  /// Parses MS-SEQUENCE or MS.
  static result<stream_id> parse(std::string_view text, uint64_t default_sequence = 0);
  static result<std::vector<stream_id>> parse_all(argument_reader in, work_meter& meter);
  /// Also accepts "-" and "+".
  static result<stream_id> parse_bound(std::string_view text, uint64_t default_sequence = 0);
  /// These two also accept "(" before an id, and return an inclusive bound.
  static result<stream_id> parse_start(std::string_view text);
  static result<stream_id> parse_end(std::string_view text);
  /// The id in the last 16 bytes of a tree key.
  static stream_id from_key(std::string_view key);

  /// Two big-endian numbers, which sort as the ids do.
  std::string key() const;
  std::string text() const { return std::to_string(ms) + "-" + std::to_string(sequence); }
  reply to_reply() const { return reply::bulk(text()); }
  std::optional<stream_id> next() const;
  std::optional<stream_id> previous() const;

  friend bool operator<(stream_id a, stream_id b) { return std::tie(a.ms, a.sequence) < std::tie(b.ms, b.sequence); }
  friend bool operator==(stream_id a, stream_id b) { return a.ms == b.ms && a.sequence == b.sequence; }
};

} // namespace crema::commands
