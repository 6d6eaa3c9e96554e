/* Preloaded into a node: kills it just before its step number KILL_AT_STEP. A step is a sync, a rename or the removal of a file. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

static atomic_long steps;

static void step(void) {
    const char *fatal = getenv("KILL_AT_STEP");
    if (fatal && ++steps >= atol(fatal)) kill(getpid(), SIGKILL);
}

#define STEP(name, parameters, arguments) \
    int name parameters { \
        int(*real) parameters = dlsym(RTLD_NEXT, #name); \
        step(); \
        return real arguments; \
    }

STEP(fsync, (int file), (file))
STEP(fdatasync, (int file), (file))
STEP(rename, (const char *from, const char *to), (from, to))
STEP(unlink, (const char *path), (path))
STEP(unlinkat, (int directory, const char *path, int flags), (directory, path, flags))
