// Collects requests for 0.3 s, then books these concurrent payments in reverse order. Copies share a promise.
import { Node } from "../../../library/node.ts";

const node = new Node();
const results = new Map<string, Promise<number>>();
const batch: (() => void)[] = [];
let balance = 1000;

function settle(): void {
  for (const action of batch.splice(0).reverse()) action();
}

function book(amount: number): Promise<number> {
  if (batch.length === 0) node.after(0.3, settle);
  return new Promise((resolve) => {
    batch.push(() => {
      balance -= amount;
      resolve(balance);
    });
  });
}

node.on("pay", async (message) => {
  const payment = message.body.payment as string;
  const result = results.get(payment) ?? book(message.body.amount as number);
  results.set(payment, result);
  node.reply(message, { type: "pay_ok", balance: await result });
});
node.run();
