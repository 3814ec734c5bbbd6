// Your replicated key/value store. README.md describes each stage.
package main

import (
	"cmp"
	"fmt"
	"os"
	"strings"
)

var (
	host = cmp.Or(os.Getenv("HOST"), "127.0.0.1")
	port = cmp.Or(os.Getenv("PORT"), "4001")
	name = cmp.Or(os.Getenv("NAME"), "n1")
	// The address of each other node, such as {"n2": "127.0.0.1:4002"}.
	peers = parsePeers(os.Getenv("PEERS"))
)

func parsePeers(text string) map[string]string {
	addresses := map[string]string{}
	for _, pair := range strings.Split(text, ",") {
		if peer, address, found := strings.Cut(pair, "="); found {
			addresses[peer] = address
		}
	}
	return addresses
}

func main() {
	fmt.Printf("%s: http://%s:%s %v\n", name, host, port, peers)

	// TODO (stage 1): start an HTTP server that responds to GET /status.
	// `go doc net/http` has an example, under "Servers".
}
