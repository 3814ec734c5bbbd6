// Lamport clocks: an effect gets a higher timestamp than its cause.

// Each event: its name, its node, and the event whose message it receives.
const EVENTS = [
  ["a", "Ada", ""], ["b", "Ada", ""], ["c", "Cleo", ""], ["d", "Ben", "b"],
  ["e", "Ben", ""], ["f", "Ada", ""], ["g", "Cleo", "e"], ["h", "Ben", "f"],
];

/** The next timestamp. Without a message, `received` is 0. */
function tick(clock: number, received: number): number {
  return Math.max(clock, received) + 1;
}

const clocks: Record<string, number> = {};
const stamps: Record<string, number> = {};
for (const [event, node, send] of EVENTS) {
  clocks[node] = tick(clocks[node] ?? 0, stamps[send] ?? 0);
  stamps[event] = clocks[node];
}

// A total order: sort by timestamp, and break ties by the node's name.
const sorted = EVENTS.toSorted(
  (x, y) => stamps[x[0]] - stamps[y[0]] || x[1].localeCompare(y[1]),
);
for (const [event, node, send] of sorted) {
  const note = send ? ` receives ${send}` : "";
  console.log(`${stamps[event]} ${node}: ${event}${note}`);
}
