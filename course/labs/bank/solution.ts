// The lab `bank`. course/labs/README.md explains the marks.

import { type Body, Disk, type Message, Node } from "../../library/node.ts";

type Status = "paid" | "declined" | "cancelled";
// <bank>
//en: Describe the records that you append to the disk.
//fr: Décrivez les enregistrements que vous ajoutez au disque.
//: type Decision = { order: string };
type Decision = { order: string; status: Status; card: string; amount: number };
// </bank>

const node = new Node();
const disk = new Disk<Decision>(node);
const balances = new Map(Object.entries({ ada: 500, bob: 200, eve: 20 }));
const payments = new Map<string, Status>();

function pay(message: Message): void {
  const { order, card, amount } = message.body as Body & { order: string; card: string; amount: number };
  const balance = balances.get(card) ?? 0;
  const status = amount > 0 && amount <= balance ? "paid" : "declined";
  // <bank>
  //en: Decide once for each order, record the decision, and answer when it is durable.
  //fr: Décidez une seule fois par commande, enregistrez la décision, et répondez quand elle est durable.
  //: if (status === "paid") balances.set(card, balance - amount);
  //: payments.set(order, status);
  //: node.reply(message, { type: "pay_ok", status });
  if (!payments.has(order)) decide({ order, status, card, amount });
  answer(message, { type: "pay_ok", status: payments.get(order) });
  // </bank>
}

function cancel(message: Message): void {
  const order = message.body.order as string;
  // <bank>
  //en: A decision stands. But what if the payment has not arrived yet?
  //fr: Une décision est définitive. Mais si le paiement n'est pas encore arrivé ?
  //: node.reply(message, { type: "cancel_ok", status: payments.get(order) ?? "cancelled" });
  // This tombstone blocks the payment, which may still be on its way.
  if (!payments.has(order)) decide({ order, status: "cancelled", card: "", amount: 0 });
  answer(message, { type: "cancel_ok", status: payments.get(order) });
  // </bank>
}

function audit(message: Message): void {
  const records = { balances: Object.fromEntries(balances), payments: Object.fromEntries(payments) };
  node.reply(message, { type: "audit_ok", ...records });
}

// <bank>
/** The decision takes effect before the flush, so that the next request sees it. */
function decide(decision: Decision): void {
  disk.append(decision);
  apply(decision);
}

function apply({ order, status, card, amount }: Decision): void {
  payments.set(order, status);
  if (status === "paid") balances.set(card, (balances.get(card) ?? 0) - amount);
}

function answer(request: Message, body: Body): void {
  disk.afterFlush(() => node.reply(request, body));
}

// </bank>
function recover(records: Decision[]): void {
  // <bank>
  //en: Rebuild `balances` and `payments` from your records.
  //fr: Reconstruisez `balances` et `payments` à partir de vos enregistrements.
  for (const decision of records) apply(decision);
  // </bank>
}

disk.load(recover);
node.on("pay", pay);
node.on("cancel", cancel);
node.on("audit", audit);
node.run();
