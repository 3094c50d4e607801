/* Preloaded into a process: every fsync and fdatasync takes DELAY_NS longer, as on a network disk. */
#define _GNU_SOURCE
#include <errno.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static int delayed(long call, int fd) {
  struct timespec left = {DELAY_NS / 1000000000, DELAY_NS % 1000000000};
  while (nanosleep(&left, &left) != 0 && errno == EINTR) continue;
  return (int)syscall(call, fd);
}

int fsync(int fd) { return delayed(SYS_fsync, fd); }
int fdatasync(int fd) { return delayed(SYS_fdatasync, fd); }
