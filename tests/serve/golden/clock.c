/* Preloaded into a node: shifts the wall clock by CLOCK_SHIFT_S seconds, or by those in the file CLOCK_SHIFT_FILE, and leaves the monotonic clock alone. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *now) {
    if (syscall(SYS_clock_gettime, clock, now) != 0) return -1;
    const char *shift = clock == CLOCK_REALTIME ? getenv("CLOCK_SHIFT_S") : NULL;
    if (shift) now->tv_sec += atoll(shift);
    const char *path = clock == CLOCK_REALTIME ? getenv("CLOCK_SHIFT_FILE") : NULL;
    int file = path ? open(path, O_RDONLY) : -1;
    if (file >= 0) {
        char text[32] = {0};
        if (read(file, text, sizeof text - 1) > 0) now->tv_sec += atoll(text);
        close(file);
    }
    return 0;
}
