// @ts-nocheck: generated from the TypeScript by course/labs/tests/course/javascript.rs
// The lab `pay-once`. course/labs/README.md explains the marks.

import { Node } from "./node.js";

const node = new Node();
let balance = 1000;
// <pay-once>
//en: What do you have to remember about the payments that you have made?
//fr: Que devez-vous retenir des paiements déjà effectués ?
/** For each payment, the balance right after it. */
const answers = new Map();
// </pay-once>

function pay(message) {
  const payment = message.body.payment;
  const amount = message.body.amount;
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
