// The questions that show whether the cluster holds a part of a key. Each reply is about as large as the part.
#pragma once

#include "apps/client/resp_client.hpp"
#include "apps/import/key_parts.hpp"

namespace crema::cli::importer {

struct probe {
  command_words question;
  const char* difference; ///< The text that --verify prints if the reply does not match.
  std::function<bool(const resp_reply&)> matches;
  bool may_be_refused = false; ///< Clusters and users of earlier releases lack the command.
};

/// Gets the parts of one key after another. The last part adds the probes for what only the cluster has.
class key_probes {
public:
  /// @param now_ms a field that has expired by this time may be missing. It is read when a reply is judged.
  explicit key_probes(std::function<uint64_t()> now_ms) : now_ms_(std::move(now_ms)) {}

  std::vector<probe> of(key_part&& part);

private:
  void add_members(const std::string& key, command_words&& command);
  void add_fields(const std::string& key, const collection_part& part);
  void add_stream_record(const std::string& key, command_words&& command);
  void add_totals(const std::string& key, const std::string& type);

  std::function<uint64_t()> now_ms_;
  std::vector<probe> probes_;
  int64_t elements_ = 0, groups_ = 0, pending_ = 0;
  std::map<uint64_t, int64_t> expiring_; ///< The number of fields that expire in each second of the next hours.
};

} // namespace crema::cli::importer
