//go:build ignore

// A key/value store in memory, with compare-and-set. You do not need to change it.
package main

import (
	"cmp"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"sync"
)

var (
	host = cmp.Or(os.Getenv("HOST"), "127.0.0.1")
	port = cmp.Or(os.Getenv("PORT"), "4005")
)

type entry struct {
	value   []byte
	version string
}

var (
	entries = map[string]entry{} // The value and the version of each key.
	mutex   sync.Mutex
)

func get(response http.ResponseWriter, request *http.Request) {
	mutex.Lock()
	found, exists := entries[request.URL.Path]
	mutex.Unlock()
	if !exists {
		response.WriteHeader(http.StatusNotFound)
		return
	}
	response.Header().Set("ETag", found.version)
	response.Write(found.value)
}

func put(response http.ResponseWriter, request *http.Request) {
	value, err := io.ReadAll(request.Body)
	if err != nil {
		response.WriteHeader(http.StatusBadRequest)
		return
	}
	mutex.Lock()
	defer mutex.Unlock()
	old, exists := entries[request.URL.Path]
	expected := request.Header.Values("If-Match")
	isOutdated := len(expected) > 0 && (!exists || expected[0] != old.version)
	if isOutdated || (exists && request.Header.Get("If-None-Match") == "*") {
		response.WriteHeader(http.StatusPreconditionFailed)
		return
	}
	entries[request.URL.Path] = entry{value, fmt.Sprintf(`"%x"`, rand.Uint64())}
}

func main() {
	http.HandleFunc("GET /kv/", get)
	http.HandleFunc("PUT /kv/", put)
	fmt.Printf("store: http://%s:%s\n", host, port)
	log.Fatal(http.ListenAndServe(net.JoinHostPort(host, port), nil))
}
