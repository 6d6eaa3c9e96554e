/* Preloaded into a node: while the file that SLOW_WHILE names is there, each sync takes a hundred times as long, within 40 and 400 ms. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static long now_us(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static int slowly(long call, int fd) {
    const char *flag = getenv("SLOW_WHILE");
    long began = now_us();
    if (syscall(call, fd) != 0) return -1;
    long us = 100 * (now_us() - began);
    if (flag && access(flag, F_OK) == 0) usleep(us < 40000 ? 40000 : us > 400000 ? 400000 : us);
    return 0;
}

int fdatasync(int fd) { return slowly(SYS_fdatasync, fd); }
int fsync(int fd) { return slowly(SYS_fsync, fd); }
