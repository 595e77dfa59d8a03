// Preloaded into a database server. Each sync waits for as many milliseconds as the file $SLOW_DISK has bytes, and
// writes nothing, because no test cuts the power.
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>

static int wait_for_disk(void) {
  const char *path = getenv("SLOW_DISK");
  struct stat file;
  if (!path || stat(path, &file) != 0 || file.st_size == 0) return 0;
  struct timespec left = {.tv_sec = file.st_size / 1000, .tv_nsec = file.st_size % 1000 * 1000000};
  // A signal does not interrupt a real sync.
  while (nanosleep(&left, &left) != 0 && errno == EINTR) continue;
  return 0;
}

int fsync([[maybe_unused]] int descriptor) { return wait_for_disk(); }

int fdatasync([[maybe_unused]] int descriptor) { return wait_for_disk(); }
