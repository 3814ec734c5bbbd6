// A work queue over TCP, with leases and a log on disk.
package main

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

var (
	host = cmp.Or(os.Getenv("HOST"), "127.0.0.1")
	port = cmp.Or(os.Getenv("PORT"), "4000")
	data = cmp.Or(os.Getenv("DATA"), "data")
)

type Task struct {
	text     string
	leaseEnd time.Time
	isDone   bool
}

func (t *Task) state() string {
	switch {
	case t.isDone:
		return "done"
	case time.Now().Before(t.leaseEnd):
		return "taken"
	default:
		return "waiting"
	}
}

type Queue struct {
	tasks []*Task // The task with the id 1 comes first.
	lease time.Duration
	file  *os.File
}

func (q *Queue) find(id string) *Task {
	number, err := strconv.Atoi(id)
	if err != nil || number < 1 || number > len(q.tasks) {
		return nil
	}
	return q.tasks[number-1]
}

// Changes the tasks in memory, for a PUT or a DONE.
func (q *Queue) apply(line string) {
	command, argument, _ := strings.Cut(line, " ")
	if command == "PUT" {
		q.tasks = append(q.tasks, &Task{text: argument})
	} else {
		q.find(argument).isDone = true
	}
}

// Returns when the line is on disk.
func (q *Queue) save(line string) {
	_, err := fmt.Fprintln(q.file, line)
	check(err)
	check(q.file.Sync())
}

func (q *Queue) load() {
	check(os.MkdirAll(data, 0o755))
	path := filepath.Join(data, "queue.log")
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o644)
	check(err)
	q.file = file
	content, err := io.ReadAll(file)
	check(err)
	// A crash can leave half a line at the end. No client got OK for it, so it can go.
	check(os.Truncate(path, int64(bytes.LastIndexByte(content, '\n')+1)))
	lines := strings.Split(string(content), "\n")
	for _, line := range lines[:len(lines)-1] {
		q.apply(line)
	}
}

func (q *Queue) take() string {
	for index, task := range q.tasks {
		if task.state() == "waiting" {
			task.leaseEnd = time.Now().Add(q.lease)
			return fmt.Sprintf("TASK %d %s", index+1, task.text)
		}
	}
	return "EMPTY"
}

func (q *Queue) answer(line string) string {
	command, argument, _ := strings.Cut(line, " ")
	switch command {
	case "PING":
		return "PONG"
	case "ECHO":
		return argument
	case "PUT":
		q.save(line)
		q.apply(line)
		return fmt.Sprintf("OK %d", len(q.tasks))
	case "TAKE":
		return q.take()
	case "DONE":
		if q.find(argument) == nil {
			return "ERROR unknown task"
		}
		q.save(line)
		q.apply(line)
		return "OK"
	case "STATS":
		counts := map[string]int{}
		for _, task := range q.tasks {
			counts[task.state()]++
		}
		return fmt.Sprintf("waiting=%d taken=%d done=%d", counts["waiting"], counts["taken"], counts["done"])
	default:
		return "ERROR unknown command"
	}
}

type Request struct {
	line  string
	reply chan string
}

// One request at a time, or two workers could take the same task.
func (q *Queue) answerAll(requests chan Request) {
	for request := range requests {
		request.reply <- q.answer(request.line)
	}
}

func serve(connection net.Conn, requests chan Request) {
	defer connection.Close()
	reader, reply := bufio.NewReader(connection), make(chan string)
	for {
		line, err := reader.ReadString('\n')
		if err != nil {
			return
		}
		requests <- Request{strings.TrimSpace(line), reply}
		fmt.Fprintln(connection, <-reply)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	lease, err := time.ParseDuration(cmp.Or(os.Getenv("LEASE"), "10") + "s")
	check(err)
	queue := &Queue{lease: lease}
	queue.load()
	listener, err := net.Listen("tcp", net.JoinHostPort(host, port))
	check(err)
	fmt.Printf("listening on %s:%s, with %d tasks\n", host, port, len(queue.tasks))
	requests := make(chan Request)
	go queue.answerAll(requests)
	for {
		connection, err := listener.Accept()
		check(err)
		go serve(connection, requests)
	}
}
