// A linearizable key/value store, replicated with Raft. A § names a section of the Raft paper.
//
//     archipel lab scenes raft --bin examples/lab/raft.ts
//     archipel lab test -w lin-kv --bin examples/lab/raft.ts --node-count 3 --concurrency 2n --nemesis partition,kill
//
// Every request goes through the log, also a read. The log is never compacted. docs/lab.md describes the messages.

import {
  type Body,
  Disk,
  KEY_DOES_NOT_EXIST,
  type Message,
  Node,
  PRECONDITION_FAILED,
  TEMPORARILY_UNAVAILABLE,
  type Timer,
} from "./node.ts";

const HEARTBEAT_S = 0.05;
const ELECTION_TIMEOUT_MIN_S = 0.15;
const ELECTION_TIMEOUT_MAX_S = 0.3;
const ENTRIES_PER_APPEND_MAX = 64;
const ENTRIES_SHOWN_MAX = 40;

/** A client's request, and the node that owes the reply. */
type Op = { request: Body; client: string; node: string };
type Entry = { term: number; op: Op | null };

type RequestVote = { type: "request_vote"; term: number; last_index: number; last_term: number };
type Vote = { type: "vote"; term: number; granted: boolean };
type Append = { type: "append"; term: number; prev_index: number; prev_term: number; entries: Entry[]; commit: number };
type Appended = { type: "appended"; term: number; success: boolean; index: number };
type PeerBody = RequestVote | Vote | Append | Appended;

type DiskRecord = { term: number; voted_for: string | null } | { index: number; entries: Entry[] };

const node = new Node();

/** Returns the same text for equal JSON values. */
function canonical(value: unknown): string {
  const sortKeys = (_key: string, part: unknown): unknown =>
    typeof part === "object" && part !== null && !Array.isArray(part)
      ? Object.fromEntries(Object.entries(part).sort(([one], [other]) => (one < other ? -1 : 1)))
      : part;
  return JSON.stringify(value ?? null, sortKeys);
}

/** Returns what all copies of a request have in common. */
function requestId(op: Op): string {
  return `${op.client} ${op.request.msg_id}`;
}

/** The state machine. All nodes apply the same operations in the same order, and so get the same results. */
class Store {
  values = new Map<string, unknown>();
  results = new Map<string, Body>();

  /** Returns the reply. A request that is in the log twice takes effect once (§8). */
  apply(op: Op): Body {
    const result = this.results.get(requestId(op)) ?? this.execute(op.request);
    this.results.set(requestId(op), result);
    return result;
  }

  execute(request: Body): Body {
    const key = canonical(request.key);
    if (request.type === "write") {
      this.values.set(key, request.value ?? null);
      return { type: "write_ok" };
    }
    if (!this.values.has(key)) {
      return { type: "error", code: KEY_DOES_NOT_EXIST, text: "the key does not exist" };
    }
    if (request.type === "read") {
      return { type: "read_ok", value: this.values.get(key) };
    }
    if (canonical(this.values.get(key)) !== canonical(request.from)) {
      return { type: "error", code: PRECONDITION_FAILED, text: "the key has another value" };
    }
    this.values.set(key, request.to ?? null);
    return { type: "cas_ok" };
  }
}

/** One member of the cluster. */
class Raft {
  // These three are on the disk. The log begins with a placeholder, so that the first entry has index 1.
  term = 0;
  votedFor: string | null = null;
  log: Entry[] = [{ term: 0, op: null }];

  disk = new Disk<DiskRecord>(node);
  store = new Store();
  isLoaded = false;
  role: "follower" | "candidate" | "leader" = "follower";
  leader: string | null = null;
  /** The entries up to this index are committed and applied. */
  commit = 0;
  /** It starts the next election or, in a leader, the next heartbeat. */
  timer: Timer | null = null;
  /** The requests to which this node owes a reply. */
  waiting = new Set<string>();
  votes = new Set<string>();
  nextIndex: Record<string, number> = {};
  matchIndex: Record<string, number> = {};

  get lastIndex(): number {
    return this.log.length - 1;
  }

  get lastTerm(): number {
    return this.log[this.lastIndex].term;
  }

  get majority(): number {
    return Math.floor(node.ids.length / 2) + 1;
  }

  /** Shows the state in the player. `log` has the terms of the last entries. */
  show(): void {
    const first = Math.max(1, this.log.length - ENTRIES_SHOWN_MAX);
    const terms = this.log.slice(first).map((entry) => entry.term);
    node.show({ role: this.role, term: this.term, commit: this.commit, first_index: first, log: terms });
  }

  setTimer(seconds: number, action: () => void): void {
    this.timer?.cancel();
    this.timer = node.after(seconds, action);
  }

  // The disk

  recover(records: DiskRecord[]): void {
    for (const record of records) {
      if ("entries" in record) {
        this.log.splice(record.index, Infinity, ...record.entries);
      } else {
        this.term = record.term;
        this.votedFor = record.voted_for;
      }
    }
    this.isLoaded = true;
    this.becomeFollower();
  }

  saveVote(term: number, votedFor: string | null): void {
    this.term = term;
    this.votedFor = votedFor;
    this.disk.append({ term, voted_for: votedFor });
  }

  /** Replaces the log from this index on. */
  saveEntries(index: number, entries: Entry[]): void {
    this.log.splice(index, Infinity, ...entries);
    this.disk.append({ index, entries });
    this.show();
  }

  /** A vote or an acknowledgement is a promise, which must hold after a crash. */
  sendAfterFlush(dest: string, body: Vote | Appended): void {
    this.disk.afterFlush(() => node.send(dest, body));
  }

  // Elections (§5.2)

  onPeerMessage(peer: string, body: PeerBody): void {
    if (!this.isLoaded) {
      return;
    }
    if (body.term > this.term) {
      this.saveVote(body.term, null);
      this.leader = null;
      if (this.role !== "follower") {
        this.becomeFollower();
      }
      this.show();
    }
    if (body.type === "request_vote") {
      this.onRequestVote(peer, body);
    } else if (body.type === "vote") {
      this.onVote(peer, body);
    } else if (body.type === "append") {
      this.onAppend(peer, body);
    } else {
      this.onAppended(peer, body);
    }
  }

  becomeFollower(): void {
    this.role = "follower";
    this.resetElectionTimer();
    this.show();
  }

  resetElectionTimer(): void {
    // With equal timeouts, the nodes would campaign at the same moment and split the vote again and again.
    const seconds = ELECTION_TIMEOUT_MIN_S + Math.random() * (ELECTION_TIMEOUT_MAX_S - ELECTION_TIMEOUT_MIN_S);
    this.setTimer(seconds, () => this.campaign());
  }

  campaign(): void {
    this.role = "candidate";
    this.leader = null;
    this.votes.clear();
    this.saveVote(this.term + 1, node.id);
    this.resetElectionTimer();
    this.show();
    const term = this.term;
    const request: RequestVote = { type: "request_vote", term, last_index: this.lastIndex, last_term: this.lastTerm };
    this.disk.afterFlush(() => {
      for (const peer of node.peers) {
        node.send(peer, request);
      }
      this.onVote(node.id, { type: "vote", term, granted: true });
    });
  }

  onRequestVote(candidate: string, body: RequestVote): void {
    const isFree = this.votedFor === null || this.votedFor === candidate;
    // A candidate whose log is behind may lack a committed entry (§5.4.1).
    const isUpToDate =
      body.last_term > this.lastTerm || (body.last_term === this.lastTerm && body.last_index >= this.lastIndex);
    const granted = body.term === this.term && isFree && isUpToDate;
    if (granted) {
      this.saveVote(this.term, candidate);
      this.resetElectionTimer();
    }
    this.sendAfterFlush(candidate, { type: "vote", term: this.term, granted });
  }

  onVote(voter: string, body: Vote): void {
    if (this.role === "candidate" && body.term === this.term && body.granted) {
      this.votes.add(voter);
      if (this.votes.size >= this.majority) {
        this.becomeLeader();
      }
    }
  }

  becomeLeader(): void {
    this.role = "leader";
    this.leader = node.id;
    for (const name of node.ids) {
      this.nextIndex[name] = this.lastIndex + 1;
      this.matchIndex[name] = 0;
    }
    node.log(`leading term ${this.term}`);
    // Entries of earlier terms are committed only together with one of this term.
    this.propose(null);
    this.setTimer(HEARTBEAT_S, () => this.sendHeartbeats());
  }

  // The leader's side of replication (§5.3)

  propose(op: Op | null): void {
    this.saveEntries(this.lastIndex + 1, [{ term: this.term, op }]);
    this.replicate();
    // The leader counts towards the majority like a follower: when the entry is durable.
    const stored: Appended = { type: "appended", term: this.term, success: true, index: this.lastIndex };
    this.disk.afterFlush(() => this.onAppended(node.id, stored));
  }

  sendHeartbeats(): void {
    this.replicate();
    this.setTimer(HEARTBEAT_S, () => this.sendHeartbeats());
  }

  replicate(): void {
    for (const peer of node.peers) {
      this.sendAppend(peer);
    }
  }

  /** Sends the entries that the peer has not acknowledged, so a heartbeat makes up for a lost message. */
  sendAppend(peer: string): void {
    const first = this.nextIndex[peer];
    const entries = this.log.slice(first, first + ENTRIES_PER_APPEND_MAX);
    const previous = { prev_index: first - 1, prev_term: this.log[first - 1].term };
    node.send(peer, { type: "append", term: this.term, ...previous, entries, commit: this.commit } satisfies Append);
  }

  onAppended(peer: string, body: Appended): void {
    if (this.role !== "leader" || body.term !== this.term) {
      return;
    }
    if (!body.success) {
      this.backOff(peer, body.index);
    } else if (body.index > this.matchIndex[peer]) {
      this.matchIndex[peer] = body.index;
      this.nextIndex[peer] = body.index + 1;
      if (peer !== node.id && this.lastIndex - body.index >= ENTRIES_PER_APPEND_MAX) {
        this.sendAppend(peer);
      }
      this.advanceCommit();
    }
  }

  /** Tries an earlier entry, but none that the peer has acknowledged: the rejection may be a late one. */
  backOff(peer: string, hint: number): void {
    const earlier = Math.max(this.matchIndex[peer] + 1, Math.min(this.nextIndex[peer] - 1, hint + 1));
    if (earlier < this.nextIndex[peer]) {
      this.nextIndex[peer] = earlier;
      this.sendAppend(peer);
    }
  }

  advanceCommit(): void {
    const index = Object.values(this.matchIndex).sort((one, other) => other - one)[this.majority - 1];
    // An entry of an earlier term can still be replaced, even if a majority has it (§5.4.2, figure 8).
    if (index > this.commit && this.log[index].term === this.term) {
      const owing = new Set(this.log.slice(this.commit + 1, index + 1).map((entry) => entry.op?.node));
      this.commitThrough(index);
      // A peer whose client is waiting gets the news at once, the others with the next heartbeat.
      for (const peer of node.peers.filter((name) => owing.has(name))) {
        this.sendAppend(peer);
      }
    }
  }

  // The follower's side of replication

  onAppend(leader: string, body: Append): void {
    if (body.term < this.term) {
      this.answerAppend(leader, false, this.lastIndex);
      return;
    }
    this.leader = leader;
    if (this.role !== "follower") {
      this.becomeFollower();
    }
    this.resetElectionTimer();
    const previous = body.prev_index;
    if (previous > this.lastIndex) {
      this.answerAppend(leader, false, this.lastIndex);
      return;
    }
    if (this.log[previous].term !== body.prev_term) {
      this.answerAppend(leader, false, this.indexBeforeTerm(previous));
      return;
    }
    this.merge(previous + 1, body.entries);
    // Entries behind this index may be those of an earlier leader.
    const confirmed = previous + body.entries.length;
    this.commitThrough(Math.min(body.commit, confirmed));
    this.answerAppend(leader, true, confirmed);
  }

  /** Cuts the log only where it conflicts. Otherwise a late `append` would delete acknowledged entries. */
  merge(first: number, entries: Entry[]): void {
    const offset = entries.findIndex((entry, position) => this.log[first + position]?.term !== entry.term);
    if (offset >= 0) {
      this.saveEntries(first + offset, entries.slice(offset));
    }
  }

  /** Lets the leader skip all entries of the conflicting term at once. */
  indexBeforeTerm(conflict: number): number {
    let index = conflict;
    while (index > this.commit && this.log[index].term === this.log[conflict].term) {
      index -= 1;
    }
    return index;
  }

  answerAppend(leader: string, success: boolean, index: number): void {
    this.sendAfterFlush(leader, { type: "appended", term: this.term, success, index });
  }

  // Clients (§8)

  commitThrough(index: number): void {
    if (index <= this.commit) {
      return;
    }
    for (const entry of this.log.slice(this.commit + 1, index + 1)) {
      if (entry.op !== null) {
        this.apply(entry.op);
      }
    }
    this.commit = index;
    this.show();
  }

  apply(op: Op): void {
    const result = this.store.apply(op);
    if (op.node === node.id && this.waiting.delete(requestId(op))) {
      node.reply({ src: op.client, dest: node.id, body: op.request }, result);
    }
  }

  onRequest(message: Message): void {
    if (this.leader === null) {
      node.error(message, TEMPORARILY_UNAVAILABLE, "there is no leader");
      return;
    }
    const op: Op = { request: message.body, client: message.src, node: node.id };
    this.waiting.add(requestId(op));
    if (this.role === "leader") {
      this.propose(op);
    } else {
      node.send(this.leader, { type: "forward", op });
    }
  }

  onForward(op: Op): void {
    // Any other node drops it. An error would be wrong, because a copy may have reached the leader.
    if (this.role === "leader") {
      this.propose(op);
    }
  }
}

const raft = new Raft();
node.onInit(() => node.call("disk", { type: "load" }, (reply) => raft.recover(reply.body.records as DiskRecord[])));
for (const kind of ["request_vote", "vote", "append", "appended"]) {
  node.on(kind, (message) => raft.onPeerMessage(message.src, message.body as PeerBody));
}
for (const kind of ["read", "write", "cas"]) {
  node.on(kind, (message) => raft.onRequest(message));
}
node.on("forward", (message) => raft.onForward(message.body.op as Op));
node.run();
