// Gossip: how many rounds does an update need to reach every node?

const PULL = false; // Does the caller also take the version of its peer?
const LOST_PERCENT = 0; // How many calls fail. Keep it below 100.
let seed = 7;

/** Gives the same numbers in every run, and in both languages. */
function randomBelow(limit: number): number {
  seed = (seed * 48271) % 2147483647;
  return seed % limit;
}

/** One round: each node calls another, and the higher version wins. */
function gossip(before: number[]): number[] {
  const [after, count] = [[...before], before.length];
  for (let node = 0; node < count; node += 1) {
    const peer = (node + 1 + randomBelow(count - 1)) % count;
    if (randomBelow(100) < LOST_PERCENT) continue;
    after[peer] = Math.max(after[peer], before[node]);
    if (PULL) after[node] = Math.max(after[node], before[peer]);
  }
  return after;
}

for (const size of [10, 100, 1000, 10000]) {
  let versions = [2, ...Array<number>(size - 1).fill(1)];
  let rounds = 0;
  while (versions.includes(1)) {
    versions = gossip(versions);
    rounds += 1;
  }
  console.log(`${size} nodes: ${rounds} rounds`);
}
