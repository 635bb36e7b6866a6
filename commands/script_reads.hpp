// The keys that a script has read, on their way from the primary to the node of a client that tracks keys.
//
// The report is the last pair of a `published` reply. Its first item is nil, so nodes that do not know it skip it. The
// second is nil if no key was read, an integer if there were too many, or a status whose text has each key
// as `bytes`. It has no items, because gateways skip only its head.
#pragma once

#include "base/bytes.hpp"
#include "commands/reply.hpp"

#include <set>

namespace crema::commands {

class script_reads {
public:
  void add(const std::string& key) {
    if (bytes_ <= bytes_max && keys_.insert(key).second)
      bytes_ += bytes_per_key + key.size();
  }

  void append_report(std::vector<reply>& pairs) const {
    pairs.emplace_back();
    auto& report = pairs.emplace_back(bytes_ > bytes_max ? reply::integer(0)
                                      : keys_.empty()    ? reply{}
                                                         : reply::status({}));
    if (report.what == reply::kind::status)
      for (const auto& key : keys_)
        protocol::byte_writer{report.text}.bytes(key);
  }

  static bool is_complete(const reply& report) { return report.what != reply::kind::integer; }

private:
  static constexpr size_t bytes_max = size_t{1} << 20, bytes_per_key = 64;

  std::set<std::string> keys_;
  size_t bytes_ = 0;
};

} // namespace crema::commands
