// The rules of a Raft election, tried one at a time on a single voter.

type EntryId = { term: number; index: number };

class Voter {
  last: EntryId; // The last entry of its log.
  term = 3;
  votedFor: number | null = null;
  disk: [number, number | null] = [3, null];
  timeoutMs = 0;
  hearsFromLeader = false;
  uncertainUntil: number | null = null;

  constructor(last: EntryId) {
    this.last = last;
  }
}

/** A majority is counted among the members, not among the replies. */
function countVotes(members: number, yes: number, no: number): string {
  const needed = Math.floor(members / 2) + 1;
  if (yes >= needed) return "won";
  return members - no >= needed ? "open" : "lost";
}

/** Draws a new timeout, so that a tie is unlikely to repeat. */
function resetElectionTimer(node: Voter): void {
  const [low, high] = [150, 300];
  node.timeoutMs = low + Math.random() * (high - low);
}

/** Compares two logs by their last entries. */
function isUpToDate(candidate: EntryId, own: EntryId): boolean {
  if (candidate.term !== own.term) return candidate.term > own.term;
  return candidate.index >= own.index;
}

/** False while the end of the log may be missing. Not in the paper. */
function mayVote(node: Voter): boolean {
  return node.uncertainUntil === null;
}

/** The term and the vote reach the disk before the message leaves. */
function sendAfterPersist(node: Voter, message: string): void {
  node.disk = [node.term, node.votedFor];
  console.log(message);
}

/** Would this node vote for such a log? Asking changes nothing. */
function onPreVote(node: Voter, last: EntryId): boolean {
  return !node.hearsFromLeader && mayVote(node) && isUpToDate(last, node.last);
}

/** Handles a RequestVote of the current term. */
function onVote(node: Voter, candidate: number, last: EntryId): void {
  const hasFreeVote = node.votedFor === null || node.votedFor === candidate;
  const granted = hasFreeVote && mayVote(node) && isUpToDate(last, node.last);
  if (granted) {
    node.votedFor = candidate;
    resetElectionTimer(node);
  }
  const answer = granted ? "yes" : "no";
  sendAfterPersist(node, `  ${answer} to node ${candidate}`);
}

function restart(node: Voter): void {
  [node.term, node.votedFor] = node.disk;
}

const recent = { term: 2, index: 2 };
const voter = new Voter(recent);
console.log("A longer log that ends in an older term:");
onVote(voter, 1, { term: 1, index: 4 });
console.log("An equal log:");
onVote(voter, 2, recent);
console.log("Another candidate of the same term, after a restart:");
restart(voter);
onVote(voter, 4, recent);
console.log("A voter with a damaged log:");
onVote({ ...new Voter(recent), uncertainUntil: 3 }, 2, recent);
const follower = { ...new Voter(recent), hearsFromLeader: true };
const wouldVote = onPreVote(follower, recent);
console.log("A pre-vote while the leader is heard:", wouldVote ? "yes" : "no");
console.log("Two of five say yes, and three are silent:", countVotes(5, 2, 0));
