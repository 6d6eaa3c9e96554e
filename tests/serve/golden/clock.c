/* Preloaded into a node: shifts the wall clock by CLOCK_SHIFT_S seconds and leaves the monotonic clock alone. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *now) {
    if (syscall(SYS_clock_gettime, clock, now) != 0) return -1;
    const char *shift = clock == CLOCK_REALTIME ? getenv("CLOCK_SHIFT_S") : NULL;
    if (shift) now->tv_sec += atoll(shift);
    return 0;
}
