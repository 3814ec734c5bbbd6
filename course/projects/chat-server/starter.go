// A chat server. README.md describes each stage.
package main

import (
	"cmp"
	"fmt"
	"os"
)

var (
	host = cmp.Or(os.Getenv("HOST"), "127.0.0.1")
	port = cmp.Or(os.Getenv("PORT"), "4001")
	name = cmp.Or(os.Getenv("NAME"), "n1")
)

func main() {
	fmt.Printf("%s: ws://%s:%s\n", name, host, port)

	// TODO: Accept WebSocket connections on HOST and PORT, and answer hello with welcome.
	// Go's standard library has no WebSocket. `go get github.com/gorilla/websocket` adds a package for it.
	// page.html is opened as a file, so the CheckOrigin of your Upgrader must accept it.
}
