// Two buyers have seen the last ticket. Compare-and-set sells it once.

const store: Record<string, number> = { tickets: 1 };

/** The store runs one call at a time, from start to end. */
function compareAndSet(key: string, expected: number, next: number): boolean {
  if (store[key] !== expected) return false;
  store[key] = next;
  return true;
}

const seen = store.tickets; // Both read before either writes.
for (const buyer of ["Ada", "Bob"]) {
  const isSold = compareAndSet("tickets", seen, seen - 1);
  console.log(buyer, isSold ? "has a ticket" : "must read again");
}
