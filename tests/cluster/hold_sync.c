/* Preloaded: fdatasync() waits as long as the file exists that HOLD_FILE names. It takes 300 ms more while
   the file exists that SLOW_FILE names. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

int fdatasync(int descriptor) {
  const char* file = getenv("HOLD_FILE");
  while (file != NULL && access(file, F_OK) == 0)
    usleep(1000);
  const char* slow = getenv("SLOW_FILE");
  if (slow != NULL && access(slow, F_OK) == 0)
    usleep(300 * 1000);
  return (int)syscall(SYS_fdatasync, descriptor);
}
