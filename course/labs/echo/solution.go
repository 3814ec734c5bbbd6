// The lab `echo`. course/labs/README.md explains the marks.

package main

import (
	"encoding/json"
	"log"
	"os"
)

// The tags give the names that the fields have in JSON.
type envelope struct {
	Src  string         `json:"src"`
	Dest string         `json:"dest"`
	Body map[string]any `json:"body"`
}

func main() {
	input := json.NewDecoder(os.Stdin)
	input.UseNumber() // Otherwise large integers would be rounded.
	for input.More() {
		var request envelope
		if err := input.Decode(&request); err != nil {
			log.Fatal(err)
		}
		body := request.Body
		switch body["type"] {
		case "init":
			reply := map[string]any{"type": "init_ok", "in_reply_to": body["msg_id"]}
			send(envelope{Src: request.Dest, Dest: request.Src, Body: reply})
		case "echo":
			// <echo>
			//en: Send a reply of the type `echo_ok`, with the field `echo` of the request.
			//fr: Répondez par `echo_ok`, en renvoyant le champ `echo` de la requête.
			//: log.Println("received", body)
			reply := map[string]any{"type": "echo_ok", "in_reply_to": body["msg_id"], "echo": body["echo"]}
			send(envelope{Src: request.Dest, Dest: request.Src, Body: reply})
			// </echo>
		}
	}
}

func send(message envelope) {
	if err := json.NewEncoder(os.Stdout).Encode(message); err != nil {
		log.Fatal(err)
	}
}
