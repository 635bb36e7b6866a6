// The questions that show whether the cluster holds a part of a key. Each reply is about as large as the part.
#pragma once

#include "apps/client/resp_client.hpp"
#include "apps/import/key_parts.hpp"

namespace crema::cli::importer {

struct probe {
  command_words question;
  const char* difference; ///< The text that --verify prints if the reply does not match.
  std::function<bool(const resp_reply&)> matches;
};

/// Gets the parts of one key after another. The last part adds the probes for what only the cluster has.
class key_probes {
public:
  std::vector<probe> of(key_part&& part);

private:
  void add_members(const std::string& key, command_words&& command);
  void add_stream_record(const std::string& key, command_words&& command);
  void add_totals(const std::string& key, const std::string& type);

  std::vector<probe> probes_;
  int64_t elements_ = 0, groups_ = 0, pending_ = 0;
};

} // namespace crema::cli::importer
