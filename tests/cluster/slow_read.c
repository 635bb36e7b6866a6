/* Preloaded: the system's cache seems empty, so every read that must not wait fails. While the file exists that
   HOLD_FILE names, pread() waits, and the file that HELD_FILE names has a byte for each call that does. A change of
   the first file's size lets the calls go on that wait at that moment. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

static off_t size_of_hold(void) {
  struct stat file;
  return stat(getenv("HOLD_FILE"), &file) == 0 ? file.st_size : -1;
}

ssize_t pread(int descriptor, void* buffer, size_t size, off_t offset) {
  off_t hold = size_of_hold();
  if (hold >= 0) {
    int held = open(getenv("HELD_FILE"), O_CREAT | O_WRONLY | O_APPEND, 0600);
    if (write(held, "x", 1) != 1)
      abort();
    close(held);
    while (size_of_hold() == hold)
      usleep(1000);
  }
  return syscall(SYS_pread64, descriptor, buffer, size, offset);
}

ssize_t preadv2(int descriptor, const struct iovec* parts, int count, off_t offset, int flags) {
  if ((flags & RWF_NOWAIT) == 0)
    return preadv(descriptor, parts, count, offset);
  errno = EAGAIN;
  return -1;
}
