// Your own library for the Raft of the labs. README.md describes each stage.
package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

var (
	envHost = cmp.Or(os.Getenv("HOST"), "127.0.0.1")
	envPort = cmp.Or(os.Getenv("PORT"), "4001")
	envName = cmp.Or(os.Getenv("NAME"), "n1")
	envData = cmp.Or(os.Getenv("DATA"), "data/"+envName)
)

const (
	TemporarilyUnavailable = 11
	KeyDoesNotExist        = 20
	PreconditionFailed     = 22
)

type Body map[string]any

type Message struct {
	Src   string      `json:"-"`
	Type  string      `json:"type"`
	MsgID json.Number `json:"msg_id"`
	body  json.RawMessage
}

// Makes a message for a handler from its sender and the JSON of its body.
func parseMessage(src string, body []byte) (Message, error) {
	message := Message{Src: src, body: body}
	err := json.Unmarshal(body, &message)
	return message, err
}

func (m Message) Decode(pointer any) {
	Record{m.body}.Decode(pointer)
}

type Record struct{ json.RawMessage }

func (r Record) Decode(pointer any) {
	if err := json.Unmarshal(r.RawMessage, pointer); err != nil {
		panic(err)
	}
}

type Timer struct{}

func (t *Timer) Cancel() {
	// TODO (stage 2)
}

type Node struct {
	ID          string
	IDs, Peers  []string
	addresses   map[string]string
	handlers    map[string]func(Message)
	initActions []func()
}

func NewNode() *Node {
	n := &Node{ID: envName, addresses: map[string]string{}, handlers: map[string]func(Message){}}
	for _, pair := range strings.Split(os.Getenv("PEERS"), ",") {
		if peer, address, found := strings.Cut(pair, "="); found {
			n.Peers = append(n.Peers, peer)
			n.addresses[peer] = address
		}
	}
	n.IDs = append([]string{n.ID}, n.Peers...)
	slices.Sort(n.IDs)
	return n
}

func (n *Node) On(kind string, handler func(Message)) {
	n.handlers[kind] = handler
}

func (n *Node) OnInit(action func()) {
	n.initActions = append(n.initActions, action)
}

func (n *Node) Error(request Message, code int, text string) {
	n.Reply(request, Body{"type": "error", "code": code, "text": text})
}

func (n *Node) Run() {
	fmt.Printf("%s: http://%s:%s\n", n.ID, envHost, envPort)
	// TODO (stage 1): start an HTTP server that responds to GET /status.
	// `go doc net/http` has an example, under "Servers".
}

func (n *Node) After(delay time.Duration, action func()) *Timer {
	return &Timer{} // TODO (stage 2)
}

func (n *Node) Show(state Body) {
	// TODO (stage 2)
}

func (n *Node) Send(dest string, body Body) {
	// TODO (stage 3)
}

func (n *Node) Reply(request Message, body Body) {
	// TODO (stage 4)
	// The "value" of a read is still JSON: a json.RawMessage, which json.Unmarshal turns into a string.
}

// TODO (stage 7): keep the records in a file. Until then, this disk forgets everything.
type Disk struct{}

func NewDisk(node *Node) *Disk {
	return &Disk{}
}

func (d *Disk) Append(record any) {}

func (d *Disk) AfterFlush(action func()) {
	action()
}

// Only a Raft with snapshots calls these two. It also works if the old records are kept.
func (d *Disk) Mark() int {
	return 0
}

func (d *Disk) DropBefore(mark int) {}

func (d *Disk) Load(onRecords func([]Record)) {
	onRecords(nil)
}
