// Two-phase commit, with a coordinator that crashes after each step in turn.

const VOTES = { shop: "yes", bank: "yes" };
const ABORT_ON_TIMEOUT = false; // May a prepared participant give up by itself?

/** What each node has on its disk. It survives a crash. */
type Disks = Record<string, string>;

/** Applies the decision. Without one on disk, nobody has committed. */
function finish(disks: Disks, name: string): void {
  if (["working", "prepared"].includes(disks[name])) {
    disks[name] = disks.coordinator ?? "aborted";
  }
}

/** Runs the protocol, pausing after each step. */
function* coordinate(disks: Disks): Generator<string> {
  for (const [name, vote] of Object.entries(VOTES)) {
    disks[name] = vote === "yes" ? "prepared" : "aborted";
    yield `${name} votes`;
  }
  const isUnanimous = Object.values(VOTES).every((vote) => vote === "yes");
  disks.coordinator = isUnanimous ? "committed" : "aborted";
  yield "decision";
  for (const name in VOTES) {
    finish(disks, name);
    yield `${name} is told`;
  }
}

/** A participant that has promised nothing can always abort. */
function timeOut(disks: Disks, name: string): void {
  const givesUp = ABORT_ON_TIMEOUT && disks[name] === "prepared";
  if (disks[name] === "working" || givesUp) disks[name] = "aborted";
}

console.log("crash after   shop, bank meanwhile   after recovery");
const running = { shop: "working", bank: "working" };
for (const step of coordinate(running)) {
  const disks = { ...running }; // What a crash at this point leaves behind.
  for (const name in VOTES) timeOut(disks, name);
  const meanwhile = `${disks.shop}, ${disks.bank}`.padEnd(23);
  for (const name in VOTES) finish(disks, name);
  console.log(`${step.padEnd(14)}${meanwhile}${disks.shop}, ${disks.bank}`);
}
