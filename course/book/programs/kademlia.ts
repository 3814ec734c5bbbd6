// A Kademlia lookup among 100 nodes with 8-bit ids, one query at a time.

const K = 1; // The size of a bucket.
const NODES = Array.from({ length: 100 }, (_, index) => (index * 37) % 256);
const KEY = 0b11110101;

/** XOR: the earlier two ids differ, the further apart they are. */
function distance(a: number, b: number): number {
  return a ^ b;
}

/** The node itself, and up to K others for each length of shared prefix. */
function contacts(node: number): number[] {
  const buckets = Array.from({ length: 9 }, (): number[] => []);
  for (const other of NODES) {
    const bitLength = 32 - Math.clz32(distance(node, other));
    buckets[bitLength].push(other);
  }
  return buckets.flatMap((bucket) => bucket.slice(0, K));
}

const bits = (id: number): string => id.toString(2).padStart(8, "0");
console.log(`key  ${bits(KEY)}`);
let node = NODES[0];
while (true) {
  console.log(`node ${bits(node)} is at distance ${distance(node, KEY)}`);
  const [closest] = contacts(node).sort(
    (a, b) => distance(a, KEY) - distance(b, KEY),
  );
  if (closest === node) break;
  node = closest;
}
