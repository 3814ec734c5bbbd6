// The lab `pay-once`. course/labs/README.md explains the marks.

import { type Message, Node } from "../../library/node.ts";

const node = new Node();
let balance = 1000;
// <pay-once>
//en: What do you have to remember about the payments that you have made?
//fr: Que devez-vous retenir des paiements déjà effectués ?
/** For each payment, the balance right after it. */
const answers = new Map<string, number>();
// </pay-once>

function pay(message: Message): void {
  const payment = message.body.payment as string;
  const amount = message.body.amount as number;
  // <pay-once>
  //en: Charge each payment once, and give all its copies the same answer.
  //fr: Ne débitez chaque paiement qu'une fois, et donnez la même réponse à toutes ses copies.
  //: balance -= amount;
  //: node.reply(message, { type: "pay_ok", balance });
  if (!answers.has(payment)) {
    balance -= amount;
    answers.set(payment, balance);
  }
  node.reply(message, { type: "pay_ok", balance: answers.get(payment) });
  // </pay-once>
}

node.on("pay", pay);
node.run();
