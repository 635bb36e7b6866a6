#include "protocol/modes/strong/reads/divided_read.hpp"

#include "protocol/planted.hpp"
#include "protocol/ring/slot.hpp"

#include <algorithm>

namespace crema::protocol::strong {

namespace {

constexpr size_t divided_bytes_max = size_t{256} << 10, joined_bytes_max = size_t{8} << 20;
constexpr size_t read_pieces_max = 10'000;

} // namespace

void divided_read::piece::append_command_to(std::string& out) const {
  byte_writer to{out};
  if (key.empty())
    return to.raw(command);
  to.varint(2);
  to.bytes(command);
  to.bytes(key);
}

std::optional<divided_read> divided_read::of(std::string_view encoded, uint32_t partitions) {
  if (encoded.size() > divided_bytes_max)
    return std::nullopt;
  byte_reader in{encoded};
  divided_read all;
  auto kind = in.u8();
  all.is_transaction_ = kind != 0;
  all.is_pipeline_ = kind == 2;
  std::vector<std::string_view> args;
  for (auto left = in.varint(); left > 0; --left) {
    auto rest = encoded.substr(encoded.size() - in.left());
    auto count = in.varint();
    if (count == 0 || count > read_pieces_max || all.pieces_.size() + count > read_pieces_max)
      return std::nullopt;
    args.resize(count);
    for (auto& argument : args)
      argument = in.bytes();
    if (all.pieces_.empty())
      all.pieces_.reserve(std::min<uint64_t>(left + count, read_pieces_max));
    if (!in.ok() || !all.add(args, rest.substr(0, rest.size() - in.left()), partitions))
      return std::nullopt;
  }
  if (auto watched = in.varint(); watched != 0 || !in.ok() || all.pieces_.empty())
    return std::nullopt;
  all.no_touch_ = in.left() > 0 && encoded.back() == 0; // The id of a tracking client does not end in a zero byte.
  return all;
}

/// TOUCH is left to the primaries, which report the idle times of keys.
bool divided_read::add(const std::vector<std::string_view>& args, std::string_view encoded, uint32_t partitions) {
  const auto* row = commands::data_commands().find_for(args);
  if (row == nullptr || !row->accepts(args.size()) || !allows_follower_read(*row) || row->has(commands::flag::touches))
    return false;
  auto sums = row->tips == commands::row_terms::tip::sum_by_key;
  if (args.size() > 2 && (sums || row->has(commands::flag::returns_values))) {
    commands_.push_back({args.size() - 1, sums ? reply::kind::integer : reply::kind::array});
    for (size_t i = 1; i < args.size(); ++i)
      pieces_.push_back({partition_of(args[i], partitions), row->name, args[i]});
    return none_of(args, [](std::string_view key) { return key.empty(); });
  }
  std::optional<partition_id> only;
  auto crosses = false;
  row->for_each_key(args, [&](size_t i, unsigned /*use*/) {
    auto next = partition_of(args[i], partitions);
    crosses = crosses || only.value_or(next) != next;
    only = next;
  });
  if (!only || crosses)
    return false;
  commands_.emplace_back();
  pieces_.push_back({*only, encoded});
  return true;
}

/// A newer reply was current when its replica read it, which was after the round began and before the next one begins.
/// The replies behind it may have been outdated by then.
bool divided_read::settle() {
  auto is_newer = [](const piece& x) { return x.is_newer; };
  if (!is_pipeline_ && any_of(pieces_, is_newer))
    return false;
  auto before = settled_commands_;
  for (auto has_newer = false; !has_newer && !is_settled();) {
    auto count = commands_[settled_commands_].pieces;
    has_newer = std::any_of(first_open(), first_open() + static_cast<std::ptrdiff_t>(count), is_newer);
    if (has_newer && count > 1)
      break;
    ++settled_commands_;
    settled_pieces_ += count;
    has_newer = has_newer && !planted(bug::round_settles_later_reads);
  }
  return settled_commands_ > before;
}

std::optional<std::string> divided_read::join_replies() const {
  constexpr size_t head_bytes = 4;
  auto size = head_bytes;
  for (const auto& x : pieces_)
    size += x.reply.size();
  if (size > joined_bytes_max)
    return std::nullopt;
  std::string joined;
  joined.reserve(size);
  byte_writer out{joined};
  if (is_transaction_)
    write_array_head(out, commands_.size());
  auto next = pieces_.begin();
  for (const auto& [count, joined_as] : commands_) {
    if (!joined_as) {
      out.raw((next++)->reply);
      continue;
    }
    if (joined_as == reply::kind::array)
      write_array_head(out, count);
    uint64_t sum = 0;
    for (size_t i = 0; i < count; ++i) {
      byte_reader in{(next++)->reply};
      auto head = read_reply_head(in, 0);
      if (head.what != joined_as)
        return std::nullopt;
      sum += static_cast<uint64_t>(head.number);
      out.raw(in.rest());
    }
    if (joined_as == reply::kind::integer)
      out.raw(encode(reply::integer(static_cast<int64_t>(sum))));
  }
  return joined;
}

} // namespace crema::protocol::strong
