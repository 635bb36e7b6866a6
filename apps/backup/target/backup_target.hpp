// The place where the backups of a cluster are kept. It holds files with names such as "0002/backup.json", and knows
// nothing of their contents. Each error is a sentence that names the file. The code errc::storage_failure says that
// a disk has failed at this file; any other error says nothing about the file, which may be sound.
#pragma once

#include "base/result.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::cli {

/// Ends the name of a file that belongs to no backup, and that the next writer removes.
constexpr std::string_view unfinished_ending = ".unfinished";

/// Reads a file from its beginning.
class file_source {
public:
  virtual ~file_source() = default;
  /// The next bytes, valid until the next call; empty at the end of the file.
  virtual result<std::string_view> read() = 0;
};

/// Writes a file, which appears under its name only when it is finished. The destructor discards an unfinished file.
class file_sink {
public:
  virtual ~file_sink() = default;
  virtual result<void> write(std::string_view bytes) = 0;
  /// Durable on return.
  virtual result<void> finish() = 0;
};

class backup_target {
public:
  enum class use : uint8_t { read, write };

  virtual ~backup_target() = default;

  /// The full name of a file, for messages.
  virtual std::string path_of(const std::string& name) const = 0;

  /// Admits one writer and any number of readers, until this object is destroyed. A reader waits for a writer that has
  /// excluded readers. Fails with errc::busy if another run is in the way.
  virtual result<void> lock(use what) = 0;
  /// A writer calls this before it removes a file of a finished backup. @returns false if a reader stays for more than
  /// a few seconds. The writer must then change nothing more.
  virtual result<bool> exclude_readers() = 0;
  /// Ends exclude_readers(), for a writer that goes on.
  virtual void admit_readers() = 0;
  /// True if lock() has found another run that writes.
  virtual bool has_other_writer() const = 0;

  /// The names of the files and folders directly in a folder, without the folder's name. @param folder "": the top.
  virtual result<std::vector<std::string>> list(const std::string& folder) = 0;
  /// @returns nothing if there is no such file.
  virtual result<std::optional<uint64_t>> size_of(const std::string& name) = 0;
  /// Reads a small file. @returns nothing if there is no such file.
  virtual result<std::optional<std::string>> read(const std::string& name) = 0;
  /// Creates or replaces a small file atomically, and makes its folder. Durable on return.
  virtual result<void> write(const std::string& name, std::string_view bytes) = 0;

  /// The source and the sink must not outlive this object. @pre for a sink, write() has made the folder.
  virtual result<std::unique_ptr<file_source>> open(const std::string& name) = 0;
  virtual result<std::unique_ptr<file_sink>> create(const std::string& name) = 0;

  /// Removes a file or an empty folder. A missing one is no error.
  virtual result<void> remove(const std::string& name) = 0;
};

/// Opens and locks a directory, or the place that a URL names. To write makes a missing directory.
result<std::unique_ptr<backup_target>> open_target(const std::string& place, backup_target::use what);

} // namespace crema::cli
