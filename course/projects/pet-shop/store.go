//go:build ignore

// A key/value store with compare-and-set. You do not need to change it.
package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

var (
	host = cmp.Or(os.Getenv("HOST"), "127.0.0.1")
	port = cmp.Or(os.Getenv("PORT"), "4005")
	// With the addresses of archipel's nodes in CLUSTER, the keys are kept there, under the name in GROUP.
	nodes = strings.Fields(strings.ReplaceAll(os.Getenv("CLUSTER"), ",", " "))
	group = os.Getenv("GROUP")
)

type entry struct {
	value   []byte
	version string
}

// The version that a write expects: empty for a new key, and absent if any will do.
type condition *string

var store interface {
	read(key string) entry
	write(key string, value []byte, expected condition) bool
}

type memory struct {
	entries map[string]entry // The value and the version of each key.
	mutex   sync.Mutex
}

func (m *memory) read(key string) entry {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return m.entries[key]
}

func (m *memory) write(key string, value []byte, expected condition) bool {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if expected != nil && *expected != m.entries[key].version {
		return false
	}
	m.entries[key] = entry{value, fmt.Sprintf(`"%x"`, rand.Uint64())}
	return true
}

type cluster struct {
	client          http.Client
	clientID        string
	serial, current atomic.Int64
}

type reply struct {
	Value, Error string
	ValueBase64  []byte
	status       int
	revision     string
}

func (c *cluster) read(key string) entry {
	found := c.call("GET", "/kv/"+url.PathEscape(group+"/"+key), nil, http.StatusNotFound)
	if found.status != http.StatusOK {
		return entry{}
	}
	if found.ValueBase64 != nil {
		found.Value = string(found.ValueBase64)
	}
	return entry{[]byte(found.Value), strconv.Quote(found.revision)}
}

func (c *cluster) write(key string, value []byte, expected condition) bool {
	pair := map[string]any{"key": group + "/" + key, "valueBase64": value}
	if expected != nil && *expected == "" {
		pair["expect"] = nil
	} else if expected != nil {
		revision, err := strconv.ParseUint(strings.Trim(*expected, `"`), 10, 63)
		if err != nil {
			return false
		}
		pair["expect"] = map[string]uint64{"revision": revision}
	}
	body, _ := json.Marshal(pair)
	return c.call("POST", "/kv", body, http.StatusConflict).status == http.StatusOK
}

// Tries the nodes in turn. All attempts of a write have one idempotency key, so it takes effect once.
func (c *cluster) call(method, path string, body []byte, refusal int) reply {
	headers := http.Header{}
	if body != nil {
		headers.Set("X-Client-Id", c.clientID)
		headers.Set("X-Serial", fmt.Sprint(c.serial.Add(1)))
	}
	for began := time.Now(); time.Since(began) < 7*time.Second; time.Sleep(200 * time.Millisecond) {
		index := c.current.Load()
		result, err := c.send(method, "http://"+nodes[index]+path, headers, body)
		if err != nil {
			result.Error = err.Error()
		} else if result.status == http.StatusOK || result.status == refusal {
			return result
		}
		fmt.Printf("%s: %s\n", nodes[index], result.Error)
		c.current.Store((index + 1) % int64(len(nodes)))
	}
	// A request whose outcome is unknown gets no response, which no client can mistake for a success.
	fmt.Println("store: no node in CLUSTER serves the request")
	panic(http.ErrAbortHandler)
}

func (c *cluster) send(method, address string, headers http.Header, body []byte) (reply, error) {
	request, err := http.NewRequest(method, address, bytes.NewReader(body))
	if err != nil {
		return reply{}, err
	}
	request.Header = headers
	response, err := c.client.Do(request)
	if err != nil {
		return reply{}, err
	}
	defer response.Body.Close()
	result := reply{status: response.StatusCode, revision: response.Header.Get("X-Revision")}
	err = json.NewDecoder(response.Body).Decode(&result)
	return result, err
}

func get(response http.ResponseWriter, request *http.Request) {
	found := store.read(request.PathValue("key"))
	if found.version == "" {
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
	version, isNew := request.Header.Get("If-Match"), request.Header.Get("If-None-Match") == "*"
	_, hasVersion := request.Header["If-Match"]
	var expected condition
	if hasVersion || isNew {
		expected = &version
	}
	if (hasVersion && (version == "" || isNew)) || !store.write(request.PathValue("key"), value, expected) {
		response.WriteHeader(http.StatusPreconditionFailed)
	}
}

func main() {
	store = &memory{entries: map[string]entry{}}
	if len(nodes) > 0 {
		if group == "" {
			log.Fatal("With CLUSTER, set GROUP to the name of your group.")
		}
		client := http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{}}
		store = &cluster{client: client, clientID: fmt.Sprintf("%x", rand.Uint64())}
	}
	for _, node := range nodes {
		if _, _, err := net.SplitHostPort(node); err != nil {
			log.Fatal("CLUSTER must look like 192.0.2.4:3001,192.0.2.4:3002.")
		}
	}
	http.HandleFunc("GET /kv/{key...}", get)
	http.HandleFunc("PUT /kv/{key...}", put)
	fmt.Printf("store: http://%s:%s\n", host, port)
	log.Fatal(http.ListenAndServe(net.JoinHostPort(host, port), nil))
}
