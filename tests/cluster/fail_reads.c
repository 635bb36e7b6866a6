// Makes reads of table files fail with EIO, or their stat with ESTALE, while the file $FAULT_FILE exists. It holds:
//
//   stat        every stat fails
//   all         every read fails
//   a number    each read of the byte at this offset fails, like a bad sector
//
//   cc -shared -fPIC -o fail_reads.so fail_reads.c && LD_PRELOAD=./fail_reads.so FAULT_FILE=fault crema ...
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

/// Returns 0 if there is no fault, or if the path is no table file.
static int fault_of(const char* path, char fault[32]) {
  FILE* file = strstr(path, ".sst") != NULL ? fopen(getenv("FAULT_FILE"), "r") : NULL;
  if (file == NULL)
    return 0;
  int found = fscanf(file, "%31s", fault) == 1;
  fclose(file);
  return found;
}

/// A number applies only to the files that are older than the fault.
static int read_fails(int file, size_t size, off_t at) {
  char link[64], path[4096] = "", fault[32];
  struct stat table, flag;
  snprintf(link, sizeof link, "/proc/self/fd/%d", file);
  if (readlink(link, path, sizeof path - 1) < 0 || !fault_of(path, fault) || strcmp(fault, "stat") == 0)
    return 0;
  if (strcmp(fault, "all") == 0)
    return 1;
  off_t bad = atol(fault);
  return at <= bad && bad < at + (off_t)size && fstat(file, &table) == 0 && bad < table.st_size &&
         fstatat(AT_FDCWD, getenv("FAULT_FILE"), &flag, 0) == 0 && table.st_mtime < flag.st_mtime;
}

ssize_t pread(int file, void* to, size_t size, off_t at) {
  return read_fails(file, size, at) ? (errno = EIO, -1) : syscall(SYS_pread64, file, to, size, at);
}

ssize_t preadv2(int file, const struct iovec* to, int count, off_t at, int flags) {
  return read_fails(file, to->iov_len, at) ? (errno = EAGAIN, -1) : syscall(SYS_preadv2, file, to, count, at, 0, flags);
}

int stat(const char* path, struct stat* out) {
  char fault[32];
  return fault_of(path, fault) && strcmp(fault, "stat") == 0 ? (errno = ESTALE, -1) : fstatat(AT_FDCWD, path, out, 0);
}

// A C++ library that was built for a glibc before 2.33 calls this one.
int __xstat(int version, const char* path, struct stat* out) { return (void)version, stat(path, out); }
