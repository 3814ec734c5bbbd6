// An async loop for each open purchase: it sends every attempt twice, backs off from 0.5 s to 3 s, and cancels by
// itself after about 6 s. A decision of the bank is applied 50 ms late. A cancellation waits for the next attempt.
import { type Body, Disk, KEY_DOES_NOT_EXIST, type Message, Node } from "../../../library/node.ts";

type Purchase = { order: string; animals: string[]; card: string; status: string; isCancelled: boolean };
const node = new Node();
const disk = new Disk<Purchase>(node);
const purchases = new Map<string, Purchase>();

function durable(): Promise<void> {
  return new Promise((resolve) => disk.afterFlush(resolve));
}

function update(purchase: Purchase, change: Partial<Purchase>): void {
  if (purchase.status !== "open") return;
  disk.append(Object.assign(purchase, change));
  void durable();
}

async function pursue(purchase: Purchase): Promise<void> {
  const { order, card, animals } = purchase;
  const settle = ({ body }: Message) => {
    if (body.type === "error") return;
    node.after(0.05, () => update(purchase, { status: body.status === "paid" ? "paid" : "unpaid" }));
  };
  let waited = 0;
  for (let pause = 0.5; ; pause = Math.min(2 * pause, 3)) {
    if (waited > 6 && !purchase.isCancelled) update(purchase, { isCancelled: true });
    await durable();
    if (purchase.status !== "open") return;
    const pay = { type: "pay", order, card, amount: 10 * animals.length };
    const request = purchase.isCancelled ? { type: "cancel", order } : pay;
    node.call("n1", request, settle);
    node.call("n1", request, settle);
    await new Promise<void>((resolve) => node.after(pause, resolve));
    waited += pause;
  }
}

function answer(message: Message, body: Body): void {
  disk.afterFlush(() => node.reply(message, body));
}

function report(message: Message): void {
  const purchase = purchases.get(message.body.order as string);
  if (purchase) answer(message, { type: `${message.body.type}_ok`, status: purchase.status });
  else node.error(message, KEY_DOES_NOT_EXIST, "no such purchase");
}

node.on("order", (message) => {
  const { order, animals, card } = message.body as Body & Purchase;
  if (!purchases.has(order)) {
    const holders = [...purchases.values()].filter((other) => other.status !== "unpaid");
    const isTaken = holders.some((other) => other.animals.some((animal) => animals.includes(animal)));
    const purchase = { order, animals, card, status: isTaken ? "unpaid" : "open", isCancelled: false };
    purchases.set(order, purchase);
    disk.append(purchase);
    if (!isTaken) void pursue(purchase);
  }
  report(message);
});
node.on("cancel", (message) => {
  const purchase = purchases.get(message.body.order as string);
  if (purchase) update(purchase, { isCancelled: true });
  report(message);
});
node.on("status", report);
node.on("audit", (message) => {
  const orders = Object.fromEntries([...purchases].map(([order, { status }]) => [order, status]));
  answer(message, { type: "audit_ok", orders });
});
disk.load((records) => {
  for (const record of records) purchases.set(record.order, record);
  for (const purchase of purchases.values()) if (purchase.status === "open") void pursue(purchase);
});
node.run();
