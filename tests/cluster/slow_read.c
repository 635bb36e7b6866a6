/* Preloaded: while the file exists that SLOW_FILE names, pread() takes 10 ms more. While the file exists that HOLD_FILE
   names, it waits, and the file that HELD_FILE names tells that it does. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

ssize_t pread64(int descriptor, void* buffer, size_t size, off64_t offset) {
  while (access(getenv("HOLD_FILE"), F_OK) == 0) {
    close(open(getenv("HELD_FILE"), O_CREAT | O_WRONLY, 0600));
    usleep(1000);
  }
  if (access(getenv("SLOW_FILE"), F_OK) == 0)
    usleep(10 * 1000);
  return syscall(SYS_pread64, descriptor, buffer, size, offset);
}

ssize_t pread(int descriptor, void* buffer, size_t size, off_t offset) {
  return pread64(descriptor, buffer, size, offset);
}
