// A small library for programs that `archipel lab` tests. Copy it beside your program.
//
//	func main() {
//		node := NewNode()
//		node.On("greet", func(message Message) {
//			var body struct{ Name string }
//			message.Decode(&body)
//			node.Reply(message, Body{"type": "greet_ok", "text": "Hello, " + body.Name})
//		})
//		node.Run()
//	}
//
// Handlers and timers run one after another, so they need no locks. They must not block. A goroutine of your own may
// block, and uses the node and your shared variables only inside Node.Do. What the program prints goes to its log.

package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// The codes of errors. Each except Timeout promises that the request has had no effect.
const (
	Timeout                = 0
	NotSupported           = 10
	TemporarilyUnavailable = 11
	KeyDoesNotExist        = 20
	PreconditionFailed     = 22
	TxnConflict            = 30
)

// Body is the content of a message, with at least a "type". Its values are anything that encoding/json can write.
type Body map[string]any

// with returns a copy that has one more field, because the caller may use the body again.
func (b Body) with(name string, value any) Body {
	copied := make(Body, len(b)+1)
	for key, old := range b {
		copied[key] = old
	}
	copied[name] = value
	return copied
}

// Message is a message that has arrived.
type Message struct {
	Src   string      // The sender.
	Type  string      // The "type" of its body.
	MsgID json.Number // The "msg_id" of a request, or else empty.

	inReplyTo json.Number
	line      []byte
}

// Decode fills a struct or a Body with the fields of the message's body, as in message.Decode(&body).
// It panics if a field has the wrong type.
func (m Message) Decode(pointer any) {
	// Inside the struct below, encoding/json would silently accept a value that it cannot fill.
	if reflect.ValueOf(pointer).Kind() != reflect.Pointer {
		panic("Decode needs a pointer: write & before its argument")
	}
	decodeJSON(m.line, &struct{ Body any }{pointer})
}

// RawBody returns the body with each field as a json.RawMessage, so that it can be passed on unchanged.
func (m Message) RawBody() Body {
	var fields map[string]json.RawMessage
	m.Decode(&fields)
	body := make(Body, len(fields))
	for name, value := range fields {
		body[name] = value
	}
	return body
}

// String returns the whole message as JSON.
func (m Message) String() string {
	return strings.TrimSpace(string(m.line))
}

func parseMessage(line []byte) Message {
	var parsed struct {
		Src  string `json:"src"`
		Body struct {
			Type      string      `json:"type"`
			MsgID     json.Number `json:"msg_id"`
			InReplyTo json.Number `json:"in_reply_to"`
		} `json:"body"`
	}
	decodeJSON(line, &parsed)
	return Message{parsed.Src, parsed.Body.Type, parsed.Body.MsgID, parsed.Body.InReplyTo, line}
}

func formatMessage(src, dest string, body Body) []byte {
	line, err := json.Marshal(struct {
		Src  string `json:"src"`
		Dest string `json:"dest"`
		Body Body   `json:"body"`
	}{src, dest, body})
	if err != nil {
		panic(err)
	}
	return append(line, '\n')
}

func decodeJSON(text []byte, pointer any) {
	if err := json.Unmarshal(text, pointer); err != nil {
		panic(fmt.Sprintf("%v, in %.200s", err, strings.TrimSpace(string(text))))
	}
}

// Node is one node of a cluster. ID, IDs and Peers are set when `init` arrives.
type Node struct {
	ID    string   // The name of this node.
	IDs   []string // The names of all nodes.
	Peers []string // The names of the other nodes.

	mutex       sync.Mutex // It is held while a handler, a timer or an action of Do runs.
	output      *os.File
	handlers    map[string]func(Message)
	initActions []func()
	calls       map[json.Number]func(Message)
	lastMsgID   int
	isHolding   bool
	held        []Message
	warned      map[string]bool
	getState    func() any // The argument of ShowEachChange.
	shownState  string     // Its last result, as JSON.
}

// NewNode returns the node of this program. From now on, fmt.Println writes to the log.
func NewNode() *Node {
	n := &Node{
		output:   os.Stdout,
		handlers: map[string]func(Message){},
		calls:    map[json.Number]func(Message){},
		warned:   map[string]bool{},
		// A reply to a request from before a crash must not match a new request, so the numbers begin at random.
		lastMsgID: rand.IntN(1_000_000) * 1000,
	}
	os.Stdout = os.Stderr
	// Timers and goroutines wait until main has called Run.
	n.mutex.Lock()
	return n
}

// On registers the handler for messages of this type.
func (n *Node) On(kind string, handler func(Message)) {
	n.handlers[kind] = handler
}

// OnInit registers an action that runs right after the node has answered `init`.
func (n *Node) OnInit(action func()) {
	n.initActions = append(n.initActions, action)
}

// Run handles messages and timers until standard input ends.
func (n *Node) Run() {
	if info, err := os.Stdin.Stat(); err == nil && info.Mode()&os.ModeCharDevice != 0 {
		n.Log("This program is a node, and waits for messages. To test it, press Ctrl-C and run `archipel lab check`.")
	}
	n.mutex.Unlock()
	input := bufio.NewReaderSize(os.Stdin, 1<<16)
	for {
		lines := readLines(input)
		if len(lines) == 0 {
			return
		}
		// No timer runs between lines that arrive together. That lets `archipel lab up` tell timers from handlers.
		n.Do(func() {
			for _, line := range lines {
				n.handle(parseMessage(line))
				n.showIfChanged()
			}
		})
	}
}

// readLines waits for a line, and returns it with the others that have arrived. It returns none when the input ends.
func readLines(input *bufio.Reader) [][]byte {
	var lines [][]byte
	for {
		line, err := input.ReadBytes('\n')
		if err != nil {
			return lines
		}
		lines = append(lines, line)
		if rest, _ := input.Peek(input.Buffered()); !slices.Contains(rest, '\n') {
			return lines
		}
	}
}

// Do runs an action while no handler or timer runs. It is for goroutines that you start: in a handler or a timer,
// it would wait for ever.
func (n *Node) Do(action func()) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	action()
	n.showIfChanged()
}

// Send sends a message, which may get lost.
func (n *Node) Send(dest string, body Body) {
	if _, err := n.output.Write(formatMessage(n.ID, dest, body)); err != nil {
		panic(err)
	}
}

// Reply answers a request, now or later.
func (n *Node) Reply(request Message, body Body) {
	if request.MsgID != "" {
		body = body.with("in_reply_to", request.MsgID)
	}
	n.Send(request.Src, body)
}

// Error answers a request with an error.
func (n *Node) Error(request Message, code int, text string) {
	n.Reply(request, Body{"type": "error", "code": code, "text": text})
}

// Call sends a request, and passes the first reply to onReply. If the timeout passes without a reply, onReply gets an
// error with the code Timeout instead. A timeout of 0 means none.
func (n *Node) Call(dest string, body Body, onReply func(Message), timeout time.Duration) {
	n.lastMsgID++
	id := json.Number(strconv.Itoa(n.lastMsgID))
	var timer *Timer
	if timeout > 0 {
		timer = n.After(timeout, func() {
			failure := Body{"type": "error", "code": Timeout, "text": "no reply came in time", "in_reply_to": id}
			n.handle(parseMessage(formatMessage(dest, n.ID, failure)))
		})
	}
	n.calls[id] = func(reply Message) {
		timer.Cancel()
		onReply(reply)
	}
	n.Send(dest, body.with("msg_id", id))
}

// CallExclusively is like Call without a timeout, but messages for handlers wait until onReply has run.
func (n *Node) CallExclusively(dest string, body Body, onReply func(Message)) {
	n.isHolding = true
	n.Call(dest, body, func(reply Message) {
		held := n.held
		n.isHolding, n.held = false, nil
		onReply(reply)
		for _, message := range held {
			n.handle(message)
		}
	}, 0)
}

// Show shows any JSON value as the state of this node in `archipel lab play`.
func (n *Node) Show(state any) {
	n.Send("lab", Body{"type": "show", "state": state})
}

// ShowEachChange calls getState after every handler and timer, and shows the result whenever it has changed.
func (n *Node) ShowEachChange(getState func() any) {
	n.getState = getState
}

func (n *Node) showIfChanged() {
	if n.getState == nil || n.ID == "" {
		return
	}
	state, err := json.Marshal(n.getState())
	if err != nil {
		panic(err)
	}
	if string(state) != n.shownState {
		n.shownState = string(state)
		n.Show(json.RawMessage(state))
	}
}

// Log writes any values to the log, which is standard error.
func (n *Node) Log(values ...any) {
	fmt.Fprintln(os.Stderr, values...)
}

func (n *Node) handle(message Message) {
	onReply, handler := n.calls[message.inReplyTo], n.handlers[message.Type]
	switch {
	case onReply != nil:
		delete(n.calls, message.inReplyTo)
		onReply(message)
	case message.Type == "init":
		n.initialize(message)
	case n.isHolding:
		n.held = append(n.held, message)
	case handler != nil:
		handler(message)
	case message.inReplyTo == "":
		n.refuse(message)
	}
}

func (n *Node) initialize(request Message) {
	var body struct {
		ID  string   `json:"node_id"`
		IDs []string `json:"node_ids"`
	}
	request.Decode(&body)
	n.ID, n.IDs = body.ID, body.IDs
	n.Peers = slices.DeleteFunc(slices.Clone(n.IDs), func(name string) bool { return name == n.ID })
	n.Reply(request, Body{"type": "init_ok"})
	for _, action := range n.initActions {
		action()
	}
}

func (n *Node) refuse(message Message) {
	var kinds []string
	for kind := range n.handlers {
		kinds = append(kinds, "`"+kind+"`")
	}
	slices.Sort(kinds)
	known := cmp.Or(strings.Join(kinds, ", "), "nothing")
	n.warn("`" + message.Type + "` has no handler; there are handlers for " + known)
	if message.MsgID != "" {
		n.Error(message, NotSupported, "this node has no handler for "+message.Type)
	}
}

// warn logs, once, something that is allowed but is probably a slip.
func (n *Node) warn(text string) {
	if !n.warned[text] {
		n.warned[text] = true
		n.Log("warning:", text)
	}
}

// Timer is an action that runs later, once or repeatedly.
type Timer struct {
	next        *time.Timer
	isCancelled bool
}

// After runs an action once, after a delay such as 200*time.Millisecond.
func (n *Node) After(delay time.Duration, action func()) *Timer {
	if 0 < delay && delay <= 10*time.Microsecond {
		n.warn("a delay without a unit counts nanoseconds; write it like 200*time.Millisecond")
	}
	timer := &Timer{}
	timer.next = time.AfterFunc(delay, func() {
		n.Do(func() {
			// A handler may have cancelled the timer while this goroutine was waiting for its turn.
			if !timer.isCancelled {
				action()
			}
		})
	})
	return timer
}

// Every runs an action repeatedly, for the first time after one interval.
func (n *Node) Every(interval time.Duration, action func()) *Timer {
	var timer *Timer
	timer = n.After(interval, func() {
		timer.next.Reset(max(interval, time.Millisecond))
		action()
	})
	return timer
}

// Cancel keeps the action from running again. It does nothing if the timer is nil.
func (t *Timer) Cancel() {
	if t != nil {
		t.isCancelled = true
		t.next.Stop()
	}
}

// Disk is the service `disk` of a node: a list of records. A crash may lose those that were not flushed.
type Disk struct {
	node              *Node
	appended, flushed int
}

// Record is a record that was loaded from the disk.
type Record struct{ json.RawMessage }

// Decode fills a variable with the record, as in record.Decode(&change). It panics if the types differ.
func (r Record) Decode(pointer any) {
	decodeJSON(r.RawMessage, pointer)
}

// String returns the record as JSON.
func (r Record) String() string {
	return string(r.RawMessage)
}

// NewDisk returns the disk of a node.
func NewDisk(node *Node) *Disk {
	return &Disk{node: node}
}

// Append adds any JSON value to the end of the list. It is not durable yet.
func (d *Disk) Append(record any) {
	d.appended++
	d.node.Send("disk", Body{"type": "append", "record": record})
}

// AfterFlush runs an action as soon as all records that were appended so far are durable, at once if they are.
func (d *Disk) AfterFlush(action func()) {
	covered := d.appended
	if d.flushed == covered {
		action()
		return
	}
	d.node.Call("disk", Body{"type": "flush"}, func(reply Message) {
		d.expect(reply, "flush_ok")
		d.flushed = max(d.flushed, covered)
		action()
	}, 0)
}

// Mark returns the present end of the list, for DropBefore. It is valid until the node restarts.
func (d *Disk) Mark() int {
	return d.appended
}

// DropBefore deletes the records before a mark at once, even if those after it are not durable yet.
func (d *Disk) DropBefore(mark int) {
	if mark < 0 || mark > d.appended {
		panic(fmt.Sprint("DropBefore needs a result of Mark, but got ", mark))
	}
	d.node.Send("disk", Body{"type": "trim", "keep": d.appended - mark})
}

// Load passes all records to onRecords, oldest first. No handler runs before that. It may precede `init`.
func (d *Disk) Load(onRecords func([]Record)) {
	if d.node.ID == "" {
		d.node.OnInit(func() { d.Load(onRecords) })
		return
	}
	d.node.CallExclusively("disk", Body{"type": "load"}, func(reply Message) {
		d.expect(reply, "load_ok")
		var body struct{ Records []Record }
		reply.Decode(&body)
		onRecords(body.Records)
	})
}

func (d *Disk) expect(reply Message, kind string) {
	if reply.Type != kind {
		panic("the disk has failed: " + reply.String())
	}
}
