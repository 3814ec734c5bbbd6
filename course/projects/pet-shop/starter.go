// A pet shop and its bank. README.md describes each stage.
package main

import (
	"cmp"
	"fmt"
	"os"
)

var (
	host = cmp.Or(os.Getenv("HOST"), "127.0.0.1")
	port = cmp.Or(os.Getenv("PORT"), "4001")
)

func main() {
	fmt.Printf("http://%s:%s\n", host, port)

	// TODO: Answer HTTP requests on HOST and PORT, beginning with GET /animals.
	// `go doc net/http` has an example, under "Servers".
}
