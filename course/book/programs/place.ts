// Computes where a key is stored: by hash, by range and on a ring.
// A fourth machine moves most keys by hash, and about a quarter otherwise.

/** The first key of each range. A fourth machine splits the third range. */
const STARTS = ["", "i", "q", "u"];

type Point = { position: number; machine: number };

/** FNV-1a, with three more lines that scatter similar texts. */
function hash(text: string): number {
  let hash = 2_166_136_261;
  for (const byte of new TextEncoder().encode(text)) {
    hash = Math.imul(hash ^ byte, 16_777_619);
  }
  hash = Math.imul(hash ^ (hash >>> 16), 0x21f0aaad);
  hash = Math.imul(hash ^ (hash >>> 15), 0x735a2d97);
  return (hash ^ (hash >>> 15)) >>> 0; // Without a sign.
}

function placeByHash(key: string, machines: number): number {
  return hash(key) % machines;
}

function placeByRange(key: string, machines: number): number {
  return STARTS.slice(0, machines).findLastIndex((start) => start <= key);
}

/** Each machine has 100 points on the ring. */
function buildRing(machines: number): Point[] {
  const points = Array.from({ length: machines * 100 }, (_, index) => {
    const [machine, point] = [Math.floor(index / 100), index % 100];
    return { position: hash(`${machine} ${point}`), machine };
  });
  return points.sort((one, other) => one.position - other.position);
}

/** The next point on the ring decides. After the last comes the first. */
function placeOnRing(key: string, ring: Point[]): number {
  const position = hash(key);
  const next = ring.find((point) => point.position >= position) ?? ring[0];
  return next.machine;
}

const [ring, newRing] = [3, 4].map(buildRing);
for (const key of ["alice", "steve", "zoe"]) {
  const [byHash, byRange] = [placeByHash(key, 3), placeByRange(key, 3)];
  const onRing = placeOnRing(key, ring);
  console.log(
    `${key}: machine ${byHash} by hash,`,
    `${byRange} by range, ${onRing} on the ring`,
  );
}
let [byHash, byRange, onRing] = [0, 0, 0];
for (let number = 1; number <= 1000; number += 1) {
  const key = "abcdefghijklmnopqrstuvwxyz"[(number - 1) % 26] + number;
  byHash += Number(placeByHash(key, 3) !== placeByHash(key, 4));
  byRange += Number(placeByRange(key, 3) !== placeByRange(key, 4));
  onRing += Number(placeOnRing(key, ring) !== placeOnRing(key, newRing));
}
console.log("Of 1,000 keys, a fourth machine moves:");
console.log(`${byHash} by hash, ${byRange} by range, ${onRing} on the ring`);
