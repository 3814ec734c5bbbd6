// Compiled into a server in Go. It reports the stacks of its goroutines on request: see `src/stacks.rs`.
package main

// An import must not have the name of one of the program's own declarations.
import (
	archipelOS "os"
	archipelRuntime "runtime"
	archipelTime "time"
)

func init() {
	path := archipelOS.Getenv("ARCHIPEL_STACKS")
	if path == "" {
		return
	}
	request := path + ".request"
	go func() {
		for range archipelTime.Tick(200 * archipelTime.Millisecond) {
			if _, err := archipelOS.Stat(request); err != nil {
				continue
			}
			buffer := make([]byte, 1<<20)
			if archipelOS.WriteFile(request, buffer[:archipelRuntime.Stack(buffer, true)], 0o600) == nil {
				archipelOS.Rename(request, path)
			}
		}
	}()
}
