#include "commands/collections/stream_id.hpp"

#include "base/bytes.hpp"

namespace crema::commands {

result<stream_id> stream_id::parse(std::string_view text, uint64_t default_sequence) {
  auto dash = text.find('-');
  auto ms = parse_cursor(text.substr(0, dash));
  auto sequence = dash == std::string_view::npos ? default_sequence : parse_cursor(text.substr(dash + 1));
  if (!ms || !sequence)
    return fail("ERR Invalid stream ID specified as stream command argument");
  return stream_id{*ms, *sequence};
}

result<std::vector<stream_id>> stream_id::parse_all(argument_reader in, work_meter& meter) {
  std::vector<stream_id> ids;
  while (in.more()) {
    meter.charge(100);
    CREMA_TRY(ids.emplace_back(), parse(in.next()));
  }
  return ids;
}

result<stream_id> stream_id::parse_bound(std::string_view text, uint64_t default_sequence) {
  return text == "-" ? stream_id{} : text == "+" ? max() : parse(text, default_sequence);
}

result<stream_id> stream_id::parse_start(std::string_view text) {
  if (text.size() < 2 || text[0] != '(')
    return parse_bound(text);
  CREMA_TRY(auto id, parse(text.substr(1)));
  if (auto after = id.next())
    return *after;
  return fail("ERR invalid start ID for the interval");
}

result<stream_id> stream_id::parse_end(std::string_view text) {
  if (text.size() < 2 || text[0] != '(')
    return parse_bound(text, UINT64_MAX);
  CREMA_TRY(auto id, parse(text.substr(1), UINT64_MAX));
  if (auto before = id.previous())
    return *before;
  return fail("ERR invalid end ID for the interval");
}

stream_id stream_id::from_key(std::string_view key) {
  protocol::byte_reader in{key.substr(key.size() - std::min(key.size(), sizeof(stream_id)))};
  return {in.be64(), in.be64()};
}

std::string stream_id::key() const {
  std::string bytes;
  protocol::byte_writer out{bytes};
  out.be64(ms);
  out.be64(sequence);
  return bytes;
}

std::optional<stream_id> stream_id::next() const {
  if (*this == max())
    return std::nullopt;
  return stream_id{sequence == UINT64_MAX ? ms + 1 : ms, sequence + 1};
}

std::optional<stream_id> stream_id::previous() const {
  if (*this == stream_id{})
    return std::nullopt;
  return stream_id{sequence == 0 ? ms - 1 : ms, sequence - 1};
}

} // namespace crema::commands
