/* mimalloc includes this header of macOS, which zig lacks. Only what it uses is declared. */
enum { kCCSuccess = 0 };
