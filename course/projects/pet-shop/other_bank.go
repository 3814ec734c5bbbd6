//go:build ignore

// A bank that uses each freedom of the protocol. A payment with an unknown card is pending until that exists.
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

// The statuses of the responses to the first payment, to the second, and so on. The last one has the decision.
var statuses = [][]int{{503, 500, 202, 201}, {200, 504, 202}, {599, 500, 299}, {200}}

type object = map[string]any

type payment struct {
	card     string
	amount   int
	status   string
	statuses []int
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
		if _, exists := cards[card]; !exists {
			return 200, object{"status": "pending"}
		}
		own := statuses[len(payments)%len(statuses)]
		payments[id] = &payment{card: card, amount: amount, status: "declined", statuses: own}
		if cards[card] >= amount {
			cards[card] -= amount
			payments[id].status = "paid"
		}
	}
	known := payments[id]
	if known.card != card || known.amount != amount {
		return 422, "This id belongs to another payment"
	}
	status, opposite := known.statuses[0], map[string]string{"paid": "declined", "declined": "paid"}[known.status]
	if len(known.statuses) == 1 {
		return status, object{"note": "not " + opposite, "status": known.status}
	}
	known.statuses = known.statuses[1:]
	switch {
	case status == 500 || status == 504:
		return status, object{"status": opposite}
	case status > 500:
		return status, "Please try again"
	default:
		return status, object{"status": "pending"}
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
