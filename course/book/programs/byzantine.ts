// Node 0 sends a bit, and the others compare notes. One node lies.

const TIE = 0; // The decision when there is no majority.
const RELAY = true; // Do the nodes tell each other what node 0 has sent them?

type Run = { count: number; value: number; liar: number; lies: number };

/** What a node hears. The liar tells node i bit number i of `lies`. */
function hear(node: number, { count, value, liar, lies }: Run): number[] {
  const send = (sender: number, receiver: number, truth: number): number =>
    sender === liar ? (lies >> receiver) & 1 : truth;

  const heard = [send(0, node, value)];
  for (let other = 1; other < count; other += 1) {
    if (RELAY && other !== node) {
      heard.push(send(other, node, send(0, other, value)));
    }
  }
  return heard;
}

function majority(heard: number[]): number {
  const lead = heard.reduce((sum, bit) => sum + (bit === 1 ? 1 : -1), 0);
  return lead === 0 ? TIE : Number(lead > 0);
}

function findViolation(count: number, liar: number): string {
  const honest = [...Array(count).keys()].filter((n) => n > 0 && n !== liar);
  for (const value of [0, 1]) {
    for (let lies = 0; lies < 2 ** count; lies += 1) {
      const heard = honest.map((n) => hear(n, { count, value, liar, lies }));
      const decisions = new Set(heard.map(majority));
      if (decisions.size > 1) return "the honest nodes disagree";
      if (liar !== 0 && !decisions.has(value)) {
        return `node 0 sends ${value}, but ${1 - value} is decided`;
      }
    }
  }
  return "no lie works";
}

for (const count of [3, 4]) {
  for (let liar = 0; liar < count; liar += 1) {
    const verdict = findViolation(count, liar);
    console.log(`${count} nodes, node ${liar} lies: ${verdict}`);
  }
}
