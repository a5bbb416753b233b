/*
 * A disk that fails, is slow, or stops: loaded before libc (LD_PRELOAD), it stands in front of the calls that write and flush.
 *
 *   FAULTY_DISK_FOLDER   files below it are concerned
 *   FAULTY_DISK_ORDERS   a file; while it holds the word "sync" or "write", such calls fail with EIO and do nothing;
 *                        while it holds the word "stop", the device has stopped: see below
 *   FAULTY_DISK_SYNC_US  so long a flush takes besides, half of it before and half of it behind the real one
 *
 * While the device has stopped, flushes wait. If one of them waits for names or for the size of a file, the file system commits its journal, and whoever
 * changes anything waits from the first moment: also a plain write, which notes its time in a block that is on its way to the device. (So does ext4; a writer
 * then stands in do_get_write_access.) If no such flush waits, changes still reach the page cache, until one of the others has waited for a while.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

/* A flush that waits for so long makes everybody wait. */
#define PATIENCE_MS 40

static int is_path_below(const char *path) {
  const char *folder = getenv("FAULTY_DISK_FOLDER");
  if (folder == NULL) return 0;
  size_t prefix = strlen(folder);
  return strncmp(path, folder, prefix) == 0 && (path[prefix] == '/' || path[prefix] == 0);
}

static int is_below(int fd) {
  char link[64], path[4096];
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  ssize_t length = readlink(link, path, sizeof path - 1);
  if (length < 0) return 0;
  path[length] = 0;
  return is_path_below(path);
}

/* Reads the orders by system calls of its own, so that nothing here calls what stands below. */
static int is_ordered(const char *what) {
  const char *file = getenv("FAULTY_DISK_ORDERS");
  if (file == NULL) return 0;
  int orders = syscall(SYS_openat, AT_FDCWD, file, O_RDONLY | O_CLOEXEC);
  if (orders < 0) return 0;
  char text[64];
  ssize_t length = syscall(SYS_read, orders, text, sizeof text - 1);
  syscall(SYS_close, orders);
  if (length <= 0) return 0;
  text[length] = 0;
  return strstr(text, what) != NULL;
}

static int fails(int fd, const char *what) {
  if (!is_ordered(what) || !is_below(fd)) return 0;
  errno = EIO;
  return 1;
}

static long now_ms(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void wait_for_device(void) {
  while (is_ordered("stop")) usleep(1000);
}

/* When the first flush began to wait; 0: none does. */
static atomic_long waiting_since;
/* How many flushes wait for the file system's journal. */
static atomic_int commits;

/* The size that each file had when it was last flushed, by inode; a file that is not here is new. Two files in one place only make the disk stricter. */
#define FILES 4096
static struct { atomic_ulong inode; atomic_long size; } flushed[FILES];

static int is_resized(int fd) {
  struct stat now;
  if (fstat(fd, &now) != 0 || !S_ISREG(now.st_mode)) return 1;
  int place = now.st_ino % FILES;
  int is_known = atomic_exchange(&flushed[place].inode, now.st_ino) == now.st_ino;
  return atomic_exchange(&flushed[place].size, now.st_size) != now.st_size || !is_known;
}

static void wait_to_flush(int fd) {
  if (!is_below(fd)) return;
  int is_commit = is_resized(fd);
  if (!is_ordered("stop")) return;
  long none = 0;
  atomic_compare_exchange_strong(&waiting_since, &none, now_ms());
  if (is_commit) atomic_fetch_add(&commits, 1);
  wait_for_device();
  if (is_commit) atomic_fetch_sub(&commits, 1);
  atomic_store(&waiting_since, 0);
}

static int must_wait(void) {
  long since = atomic_load(&waiting_since);
  return atomic_load(&commits) > 0 || (since != 0 && now_ms() - since > PATIENCE_MS);
}

static void wait_to_write(int fd) {
  if (must_wait() && is_below(fd)) wait_for_device();
}

static void wait_to_change(const char *path) {
  if (must_wait() && is_path_below(path)) wait_for_device();
}

static void half_delay(int fd) {
  const char *delay = getenv("FAULTY_DISK_SYNC_US");
  if (delay != NULL && is_below(fd)) usleep(atoi(delay) / 2);
}

#define REAL(type, name, ...) \
  static type (*real)(__VA_ARGS__); \
  if (real == NULL) real = (type(*)(__VA_ARGS__))dlsym(RTLD_NEXT, name)

#define FLUSH(call) \
  half_delay(fd); \
  wait_to_flush(fd); \
  if (fails(fd, "sync")) return -1; \
  ssize_t result = call; \
  int error = errno; \
  half_delay(fd); \
  errno = error; \
  return result;

#define SYNC(name) \
  int name(int fd) { \
    REAL(int, #name, int); \
    FLUSH(real(fd)) \
  }

/* With O_DSYNC, a write is a flush too. */
#define PWRITE(name) \
  ssize_t name(int fd, const void *bytes, size_t size, off64_t at) { \
    REAL(ssize_t, #name, int, const void *, size_t, off64_t); \
    wait_to_write(fd); \
    if (fails(fd, "write")) return -1; \
    if ((fcntl(fd, F_GETFL) & O_DSYNC) == 0) return real(fd, bytes, size, at); \
    FLUSH(real(fd, bytes, size, at)) \
  }

#define PWRITEV(name) \
  ssize_t name(int fd, const struct iovec *parts, int count, off64_t at) { \
    REAL(ssize_t, #name, int, const struct iovec *, int, off64_t); \
    wait_to_write(fd); \
    return fails(fd, "write") ? -1 : real(fd, parts, count, at); \
  }

SYNC(fsync)
SYNC(fdatasync)
PWRITE(pwrite)
PWRITE(pwrite64)
PWRITEV(pwritev)
PWRITEV(pwritev64)

ssize_t write(int fd, const void *bytes, size_t size) {
  REAL(ssize_t, "write", int, const void *, size_t);
  wait_to_write(fd);
  return fails(fd, "write") ? -1 : real(fd, bytes, size);
}

ssize_t writev(int fd, const struct iovec *parts, int count) {
  REAL(ssize_t, "writev", int, const struct iovec *, int);
  wait_to_write(fd);
  return fails(fd, "write") ? -1 : real(fd, parts, count);
}

#define TRUNCATE(name) \
  int name(int fd, off64_t size) { \
    REAL(int, #name, int, off64_t); \
    wait_to_write(fd); \
    return real(fd, size); \
  }

#define CHANGE(name) \
  int name(const char *path) { \
    REAL(int, #name, const char *); \
    wait_to_change(path); \
    return real(path); \
  }

#define OPEN(name) \
  int name(const char *path, int flags, ...) { \
    REAL(int, #name, const char *, int, ...); \
    va_list rest; \
    va_start(rest, flags); \
    int mode = (flags & O_CREAT) != 0 ? va_arg(rest, int) : 0; \
    va_end(rest); \
    if ((flags & O_CREAT) != 0 && access(path, F_OK) != 0) wait_to_change(path); \
    return real(path, flags, mode); \
  }

TRUNCATE(ftruncate)
TRUNCATE(ftruncate64)
CHANGE(unlink)
CHANGE(rmdir)
OPEN(open)
OPEN(open64)

int rename(const char *from, const char *to) {
  REAL(int, "rename", const char *, const char *);
  wait_to_change(from);
  return real(from, to);
}

int mkdir(const char *path, mode_t mode) {
  REAL(int, "mkdir", const char *, mode_t);
  wait_to_change(path);
  return real(path, mode);
}
