// The lab `shop`. course/labs/README.md explains the marks.

import { type Body, Disk, KEY_DOES_NOT_EXIST, type Message, Node } from "../../library/node.ts";

const PRICE = 10;
const RETRY_S = 1;

type Order = {
  id: string;
  animals: string[];
  status: "open" | "paid" | "unpaid";
  // <shop>
  //en: What else must be stored with an order, so that you can finish it after a crash?
  //fr: Que faut-il enregistrer de plus avec une commande, pour pouvoir la terminer après une panne ?
  outbox?: Body; // The request that the bank has yet to answer.
  // </shop>
};

const node = new Node();
const disk = new Disk<Order>(node);
const orders = new Map<string, Order>();

function placeOrder(message: Message): void {
  const { order: id, animals, card } = message.body as Body & { order: string; animals: string[]; card: string };
  if (!orders.has(id)) {
    const order: Order = { id, animals, status: areAvailable(animals) ? "open" : "unpaid" };
    const payment: Body = { type: "pay", order: id, card, amount: PRICE * animals.length };
    // <shop>
    //en: This asks the bank once, and at once. Put the request into an outbox instead.
    //fr: Ici, la banque est appelée une seule fois, et tout de suite. Passez plutôt par une boîte d'envoi.
    //: save(order);
    //: if (order.status === "open") node.call(node.peers[0], payment, (reply) => onBankReply(order, reply), RETRY_S);
    if (order.status === "open") order.outbox = payment;
    save(order);
    send(order);
    // </shop>
  }
  replyWithStatus(message);
}

function cancel(message: Message): void {
  // <shop>
  //en: If the order is open, ask the bank to cancel its payment. Only the bank knows whether it is too late.
  //fr: Si la commande est ouverte, demandez à la banque d'annuler. Elle seule sait s'il est trop tard.
  const order = orders.get(message.body.order as string);
  if (order?.status === "open") {
    order.outbox = { type: "cancel", order: order.id };
    save(order);
    send(order);
  }
  // </shop>
  replyWithStatus(message);
}

function onBankReply(order: Order, reply: Message): void {
  // <shop>
  //en: A timeout arrives here too, as a reply of the type "error". What does it say about the payment?
  //fr: Un délai dépassé arrive ici aussi, comme une réponse de type "error". Que dit-il du paiement ?
  // After an error or a timeout the outcome is unknown, so the request stays in the outbox.
  if (reply.body.type === "error" || order.status !== "open") return;
  order.outbox = undefined;
  // </shop>
  order.status = reply.body.status === "paid" ? "paid" : "unpaid";
  save(order);
}

// <shop>
/** The request leaves after the flush. Otherwise the bank could charge an order that a crash then removes. */
function send(order: Order): void {
  const request = order.outbox;
  if (request === undefined) return;
  disk.afterFlush(() => node.call(node.peers[0], request, (reply) => onBankReply(order, reply), RETRY_S));
}

// </shop>
function replyWithStatus(message: Message): void {
  const order = orders.get(message.body.order as string);
  if (order === undefined) {
    node.error(message, KEY_DOES_NOT_EXIST, "there is no such order");
    return;
  }
  const body = { type: `${message.body.type}_ok`, status: order.status };
  disk.afterFlush(() => node.reply(message, body));
}

function audit(message: Message): void {
  const statuses = [...orders.values()].map((order) => [order.id, order.status]);
  node.reply(message, { type: "audit_ok", orders: Object.fromEntries(statuses) });
}

function areAvailable(animals: string[]): boolean {
  const taken = [...orders.values()].flatMap((order) => (order.status === "unpaid" ? [] : order.animals));
  return !animals.some((animal) => taken.includes(animal));
}

/** A record is a whole order, so a crash keeps all of its fields or none. */
function save(order: Order): void {
  orders.set(order.id, order);
  disk.append(order);
}

function recover(records: Order[]): void {
  for (const order of records) orders.set(order.id, order);
  // <shop>
  //en: From now on, repeat the requests that the bank has not answered.
  //fr: À partir d'ici, répétez les requêtes auxquelles la banque n'a pas répondu.
  node.every(RETRY_S, () => orders.forEach(send));
  // </shop>
}

disk.load(recover);
node.on("order", placeOrder);
node.on("cancel", cancel);
node.on("status", replyWithStatus);
node.on("audit", audit);
node.run();
