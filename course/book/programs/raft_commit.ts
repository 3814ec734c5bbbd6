// When a new Raft leader may commit, and when it may start on reads.

class Leader {
  term: number;
  log: number[]; // The term of each entry.
  commit: number;
  heartbeatRound = 0;

  constructor(term: number, log: number[], commit: number) {
    this.term = term;
    this.log = log;
    this.commit = commit;
  }

  termAt(index: number): number {
    return index > 0 ? this.log[index - 1] : 0;
  }

  sendHeartbeats(): number {
    this.heartbeatRound += 1;
    return this.heartbeatRound;
  }
}

/** `matched` has, for each node, the last entry known to be on its disk. */
function advanceCommit(leader: Leader, matched: number[]): void {
  const descending = matched.toSorted((a, b) => b - a);
  const commit = descending[Math.floor(matched.length / 2)];
  if (commit > leader.commit && leader.termAt(commit) === leader.term) {
    leader.commit = commit;
  }
}

/** Says what the reads that have arrived so far must wait for. */
function startReadBatch(leader: Leader): string {
  const knowsCommit = leader.termAt(leader.commit) === leader.term;
  if (!knowsCommit) return "a commit in this term";
  const index = leader.commit;
  const number = leader.sendHeartbeats();
  return `a majority in round ${number}, and entry ${index} to be applied`;
}

// Entry 2 is a write from term 1, and entry 3 is the leader's empty entry.
const leader = new Leader(3, [1, 1, 3], 1);
for (const matched of [[3, 3, 0, 2, 2], [3, 3, 0, 3, 2]]) {
  advanceCommit(leader, matched);
  console.log("The five nodes match up to entries", matched.join(" "));
  console.log(`  committed up to entry ${leader.commit}`);
  console.log(`  reads wait for ${startReadBatch(leader)}`);
}
