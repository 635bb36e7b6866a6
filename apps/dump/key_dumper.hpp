// Reads named keys for `crema dump`, each as of a moment of its own.
#pragma once

#include "apps/dump/collection_dumper.hpp"
#include "apps/transfer/bucket_scan.hpp"

namespace crema::cli {

class key_dumper {
public:
  using failure_fn = std::function<void(const std::string& key, const std::string& why)>;

  /// @param write as in collection_dumper. It is not called for a key that is gone.
  key_dumper(pipeline& nodes, bucket_scan& scan, std::function<bool(record&&)> write, failure_fn note_failure)
      : nodes_(nodes), scan_(scan), write_(std::move(write)), note_failure_(std::move(note_failure)) {}

  /// @returns false if the dump has to stop. @pre bucket_scan::read() takes these keys.
  bool dump(std::vector<std::string> keys);

private:
  bool put(record&& x) { return is_writable_ = is_writable_ && write_(std::move(x)); }
  bool dump_by_scan(std::vector<std::string>& keys);
  bool dump_collections(collection_dumper& dumper, const std::vector<std::string>& keys);
  void write_values(const std::string& key, resp_reply& told);

  pipeline& nodes_;
  bucket_scan& scan_;
  std::function<bool(record&&)> write_;
  failure_fn note_failure_;
  bool is_writable_ = true;
};

} // namespace crema::cli
