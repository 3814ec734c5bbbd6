// A shop with an outbox, and a bank that decides each payment once.

// The bank's database.
const balances: Record<string, number> = { ada: 100 };
const payments: Record<number, string> = {};
// The shop's database.
const purchases: Record<number, string> = {};
const outbox = new Map<number, [string, number]>();

/** One transaction at the bank. A known key gets its stored result. */
function pay(key: number, card: string, amount: number): string {
  if (key in payments) return payments[key];
  payments[key] = balances[card] >= amount ? "paid" : "declined";
  if (payments[key] === "paid") balances[card] -= amount;
  return payments[key];
}

/** An earlier result stands. Otherwise a tombstone blocks the payment. */
function cancel(key: number): string {
  if (!(key in payments)) payments[key] = "cancelled";
  return payments[key];
}

/** One transaction at the shop stores the purchase and its message. */
function buy(key: number, card: string, amount: number): void {
  purchases[key] = "being paid";
  outbox.set(key, [card, amount]);
}

/** Hands each message to the bank, and its result to the shop. */
function deliverMessages(): void {
  for (const [key, [card, amount]] of outbox) {
    purchases[key] = pay(key, card, amount);
    outbox.delete(key);
  }
}

function report(event: string, key: number): void {
  const purchase = `purchase ${key} ${purchases[key]}`;
  console.log(`${event}: ${purchase}, ${balances.ada} left`);
}

buy(1, "ada", 30);
pay(1, "ada", 30); // The shop crashes before it stores this result.
report("crash", 1);
deliverMessages();
report("restart", 1);

buy(2, "ada", 30);
cancel(2); // The cancellation overtakes the payment.
deliverMessages();
report("late payment", 2);
