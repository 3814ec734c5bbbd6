// A leader waits for a majority, and a follower refuses a replaced leader.

type Follower = { term: number };

/** The last entry that is on a majority of the disks. */
function committedIndex(logEnds: number[]): number {
  const majority = Math.floor(logEnds.length / 2) + 1;
  return logEnds.toSorted((a, b) => a - b)[logEnds.length - majority];
}

/** Refuses a leader from before the latest known election. */
function accepts(follower: Follower, leaderTerm: number): boolean {
  if (leaderTerm < follower.term) return false;
  follower.term = leaderTerm;
  return true;
}

for (const ends of [[9, 7, 4], [9, 4, 4], [9, 9, 4, 4]]) {
  console.log("logs end at", ...ends, "- committed:", committedIndex(ends));
}

const node3 = { term: 1 };
for (const term of [1, 2, 1]) {
  const verdict = accepts(node3, term) ? "accepted" : "refused";
  console.log(`message from the leader of term ${term}: ${verdict}`);
}
