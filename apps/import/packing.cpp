#include "apps/import/packing.hpp"

#include "apps/import/findings.hpp"
#include "apps/transfer/interrupt.hpp"
#include "base/text.hpp"

#include <fmt/format.h>

#include <csignal>
#include <cstring>
#include <filesystem>

#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

namespace crema::cli::importer {

namespace {

result<pid_t> start_unpacker(const packing& format, int input, int output, const std::string& directory) {
  auto parts = split(format.command);
  std::vector<std::string> words(parts.begin(), parts.end());
  std::vector<char*> argv(words.size() + 1, nullptr);
  std::transform(words.begin(), words.end(), argv.begin(), [](auto& word) { return word.data(); });
  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
  ::posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
  ::posix_spawn_file_actions_addchdir_np(&actions, directory.c_str());
  pid_t child = 0;
  auto error = ::posix_spawnp(&child, words[0].c_str(), &actions, nullptr, argv.data(), environ);
  ::posix_spawn_file_actions_destroy(&actions);
  if (error == 0)
    return child;
  return fail(fmt::format("{} cannot be started ({}). Install it, or run '{} < FILE{}' where it is installed", words[0],
                          std::strerror(error), format.command,
                          format.is_archive ? " && crema import ." : " | crema import -"));
}

/// The program prints the cause of its own failure.
result<void> run_unpacker(const byte_file& file, const packing& format, int output, const std::string& directory) {
  auto failed = [&](const std::string& why) {
    return fail(fmt::format("cannot unpack {}, which has the format {}: {}", file.name, format.name, why));
  };
  auto child = start_unpacker(format, file.descriptor->get(), output, directory); // Only pread() has read the file.
  if (!child)
    return failed(child.error().text);
  int status = 0;
  while (::waitpid(*child, &status, 0) < 0) {
    if (errno != EINTR)
      return failed(std::strerror(errno));
    if (interrupted())
      ::kill(*child, SIGKILL);
  }
  if (status != 0)
    return failed(interrupted() ? "interrupted" : fmt::format("'{}' has failed; nothing was written", format.command));
  return {};
}

} // namespace

const packing* packing_of(std::string_view start) {
  static constexpr packing all[] = {{"tar", "ustar", 257, "tar -xof -", true},
                                    {"zip", "PK\x03\x04", 0, "unzip -qn /dev/stdin", true},
                                    {"7z", "7z\xbc\xaf\x27\x1c", 0, "7z x -y -bso0 -bsp0 /dev/stdin", true},
                                    {"gzip", "\x1f\x8b", 0, "gzip -dc", false},
                                    {"bzip2", "BZh", 0, "bzip2 -dc", false},
                                    {"xz", "\xfd\x37zXZ", 0, "xz -dc", false},
                                    {"zstd", "\x28\xb5\x2f\xfd", 0, "zstd -dc", false},
                                    {"zstd", "\x50\x2a\x4d\x18", 0, "zstd -dc", false}, // As pzstd begins.
                                    {"lz4", "\x04\x22\x4d\x18", 0, "lz4 -dc", false},
                                    {"lzop", "\x89LZO", 0, "lzop -dc", false}};
  for (const auto& x : all)
    if (start.size() > x.magic_offset && start.substr(x.magic_offset, x.magic.size()) == x.magic)
      return &x;
  return nullptr;
}

result<byte_file> decompress(const byte_file& file, const packing& format, const std::string& spool_dir) {
  CREMA_TRY(auto plain, byte_file::temporary(spool_dir, file.name));
  CREMA_CHECK(run_unpacker(file, format, plain.descriptor->get(), spool_dir));
  auto size = ::lseek(plain.descriptor->get(), 0, SEEK_END);
  if (size < 0 || ::lseek(plain.descriptor->get(), 0, SEEK_SET) != 0)
    return fail("cannot read the content of " + file.name + ": " + std::strerror(errno));
  plain.size = static_cast<uint64_t>(size);
  return plain;
}

result<void> extract(const byte_file& file, const packing& format, const std::string& spool_dir,
                     const std::function<result<void>(const std::string&)>& use) {
  auto directory = spool_dir + "/crema-import-XXXXXX";
  if (::mkdtemp(directory.data()) == nullptr)
    return fail(fmt::format("cannot create a directory in {}: {} (--spool-dir names another one)", spool_dir,
                            std::strerror(errno)));
  auto used = run_unpacker(file, format, STDERR_FILENO, directory).and_then([&] { return use(directory); });
  std::error_code error;
  std::filesystem::remove_all(directory, error);
  if (error)
    remark("cannot remove " + directory + ": " + error.message());
  return used;
}

} // namespace crema::cli::importer
