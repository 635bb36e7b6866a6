#include "apps/import/scan_snapshot.hpp"

#include "apps/import/findings.hpp"
#include "apps/import/log_reader.hpp"
#include "apps/transfer/interrupt.hpp"
#include "apps/transfer/progress.hpp"
#include "apps/transfer/wall_clock.hpp"
#include "base/whole_number.hpp"
#include "commands/rdb/format.hpp"
#include "commands/rdb/writer.hpp"

#include <fmt/format.h>

namespace crema::cli::importer {

namespace {

namespace rdb = commands::rdb;

class scan_run {
public:
  scan_run(const import_options& options, resp_client& client, bool has_absolute_expiry, byte_file file)
      : options_(options), client_(client), has_absolute_expiry_(has_absolute_expiry), file_(std::move(file)),
        in_(client, [] { return interrupted() ? fail("interrupted") : result<void>{}; }),
        shown_(options.quiet, 0, "scanned keys") {}

  result<byte_file> run() {
    out_ = rdb::file_header(rdb::dialect::redis_7_0);
    CREMA_CHECK(copy_functions());
    CREMA_TRY(auto dbs, find_dbs());
    for (auto db : dbs) {
      if (options_.bucket_for(db))
        CREMA_CHECK(copy_db(db));
      else
        remark(fmt::format("db {} of the source is not chosen, and is left out", db));
    }
    out_ += static_cast<char>(rdb::code::end);
    rdb::append_little_endian(out_, 0, sizeof(uint64_t)); // No checksum.
    CREMA_CHECK(file_.append(out_));
    auto header = version_ >= rdb::valkey_version_min ? fmt::format("VALKEY{:03}", version_)
                                                      : fmt::format("REDIS{:04}", version_);
    CREMA_CHECK(file_.write_at(0, header));
    return file_;
  }

private:
  static constexpr size_t footer_bytes = 10, buffer_bytes_max = size_t{1} << 20;

  result<resp_reply> call(const command_words& words, bool may_fail = false) {
    auto reply = client_.call(words);
    if (!reply)
      return fail(client_.error());
    if (reply->is_error() && !may_fail)
      return fail("the source refuses " + words[0] + ": " + without_code(reply->text));
    return std::move(*reply);
  }

  result<void> copy_functions() {
    CREMA_TRY(auto dump, call({"FUNCTION", "DUMP"}, true));
    if (!dump.is_error() && dump.text.size() >= footer_bytes)
      out_.append(dump.text, 0, dump.text.size() - footer_bytes);
    else if (!dump.text.starts_with("ERR unknown") || has_absolute_expiry_) // Older servers have no functions.
      remark("the source refuses FUNCTION DUMP, so its function libraries are not seen");
    return {};
  }

  /// INFO may be forbidden, and may show only an estimate, so every db is tried.
  result<std::vector<uint64_t>> find_dbs() {
    constexpr uint64_t dbs_max = 65536;
    std::vector<uint64_t> dbs;
    for (uint64_t db = 0; db < dbs_max; ++db) {
      CREMA_TRY(auto selected, call({"SELECT", std::to_string(db)}, true));
      if (selected.is_error() && db > 0) {
        if (selected.text.starts_with("NOPERM"))
          remark("the source refuses SELECT, so only db 0 is seen");
        break;
      }
      CREMA_TRY(auto page, call({"SCAN", "0"}));
      if (page.elements.size() != 2 || page.elements[0].text != "0" || !page.elements[1].elements.empty())
        dbs.push_back(db);
    }
    return dbs;
  }

  result<void> copy_db(uint64_t db) {
    CREMA_CHECK(call({"SELECT", std::to_string(db)}, db == 0));
    rdb::append_select_db(out_, db);
    std::string cursor = "0";
    do {
      CREMA_TRY(auto page, call({"SCAN", cursor, "COUNT", "200"}));
      if (page.elements.size() != 2)
        return fail("the source's reply to SCAN cannot be read");
      cursor = page.elements[0].text;
      for (const auto& key : page.elements[1].elements)
        if (!client_.queue({has_absolute_expiry_ ? "PEXPIRETIME" : "PTTL", key.text}) ||
            !client_.queue({"DUMP", key.text}))
          return fail(client_.error());
      if (!client_.flush())
        return fail(client_.error());
      for (const auto& key : page.elements[1].elements)
        CREMA_CHECK(copy_key(key.text));
    } while (cursor != "0");
    return {};
  }

  /// Reads an integer reply, or the length of a string.
  result<int64_t> read_number(const char* command) {
    CREMA_TRY(auto line, read_line(in_));
    auto text = line.value_or("");
    auto number =
        !text.empty() && (text[0] == ':' || text[0] == '$') ? protocol::to_integer(text.substr(1)) : std::nullopt;
    if (!number)
      return fail(fmt::format("the source refuses {}: {}", command, text));
    return *number;
  }

  result<void> copy_bytes(uint64_t size, std::string& to) {
    CREMA_CHECK(read_bytes(in_, size, [&](std::string_view bytes) {
      to += bytes;
      std::string full;
      if (out_.size() >= buffer_bytes_max)
        full.swap(out_);
      return full.empty() ? result<void>{} : file_.append(full);
    }));
    return {};
  }

  result<void> copy_key(const std::string& key) {
    CREMA_TRY(auto expiry, read_number("PTTL"));
    auto expires_at = static_cast<uint64_t>(expiry) + (has_absolute_expiry_ ? 0 : ms_since_1970());
    CREMA_TRY(auto size, read_number("DUMP"));
    if (size < 0) // The key has gone since it was listed.
      return {};
    if (size <= static_cast<int64_t>(footer_bytes))
      return fail("the source's reply to DUMP cannot be read");
    if (expiry == -2) // The key was created between the two commands, so its expiry is unknown. It counts as missing.
      expires_at = 1;
    if (expiry != -1) {
      out_ += static_cast<char>(rdb::code::expiry_ms);
      rdb::append_little_endian(out_, expires_at, sizeof expires_at);
    }
    CREMA_CHECK(copy_bytes(1, out_));
    rdb::append_string(out_, key);
    CREMA_CHECK(copy_bytes(static_cast<uint64_t>(size) - 1 - footer_bytes, out_));
    std::string footer;
    CREMA_CHECK(copy_bytes(footer_bytes + 2, footer)); // With the CRLF of the reply.
    version_ = std::clamp<uint64_t>(rdb::little_endian(footer.substr(0, 2)), version_, 999);
    shown_.show(++keys_, file_.size, 0);
    return {};
  }

  const import_options& options_;
  resp_client& client_;
  bool has_absolute_expiry_;
  byte_file file_;
  socket_source in_;
  progress shown_;
  std::string out_; ///< Not written to the file yet.
  uint64_t version_ = static_cast<uint64_t>(rdb::dialect::redis_7_0), keys_ = 0;
};

} // namespace

result<std::vector<byte_file>> scan_server(const import_options& options, const source_server& server) {
  std::vector<byte_file> files;
  for (const auto& x : server.masters()) {
    CREMA_TRY(auto client, server.connect(x.where));
    CREMA_TRY(auto file, byte_file::temporary(options.spool_dir, "the copy of " + to_string(x.where)));
    auto copied = scan_run{options, *client, server.has_absolute_expiry(), std::move(file)}.run();
    if (!copied)
      return fail(copied.error().text + "; nothing was written");
    files.push_back(std::move(*copied));
  }
  return files;
}

} // namespace crema::cli::importer
