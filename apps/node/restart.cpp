#include "apps/node/restart.hpp"

#include "base/whole_number.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <vector>

#include <fcntl.h>
#include <sys/prctl.h>
#include <unistd.h>

namespace crema {

namespace {

/// `crema serve --nodes` sets it for its children. Only their main thread has it.
const int parent_death_signal = [] {
  int number = 0;
  return ::prctl(PR_GET_PDEATHSIG, &number) == 0 ? number : 0;
}();

/// A second start would find such a file empty or closed, and might run without its settings.
bool names_inherited_file(const std::string& word) {
  auto has = [&word](const char* text) { return word.contains(text); };
  return word == "-" || has("/dev/stdin") || has("/dev/fd/") || has("/proc/self/fd/");
}

/// Libraries open sockets that would outlive the program, so peers and clients would not see it end.
bool close_descriptors_at_exec() {
  if (::close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_UNSHARE | CLOSE_RANGE_CLOEXEC) == 0)
    return true;
  std::error_code error; // Linux before 5.11.
  for (std::filesystem::directory_iterator at{"/proc/self/fd", error}, end; !error && at != end; at.increment(error))
    if (auto fd = protocol::parse_whole<int>(at->path().filename().string()).value_or(0);
        fd > STDERR_FILENO && ::fcntl(fd, F_SETFD, FD_CLOEXEC) != 0 && errno != EBADF)
      return false;
  return !error;
}

} // namespace

unexpected start_program_again() {
  auto give_up = [](const char* why) {
    return fail(fmt::format("cannot start again: {}. Start this node with the same command line", why));
  };
  std::vector<std::string> words;
  std::ifstream command_line{"/proc/self/cmdline"};
  for (std::string word; std::getline(command_line, word, '\0');)
    words.push_back(word);
  if (words.empty() || any_of(words, names_inherited_file))
    return give_up("its options cannot be read a second time");
  std::vector<char*> arguments(words.size() + 1, nullptr);
  std::transform(words.begin(), words.end(), arguments.begin(), [](std::string& word) { return word.data(); });
  if (::prctl(PR_SET_PDEATHSIG, parent_death_signal) == 0 && close_descriptors_at_exec()) {
    std::error_code error;
    ::execv(std::filesystem::read_symlink("/proc/self/exe", error).c_str(), arguments.data());
    ::execv("/proc/self/exe", arguments.data()); // The file was replaced or deleted.
  }
  return give_up(std::strerror(errno));
}

} // namespace crema
