// Takes the place of Raft, and shows in /status whether the learner's library calls it for one event at a time.
package main

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// This file is compiled with the whole program, whose other files may need each other. `init` never returns, so
// `main` does not start.
func init() {
	node := NewNode()
	var mutex sync.Mutex
	var running []string
	state := Body{"role": "follower", "term": 0}

	report := func(field string, value any) {
		mutex.Lock()
		defer mutex.Unlock()
		state[field] = value
		node.Show(maps.Clone(state))
	}

	// Takes long enough for another goroutine to come in.
	handle := func(kind string) {
		mutex.Lock()
		running = append(running, kind)
		kinds := slices.Clone(running)
		mutex.Unlock()
		if len(kinds) > 1 {
			slices.Sort(kinds)
			report("overlap", strings.Join(kinds, ", "))
		}
		time.Sleep(30 * time.Millisecond)
		mutex.Lock()
		index := slices.Index(running, kind)
		running = slices.Delete(running, index, index+1)
		mutex.Unlock()
	}

	var onTimer func()
	onTimer = func() {
		// This timer is due while the event that cancels it is still running.
		timer := node.After(time.Millisecond, func() { report("fired_after_cancel", true) })
		handle("After")
		timer.Cancel()
		node.After(5*time.Millisecond, onTimer)
	}

	node.OnInit(func() { node.After(5*time.Millisecond, onTimer) })
	node.On("vote", func(Message) { handle("POST /raft") })
	node.On("read", func(request Message) {
		handle("GET /kv/")
		node.Reply(request, Body{"type": "read_ok", "value": json.RawMessage(`"Ada"`)})
	})
	node.Run()
	select {}
}
