#include "apps/node/disk_probe.hpp"

#include <cerrno>
#include <system_error>

#include <fcntl.h>
#include <unistd.h>

namespace crema {

void disk_probe::start(std::function<void(std::string)> done) {
  thread_.add([this, done = std::move(done)] { done(run()); });
}

std::string disk_probe::run() {
  auto is_open = file_.valid();
  if (!is_open) {
    file_ = storage::descriptor{::open(path_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600)};
    is_open = file_.valid() && ::unlink(path_.c_str()) == 0;
  }
  if (is_open && ::pwrite(file_.get(), "x", 1, 0) == 1 && ::fdatasync(file_.get()) == 0)
    return {};
  // A full disk or a lack of descriptors is no fault of the disk. The next probe tries again.
  auto is_shortage = errno == ENOSPC || errno == EDQUOT || errno == EFBIG || errno == EMFILE || errno == ENFILE;
  return is_shortage ? "" : std::generic_category().message(errno);
}

} // namespace crema
