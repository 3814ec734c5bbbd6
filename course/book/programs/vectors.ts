// Vector clocks tell whether two events are ordered or concurrent.

const [ADA, BEN, CLEO] = [0, 1, 2];
const ZERO = [0, 0, 0];

/** Takes the maximum of each entry, then counts the node's own event. */
function tick(node: number, clock: number[], received = ZERO): number[] {
  const merged = clock.map((count, other) => Math.max(count, received[other]));
  merged[node] += 1;
  return merged;
}

function compare(x: number[], y: number[]): string {
  const isBehind = x.some((count, node) => count < y[node]);
  const isAhead = x.some((count, node) => count > y[node]);
  if (isBehind) return isAhead ? "is concurrent with" : "happened before";
  return isAhead ? "happened after" : "equals";
}

// Ada sends a draft to Ben and Cleo. Each edits it on arrival.
const draft = tick(ADA, ZERO);
const bensEdit = tick(BEN, ZERO, draft);
const cleosEdit = tick(CLEO, ZERO, draft);
// Ada receives both edits, one after the other, and merges them.
const merge = tick(ADA, tick(ADA, draft, bensEdit), cleosEdit);

const show = (clock: number[]): string => `[${clock.join(", ")}]`;
const versions = { draft, "Ben's edit": bensEdit, merge };
for (const [name, x] of Object.entries(versions)) {
  const relation = compare(x, cleosEdit);
  console.log(`${name} ${show(x)} ${relation} Cleo's edit ${show(cleosEdit)}`);
}
