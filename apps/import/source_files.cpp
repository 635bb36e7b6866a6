#include "apps/import/source_files.hpp"

#include "apps/import/findings.hpp"
#include "apps/import/key_sorter.hpp"
#include "apps/import/log_reader.hpp"
#include "config/json_reader.hpp"

#include <fmt/format.h>
#include <xxhash.h>

#include <filesystem>
#include <iomanip>
#include <sstream>

namespace crema::cli::importer {

namespace {

namespace fs = std::filesystem;

result<fs::path> manifest_in(const fs::path& directory) {
  std::vector<fs::path> found;
  std::error_code error;
  for (fs::directory_iterator at{directory, error}, end; !error && at != end; at.increment(error))
    if (at->path().extension() == ".manifest" && at->path().filename().string().rfind("temp-", 0) != 0)
      found.push_back(at->path());
  if (error)
    return fail("cannot read " + directory.string() + ": " + error.message());
  if (found.size() != 1)
    return fail(
        fmt::format("{} has {} manifests (allowed: an append-only directory such as appendonlydir, its manifest, "
                    "or a file such as dump.rdb)",
                    directory.string(), found.size()));
  return found.front();
}

/// A line is "file NAME seq N type b|i|h", for the base, an increment, or history that awaits its deletion.
result<std::vector<byte_file>> open_manifest(const fs::path& manifest, const std::string& spool_dir) {
  CREMA_TRY(auto listing, byte_file::open(manifest, spool_dir));
  file_source in{listing};
  std::vector<byte_file> files;
  auto has_base = false;
  while (in.offset() < listing.size) {
    CREMA_TRY(auto line, read_line(in));
    if (!line)
      return fail(manifest.string() + " ends in the middle of a line");
    if (line->empty() || line->front() == '#')
      continue;
    std::map<std::string, std::string> fields;
    std::istringstream words{*line};
    for (std::string name, value; words >> name >> std::quoted(value);)
      fields[name] = value;
    const auto &name = fields["file"], &type = fields["type"];
    if (name.empty() || name.find('/') != std::string::npos || (type != "b" && type != "i" && type != "h") ||
        (type == "b" && std::exchange(has_base, true)))
      return fail(fmt::format("{} has an invalid line: {}", manifest.string(), config::quoted(*line)));
    if (type == "h")
      continue;
    CREMA_TRY(auto file, byte_file::open(manifest.parent_path() / name, spool_dir));
    files.insert(type == "b" ? files.begin() : files.end(), std::move(file));
  }
  if (files.empty())
    return fail(manifest.string() + " names no files");
  return files;
}

result<void> check_format(const byte_file& file) {
  file_source in{file};
  CREMA_TRY(auto start, in.peek());
  auto begins_with = [&start](std::string_view magic) { return start.substr(0, magic.size()) == magic; };
  if (commands::rdb::has_file_header(start) || begins_with("*") || begins_with("#"))
    return {};
  if (start.empty())
    return fail(file.name + " is empty");
  if (begins_with("\x1f\x8b") || begins_with("\x28\xb5\x2f\xfd"))
    return fail(fmt::format("{} is compressed: use '{} FILE | crema import -'", file.name,
                            begins_with("\x1f") ? "zcat" : "zstdcat"));
  return fail(file.name + " is neither an RDB file nor an append-only file ('crema load' reads crema's own dumps)");
}

/// `redis-cli --rdb -` cannot take back the 40 digits that end a diskless transfer.
result<bool> is_at_transfer_mark(file_source& in, uint64_t size) {
  constexpr size_t mark_bytes = 40;
  CREMA_TRY(auto rest, in.peek());
  return size - in.offset() == mark_bytes && rest.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

} // namespace

result<std::vector<byte_file>> open_source_files(const std::string& path, const std::string& spool_dir) {
  if (std::error_code unused; fs::is_directory(path, unused)) {
    CREMA_TRY(auto manifest, manifest_in(path));
    return open_manifest(manifest, spool_dir);
  }
  fs::path given{path};
  if (given.extension() == ".manifest")
    return open_manifest(given, spool_dir);
  CREMA_TRY(auto file, byte_file::open(path, spool_dir));
  CREMA_CHECK(check_format(file));
  if (auto role = given.stem().extension(); role == ".base" || role == ".incr")
    remark(path + " is only one file of an append-only directory; name the directory to import all of it");
  return std::vector{std::move(file)};
}

result<uint64_t> read_source_file(const byte_file& file, source_handler& out,
                                  const std::function<result<void>(uint64_t)>& after_record,
                                  const std::optional<std::string>& sort_dir) {
  file_source in{file};
  CREMA_TRY(auto start, in.peek());
  if (commands::rdb::has_file_header(start)) {
    CREMA_CHECK(sort_dir ? read_rdb_sorted(in, out, *sort_dir, after_record)
                         : read_rdb(in, out, [&] { return after_record(in.offset()); }));
    CREMA_TRY(auto is_over, is_at_transfer_mark(in, file.size));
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
