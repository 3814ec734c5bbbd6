// A shopping cart as a CRDT: an observed-remove set.

type Cart = {
  added: Record<string, string>; // The item of each addition, by unique tag.
  removed: Set<string>; // Tombstones: the tags of cancelled additions.
};

/** Keeps every addition and every tombstone of both carts. */
function merge(a: Cart, b: Cart): Cart {
  return {
    added: { ...a.added, ...b.added },
    removed: new Set([...a.removed, ...b.removed]),
  };
}

/** The items that have an addition without a tombstone. */
function items(cart: Cart): string[] {
  const tags = Object.keys(cart.added).filter((tag) => !cart.removed.has(tag));
  return [...new Set(tags.map((tag) => cart.added[tag]))].sort();
}

// During the partition, A adds a pen and B removes the book.
const a: Cart = { added: { A1: "book", A2: "pen" }, removed: new Set() };
const b: Cart = { added: { A1: "book" }, removed: new Set(["A1"]) };
console.log("A with B:", ...items(merge(a, b)));
console.log("B with A:", ...items(merge(b, a)));
console.log("and A again:", ...items(merge(merge(b, a), a)));
