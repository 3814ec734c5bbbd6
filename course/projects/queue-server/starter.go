// A work queue over TCP. README.md explains each stage.
package main

import (
	"cmp"
	"fmt"
	"os"
)

var (
	host = cmp.Or(os.Getenv("HOST"), "127.0.0.1")
	port = cmp.Or(os.Getenv("PORT"), "4000")
)

func main() {
	fmt.Printf("HOST=%s PORT=%s\n", host, port)

	// TODO, stage 1: listen on HOST and PORT, and answer PING with PONG.
	// `archipel learn queue-labs/go` shows how to do that in Go.
}
