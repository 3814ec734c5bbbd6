// Uses what no solution does: a repeating timer that is cancelled, a goroutine, and a message without a handler.
// Each step starts the next, so the order of the output does not depend on the machine's speed.
package main

import (
	"fmt"
	"time"
)

func main() {
	node := NewNode()
	node.On("start", func(request Message) {
		fmt.Println("this is no message")
		cancelled := node.After(0, func() { panic("a cancelled timer has run") })
		// Meanwhile the timer becomes due, and waits for this handler.
		time.Sleep(5 * time.Millisecond)
		cancelled.Cancel()
		ticks, done := 0, make(chan bool)
		var ticker *Timer
		ticker = node.Every(time.Millisecond, func() {
			if ticks++; ticks == 3 {
				ticker.Cancel()
				close(done)
			}
		})
		onReply := func(reply Message) {
			node.Reply(request, Body{"type": "start_ok", "ticks": ticks, "code": reply.RawBody()["code"]})
		}
		go func() {
			<-done
			node.Do(func() { node.Call("n1", request.RawBody(), onReply, 10*time.Millisecond) })
		}()
	})
	node.Run()
}
