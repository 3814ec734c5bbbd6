//go:build ignore

// A bank that uses each freedom of the protocol. It tells its decision only at the third request.
package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"mime"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
)

var (
	host = cmp.Or(os.Getenv("HOST"), "127.0.0.1")
	port = cmp.Or(os.Getenv("PORT"), "4003")
)

type object = map[string]any

type payment struct {
	card     string
	amount   int
	status   string
	attempts int
}

var (
	cards    = map[string]int{"4242": 50000}
	payments = map[string]*payment{}
	mutex    sync.Mutex
)

// A struct would also accept names such as "Amount", which other banks refuse.
func field[T any](body map[string]json.RawMessage, name string) (value T, isValid bool) {
	err := json.Unmarshal(body[name], &value)
	return value, err == nil && string(body[name]) != "null"
}

func pay(body map[string]json.RawMessage) (int, any) {
	id, hasID := field[string](body, "id")
	card, hasCard := field[string](body, "card")
	amount, _ := field[int](body, "amount")
	if !hasID || !hasCard || amount <= 0 {
		return 400, "id and card must be strings, and amount a positive whole number"
	}
	if payments[id] == nil {
		payments[id] = &payment{card: card, amount: amount, status: "declined"}
		if cards[card] >= amount {
			cards[card] -= amount
			payments[id].status = "paid"
		}
	}
	known := payments[id]
	if known.card != card || known.amount != amount {
		return 422, "This id belongs to another payment"
	}
	known.attempts++
	switch known.attempts {
	case 1:
		return 503, "Please try again"
	case 2:
		return 202, object{"status": "pending"}
	default:
		return 201, object{"prepaid": false, "status": known.status}
	}
}

func route(request *http.Request) (int, any) {
	var body map[string]json.RawMessage
	if json.NewDecoder(request.Body).Decode(&body) != nil {
		body = nil
	}
	contentType, _, _ := mime.ParseMediaType(request.Header.Get("Content-Type"))
	mutex.Lock()
	defer mutex.Unlock()
	switch {
	case request.Method == http.MethodGet:
		if balance, exists := cards[strings.TrimPrefix(request.URL.Path, "/cards/")]; exists {
			return 200, object{"currency": "EUR", "balance": balance}
		}
	case request.Method != http.MethodPost:
		return 501, "Unsupported method"
	case contentType != "application/json":
		return 415, "Content-Type must be application/json"
	case request.URL.Path == "/payments":
		return pay(body)
	case request.URL.Path == "/cards":
		card, _ := field[string](body, "card")
		cards[card], _ = field[int](body, "balance")
		return 201, object{}
	}
	return 404, "Not found"
}

func respond(response http.ResponseWriter, request *http.Request) {
	status, body := route(request)
	line, _ := json.Marshal(body)
	fmt.Println(request.Method, request.URL.Path, status, string(line))
	contentType := "text/plain"
	text, isText := body.(string)
	if !isText {
		indented, _ := json.MarshalIndent(body, "", "  ")
		contentType, text = "application/json", string(indented)
	}
	response.Header().Set("Content-Type", contentType)
	response.WriteHeader(status)
	io.WriteString(response, text)
}

func main() {
	log.Fatal(http.ListenAndServe(net.JoinHostPort(host, port), http.HandlerFunc(respond)))
}
