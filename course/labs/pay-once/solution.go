// The lab `pay-once`. course/labs/README.md explains the marks.

package main

var (
	node    = NewNode()
	balance = 1000
	// <pay-once>
	//en: What do you have to remember about the payments that you have made?
	//fr: Que devez-vous retenir des paiements déjà effectués ?
	answers = map[string]int{} // For each payment, the balance right after it.
	// </pay-once>
)

func pay(message Message) {
	var body struct {
		Payment string `json:"payment"`
		Amount  int    `json:"amount"`
	}
	message.Decode(&body)
	// <pay-once>
	//en: Charge each payment once, and give all its copies the same answer.
	//fr: Ne débitez chaque paiement qu'une fois, et donnez la même réponse à toutes ses copies.
	//: balance -= body.Amount
	//: node.Reply(message, Body{"type": "pay_ok", "balance": balance})
	if _, isKnown := answers[body.Payment]; !isKnown {
		balance -= body.Amount
		answers[body.Payment] = balance
	}
	node.Reply(message, Body{"type": "pay_ok", "balance": answers[body.Payment]})
	// </pay-once>
}

func main() {
	node.On("pay", pay)
	node.Run()
}
