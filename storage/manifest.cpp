#include "storage/manifest.hpp"

#include "base/bytes.hpp"
#include "storage/record_file.hpp"

#include <rocksdb/env.h>

#include <algorithm>
#include <map>
#include <optional>

namespace crema::storage {

namespace {

/// One record (rocksdb/db/version_edit.cc): a sequence of tags, each followed by its fields.
struct manifest_edit {
  uint64_t family = 0, log = 0, oldest_log = 0, next_file = 0;
  std::optional<uint64_t> last_write;
  bool drops_family = false;
};

/// @param layout `n` is a number and `s` a string. A digit stands for tagged strings, which end at that tag.
void skip_fields(protocol::byte_reader& in, std::string_view layout) {
  for (auto field : layout) {
    if (field == 'n')
      in.varint();
    else if (field == 's')
      in.bytes();
    else
      while (in.varint() != static_cast<uint64_t>(field - '0') && in.ok())
        in.bytes();
  }
}

std::optional<manifest_edit> decode_edit(std::string_view record) {
  enum : uint64_t {
    log = 2,
    next_file = 3,
    last_write = 4,
    oldest_log = 10,
    family = 200,
    drop = 202,
    ignorable = 1 << 13
  };
  static const std::map<uint64_t, std::string_view> skipped{
      {1, "s"},          // Comparator.
      {5, "ns"},         // Compaction cursor.
      {6, "nn"},         // Deleted table file.
      {9, "n"},          // Previous log.
      {103, "nnnssnn1"}, // New table file.
      {201, "s"},        // New column family.
      {203, "n"},        // Highest column family.
      {300, "n"},        // Atomic group.
      {400, "nnnss0"},   // New blob file.
      {401, "nnn0"},     // Garbage in a blob file.
  };
  manifest_edit edit;
  protocol::byte_reader in{record};
  while (in.ok() && !in.finished()) {
    auto tag = in.varint();
    if (tag == log)
      edit.log = in.varint();
    else if (tag == next_file)
      edit.next_file = in.varint();
    else if (tag == last_write)
      edit.last_write = in.varint();
    else if (tag == oldest_log)
      edit.oldest_log = in.varint();
    else if (tag == family)
      edit.family = in.varint();
    else if (tag == drop)
      edit.drops_family = true;
    else if (auto layout = skipped.find(tag); layout != skipped.end())
      skip_fields(in, layout->second);
    else if ((tag & ignorable) != 0)
      in.bytes();
    else
      in.fail();
  }
  return in.ok() ? std::optional{edit} : std::nullopt;
}

class manifest_builder {
public:
  void apply(const manifest_edit& edit) {
    logs_[edit.family] = std::max(logs_[edit.family], edit.log);
    if (edit.drops_family)
      logs_.erase(edit.family);
    newest_log_ = std::max(newest_log_, edit.log);
    result_.first_log = std::max(result_.first_log, edit.oldest_log);
    result_.next_file = std::max(result_.next_file, edit.next_file);
    if (!edit.last_write)
      return;
    result_.last_flushed = std::max(result_.last_flushed, *edit.last_write);
    flushed_.emplace(0, result_.last_flushed); // A MANIFEST knows nothing of the time before its first record.
    flushed_[newest_log_] = result_.last_flushed;
  }

  manifest finish(std::string path) {
    auto oldest = newest_log_;
    for (const auto& family : logs_)
      oldest = std::min(oldest, family.second);
    result_.path = std::move(path);
    result_.needs_first_log = oldest < result_.first_log;
    result_.first_log = std::max(result_.first_log, oldest);
    if (!flushed_.empty())
      result_.before_logs = std::prev(flushed_.upper_bound(result_.first_log))->second;
    return result_;
  }

private:
  manifest result_;
  std::map<uint64_t, uint64_t> logs_;    ///< For each column family, the first log that it has not flushed.
  uint64_t newest_log_ = 0;              ///< The highest of them.
  std::map<uint64_t, uint64_t> flushed_; ///< The last flushed write for each value that `newest_log_` has had.
};

} // namespace

rocksdb::Status read_manifest(const std::string& database, manifest& out) {
  constexpr std::string_view prefix = "MANIFEST-";
  std::string name;
  if (auto s = rocksdb::ReadFileToString(rocksdb::Env::Default(), database + "/CURRENT", &name); !s.ok())
    return s;
  if (!name.starts_with(prefix) || name.find_first_not_of("0123456789", prefix.size()) != name.size() - 1 ||
      name.back() != '\n')
    return rocksdb::Status::Corruption(database + "/CURRENT", "names no MANIFEST");
  auto path = database + "/" + name.substr(0, name.size() - 1);
  manifest_builder builder;
  auto is_known = true;
  auto read = read_records(path, [&](std::string_view record) {
    auto edit = decode_edit(record);
    is_known = edit.has_value();
    if (edit)
      builder.apply(*edit);
    return is_known;
  });
  if (!is_known)
    return rocksdb::Status::NotSupported(path, "was written by a newer RocksDB");
  if (read.has_hole)
    return rocksdb::Status::Corruption(path, "has unreadable records before its end");
  out = builder.finish(std::move(path));
  return read.outcome;
}

} // namespace crema::storage
