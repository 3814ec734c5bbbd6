// Five nodes choose a day with Paxos, though one is silent and two proposers
// want different ones. In each round, a majority first promises to refuse older
// rounds, and then accepts a value.

const MAJORITY = 3;

class NodeState {
  promisedRound = 0;
  acceptedRound = 0;
  acceptedValue = "nothing";
  decidedValue = "nothing";
}

/** Picks the last accepted value if any, as it may be decided already. */
function prepare(
  nodes: NodeState[],
  round: number,
  ownValue: string,
): string | undefined {
  const promising = nodes.filter((node) => round > node.promisedRound);
  let [lastRound, lastValue] = [0, "nothing"];
  for (const node of promising) {
    node.promisedRound = round;
    if (node.acceptedRound > lastRound) {
      [lastRound, lastValue] = [node.acceptedRound, node.acceptedValue];
    }
  }
  const promises = promising.length;
  const heard = `${promises} promises, last accepted: ${lastValue}`;
  console.log(`Round ${round} for ${ownValue}: ${heard}`);
  const value = lastRound === 0 ? ownValue : lastValue;
  return promises >= MAJORITY ? value : undefined;
}

function propose(nodes: NodeState[], round: number, value?: string): void {
  if (value === undefined) {
    return;
  }
  const accepting = nodes.filter((node) => round >= node.promisedRound);
  for (const node of accepting) {
    node.promisedRound = node.acceptedRound = round;
    node.acceptedValue = value;
  }
  console.log(`Round ${round}: ${accepting.length} nodes accept ${value}`);
  if (accepting.length >= MAJORITY) {
    for (const node of nodes) {
      node.decidedValue = value;
    }
  }
}

const nodes = Array.from({ length: 5 }, () => new NodeState());
const answering = nodes.slice(0, 4); // Node 5 is silent.
// Rounds are unique: Ada has the odd ones, and Ben the even ones.
const adaValue = prepare(answering, 1, "Friday");
const benValue = prepare(answering, 2, "Saturday");
propose(answering, 1, adaValue); // Too late: they promised to refuse it.
propose(answering, 2, benValue);
// Node 5 answers again, and Ada tries a new round.
const value = prepare(nodes, 3, "Friday");
propose(nodes, 3, value);
for (const [index, { decidedValue }] of nodes.entries()) {
  console.log(`Node ${index + 1} has decided ${decidedValue}`);
}
