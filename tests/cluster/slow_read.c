/* Preloaded: the system's cache seems empty, so every read that must not wait fails. While the file exists that
   HOLD_FILE names, pread() waits, and the file that HELD_FILE names has a byte for each call that does. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

ssize_t pread(int descriptor, void* buffer, size_t size, off_t offset) {
  if (access(getenv("HOLD_FILE"), F_OK) == 0) {
    int held = open(getenv("HELD_FILE"), O_CREAT | O_WRONLY | O_APPEND, 0600);
    if (write(held, "x", 1) != 1)
      abort();
    close(held);
  }
  while (access(getenv("HOLD_FILE"), F_OK) == 0)
    usleep(1000);
  return syscall(SYS_pread64, descriptor, buffer, size, offset);
}

ssize_t preadv2(int descriptor, const struct iovec* parts, int count, off_t offset, int flags) {
  if ((flags & RWF_NOWAIT) == 0)
    return preadv(descriptor, parts, count, offset);
  errno = EAGAIN;
  return -1;
}
