/* mimalloc includes this header of macOS, which zig lacks. The function is in libSystem. */
#include <stddef.h>

int CCRandomGenerateBytes(void *bytes, size_t count);
