/* Shifts the wall clock of a process by SHIFT_YEARS, if it is loaded with LD_PRELOAD. */
#define _GNU_SOURCE
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = syscall(SYS_clock_gettime, clock, time);
    if (result == 0 && clock == CLOCK_REALTIME) {
        time->tv_sec += SHIFT_YEARS * 31557600LL;
    }
    return result;
}
