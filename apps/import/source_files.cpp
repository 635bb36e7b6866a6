#include "apps/import/source_files.hpp"

#include "apps/import/log_reader.hpp"
#include "commands/rdb/format.hpp"

#include <fmt/format.h>
#include <xxhash.h>

namespace crema::cli::importer {

namespace {

/// A server with `rdbchecksum no` writes zero.
result<bool> ends_like_an_rdb(const byte_file& file) {
  constexpr size_t checksum_bytes = 8;
  file_source in{file};
  uint64_t computed = 0;
  char last = 0;
  std::string stored;
  CREMA_CHECK(read_bytes(in, file.size - checksum_bytes, [&](std::string_view bytes) {
    computed = commands::rdb::checksum(bytes, computed);
    last = bytes.back();
    return result<void>{};
  }));
  CREMA_CHECK(read_bytes(in, checksum_bytes, [&stored](std::string_view bytes) {
    stored += bytes;
    return result<void>{};
  }));
  auto checksum = commands::rdb::little_endian(stored);
  return static_cast<uint8_t>(last) == commands::rdb::code::end && (checksum == computed || checksum == 0);
}

/// A record in an unknown form can lead the reader past the end of a whole file.
unexpected explained(const failure& cause, const byte_file& file) {
  auto place = cause.text.find(" (at byte");
  if (cause.why != errc::incomplete || place == std::string::npos || !ends_like_an_rdb(file).value_or(false))
    return unexpected{cause};
  return fail("the RDB has its proper end, but a record in it is damaged or has a form that crema does not know" +
              cause.text.substr(place));
}

/// True if no command follows the RDB that ends at `offset`. Redis ignores what may be there: padding, or the 40 digits
/// that end a diskless transfer to `redis-cli --rdb -`.
result<bool> is_only_an_rdb(const byte_file& file, uint64_t offset) {
  constexpr size_t mark_bytes = 40;
  file_source in{file, offset};
  CREMA_TRY(auto rest, in.peek());
  if (!rest.empty() && (rest[0] == '*' || rest[0] == '#'))
    return false;
  if (commands::rdb::has_file_header(rest) ||
      commands::rdb::has_file_header(rest.substr(std::min(mark_bytes, rest.size()))))
    return fail(fmt::format("a second RDB begins at offset {} (allowed: each file as an argument of its own)", offset));
  return rest.size() == file.size - offset && !rest.contains("\r\n");
}

} // namespace

result<uint64_t> read_source_file(const byte_file& file, source_handler& out,
                                  const std::function<result<void>(uint64_t)>& after_record,
                                  const std::optional<std::string>& sort_dir, heat_tier tier) {
  file_source in{file};
  CREMA_TRY(auto start, in.peek());
  if (commands::rdb::has_file_header(start)) {
    auto read = sort_dir ? read_rdb_sorted(in, out, *sort_dir, after_record, tier)
                         : read_rdb(in, out, [&] { return after_record(in.offset()); });
    if (!read)
      return explained(read.error(), file);
    CREMA_TRY(auto is_over, is_only_an_rdb(file, in.offset()));
    if (is_over)
      return file.size;
  }
  out.on_log();
  auto complete = in.offset();
  for (auto in_multi = false; in.offset() < file.size;) {
    auto offset = in.offset();
    auto command = read_command(in);
    if (!command)
      return fail(fmt::format("the command at offset {} is damaged: {} ('redis-check-aof --fix' cuts a copy there)",
                              offset, command.error().text));
    if (!*command)
      break;
    in_multi = is_in_multi_after(**command, in_multi);
    complete = in_multi ? complete : in.offset();
    if (!(*command)->empty())
      CREMA_CHECK(out.on_command(std::move(**command)));
    CREMA_CHECK(after_record(in.offset()));
  }
  return complete;
}

result<std::string> fingerprint_of(const std::vector<byte_file>& files) {
  std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> state{XXH3_createState(), XXH3_freeState};
  XXH3_64bits_reset(state.get());
  for (const auto& file : files) {
    file_source in{file};
    CREMA_CHECK(read_bytes(in, file.size, [&state](std::string_view bytes) {
      XXH3_64bits_update(state.get(), bytes.data(), bytes.size());
      return result<void>{};
    }));
  }
  return fmt::format("a file with the hash {:016x}", XXH3_64bits_digest(state.get()));
}

} // namespace crema::cli::importer
