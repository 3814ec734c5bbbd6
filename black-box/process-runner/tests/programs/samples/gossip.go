// A solution of the workload `broadcast` with goroutines, timers and random numbers. With the argument `once`, it does
// not repeat a message that gets no reply.
package main

import (
	"bufio"
	"encoding/json"
	"log"
	"math/rand"
	"os"
	"slices"
	"sync"
	"time"
)

type message struct {
	Src  string         `json:"src"`
	Dest string         `json:"dest"`
	Body map[string]any `json:"body"`
}

var (
	mutex  sync.Mutex
	output = json.NewEncoder(os.Stdout)
	nodes  []any
	values = map[float64]bool{}
	// For each message to a peer, by its number, the channel on which its reply arrives.
	replies []chan bool
)

func send(src, dest string, body map[string]any) {
	if err := output.Encode(message{src, dest, body}); err != nil {
		log.Fatal(err)
	}
}

func tell(src, peer string, value float64) {
	for {
		reply := make(chan bool, 1)
		mutex.Lock()
		send(src, peer, map[string]any{"type": "gossip", "message": value, "msg_id": len(replies)})
		replies = append(replies, reply)
		mutex.Unlock()
		select {
		case <-reply:
			return
		case <-time.After(time.Duration(200+rand.Intn(200)) * time.Millisecond):
			if slices.Contains(os.Args, "once") {
				return
			}
		}
	}
}

func handle(request message) {
	mutex.Lock()
	defer mutex.Unlock()
	kind := request.Body["type"].(string)
	reply := map[string]any{"type": kind + "_ok", "in_reply_to": request.Body["msg_id"]}
	switch kind {
	case "init":
		nodes = request.Body["node_ids"].([]any)
	case "broadcast", "gossip":
		value := request.Body["message"].(float64)
		values[value] = true
		for _, peer := range nodes {
			if kind == "broadcast" && peer != request.Dest {
				go tell(request.Dest, peer.(string), value)
			}
		}
	case "gossip_ok":
		select {
		case replies[int(request.Body["in_reply_to"].(float64))] <- true:
		default:
		}
		return
	case "read":
		// The order of a map is random, and must follow from the seed.
		var found []float64
		for value := range values {
			found = append(found, value)
		}
		reply["messages"] = found
	}
	send(request.Dest, request.Src, reply)
}

func main() {
	file, err := os.Create("gossip.log")
	if err == nil {
		_, err = file.WriteString("started\n")
	}
	if err != nil {
		log.Fatal(err)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var request message
		if err := json.Unmarshal(lines.Bytes(), &request); err != nil {
			log.Fatal(err)
		}
		go handle(request)
	}
}
