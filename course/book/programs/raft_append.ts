// A Raft leader repairs a follower's log. An entry is just its term here.

/** Entries are numbered from 1. Index 0 is the start of every log. */
function termAt(log: number[], index: number): number {
  return index > 0 ? log[index - 1] : 0;
}

/** The follower's side of AppendEntries. */
function appendEntries(
  log: number[],
  prevIndex: number,
  prevTerm: number,
  entries: number[],
): boolean {
  if (prevIndex > log.length || termAt(log, prevIndex) !== prevTerm) {
    return false;
  }
  for (const [offset, term] of entries.entries()) {
    const index = prevIndex + 1 + offset;
    if (index <= log.length && termAt(log, index) !== term) {
      log.splice(index - 1); // Only a conflict deletes entries.
    }
    if (index > log.length) log.push(term);
  }
  return true;
}

const leader = [1, 2, 3];
const follower = [1, 1, 1, 1];
for (let prevIndex = leader.length - 1; prevIndex >= 0; prevIndex--) {
  const prevTerm = termAt(leader, prevIndex);
  const entries = leader.slice(prevIndex);
  const fits = appendEntries(follower, prevIndex, prevTerm, entries);
  const answer = fits ? "accepted" : "rejected";
  console.log(`After entry ${prevIndex} of term ${prevTerm}: ${answer}`);
  console.log("  follower:", follower.join(" "));
  if (fits) break;
}
console.log("A late message with only entry 1 arrives");
appendEntries(follower, 0, 0, leader.slice(0, 1));
console.log("  follower:", follower.join(" "));
