// Solves raft-disk, raft-clients and raft-together. Async flushes, a record for each entry, a no-op for each leader,
// pipelined appends of at most 16 entries, sent before the leader's own flush. A request waits 100 ms for a leader
// before it gets error 11, and is forwarded up to three times. A node answers only the first copy that names it.
import {
  type Body,
  Disk,
  KEY_DOES_NOT_EXIST,
  type Message,
  Node,
  PRECONDITION_FAILED,
  TEMPORARILY_UNAVAILABLE,
  type Timer,
} from "../../../library/node.ts";

type Op = { request: Body; client: string; node: string };
type Entry = { term: number; op: Op | null };
type Progress = { base: number; sent: number; match: number };
type Saved = { term: number; vote: string } | { position: number; entry: Entry };

const BATCH = 16;
const node = new Node();
const disk = new Disk<Saved>(node);
const data = new Map<string, unknown>();
const results = new Map<string, Body>();
const answered = new Set<string>();
const taken = new Set<string>();
const log: Entry[] = [];
const votes = new Set<string>();
const progress = new Map<string, Progress>();
let term = 0;
let vote = "";
let leader = "";
let role: "follower" | "candidate" | "leader" = "follower";
let commit = 0;
let ownMatch = 0;
let timer: Timer | undefined;

function execute(request: Body): Body {
  const key = JSON.stringify(request.key);
  if (request.type === "write") {
    data.set(key, request.value);
    return { type: "write_ok" };
  }
  if (!data.has(key)) return { type: "error", code: KEY_DOES_NOT_EXIST, text: "no such key" };
  if (request.type === "read") return { type: "read_ok", value: data.get(key) };
  if (JSON.stringify(data.get(key)) !== JSON.stringify(request.from)) {
    return { type: "error", code: PRECONDITION_FAILED, text: "another value" };
  }
  data.set(key, request.to);
  return { type: "cas_ok" };
}

function termAt(index: number): number {
  return log[index - 1]?.term ?? 0;
}

function isUpToDate(body: Body): boolean {
  const lead = (body.last_term as number) - termAt(log.length);
  return lead > 0 || (lead === 0 && (body.last_index as number) >= log.length);
}

function keyOf(op: Op): string {
  return `${op.client} ${op.request.msg_id}`;
}

function sleep(seconds: number): Promise<void> {
  return new Promise((resolve) => node.after(seconds, resolve));
}

/** Runs the action when all is flushed, unless the term has changed by then. */
async function durably(action: () => void): Promise<void> {
  const began = term;
  await new Promise<void>((resolve) => disk.afterFlush(resolve));
  if (term === began) action();
}

function answer(peer: string, body: Body): void {
  void durably(() => node.send(peer, { ...body, term }));
}

function remember(record: Saved): void {
  if ("entry" in record) {
    log.splice(record.position, log.length, record.entry);
  } else {
    term = record.term;
    vote = record.vote;
  }
}

function save(record: Saved): void {
  remember(record);
  disk.append(record);
}

function restartTimer(): void {
  timer?.cancel();
  timer = role === "leader" ? node.every(0.05, heartbeat) : node.after(0.15 + Math.random() * 0.13, campaign);
}

function campaign(): void {
  save({ term: term + 1, vote: node.id });
  role = "candidate";
  leader = "";
  votes.clear();
  restartTimer();
  const request = { type: "request_vote", term, last_index: log.length, last_term: termAt(log.length) };
  void durably(() => {
    for (const peer of node.peers) node.send(peer, request);
    count(node.id);
  });
}

function count(voter: string): void {
  votes.add(voter);
  if (role !== "candidate" || !votes.has(node.id) || votes.size * 2 <= node.ids.length) return;
  role = "leader";
  leader = node.id;
  ownMatch = log.length;
  for (const peer of node.peers) progress.set(peer, { base: log.length, sent: log.length, match: 0 });
  restartTimer();
  propose(null);
}

function sendAfter(peer: string, state: Progress, previous: number): void {
  const entries = log.slice(previous, previous + BATCH);
  state.sent = previous + entries.length;
  node.send(peer, { type: "append", term, prev_index: previous, prev_term: termAt(previous), entries, commit });
}

function heartbeat(): void {
  for (const [peer, state] of progress) sendAfter(peer, state, state.base);
}

function propose(op: Op | null): void {
  save({ position: log.length, entry: { term, op } });
  const index = log.length;
  for (const [peer, state] of progress) {
    if (state.sent === index - 1) sendAfter(peer, state, state.sent);
  }
  void durably(() => {
    ownMatch = Math.max(ownMatch, index);
    advance();
  });
}

function advance(): void {
  const matches = [ownMatch, ...[...progress.values()].map(({ match }) => match)].sort((a, b) => b - a);
  const index = matches[Math.floor(node.ids.length / 2)];
  if (termAt(index) === term) applyUntil(index);
}

function applyUntil(index: number): void {
  while (commit < index) {
    const { op } = log[commit++];
    if (op === null) continue;
    const key = keyOf(op);
    const result = results.get(key) ?? execute(op.request);
    results.set(key, result);
    if (op.node !== node.id || answered.has(key)) continue;
    answered.add(key);
    node.send(op.client, { ...result, in_reply_to: op.request.msg_id });
  }
}

async function serve(message: Message): Promise<void> {
  const op = { request: message.body, client: message.src, node: node.id };
  const key = keyOf(op);
  answered.delete(key);
  if (leader === "") await sleep(0.1);
  if (leader === "" && !taken.has(key) && !results.has(key)) {
    node.error(message, TEMPORARILY_UNAVAILABLE, "no leader");
    return;
  }
  taken.add(key);
  for (let attempt = 0; attempt < 3 && !answered.has(key); attempt++) {
    if (role === "leader") {
      propose(op);
      return;
    }
    if (leader !== "") node.send(leader, { type: "forward", op });
    await sleep(0.4);
  }
}

function onPeer(type: string, handler: (peer: string, body: Body) => void, refusal?: Body): void {
  node.on(type, ({ src, body }) => {
    if ((body.term as number) > term) {
      const wasFollower = role === "follower";
      save({ term: body.term as number, vote: "" });
      role = "follower";
      leader = "";
      if (!wasFollower) restartTimer();
    }
    if (body.term === term) handler(src, body);
    else if (refusal !== undefined) answer(src, refusal);
  });
}

function onRequestVote(peer: string, body: Body): void {
  const granted = (vote === "" || vote === peer) && isUpToDate(body);
  if (granted) {
    save({ term, vote: peer });
    restartTimer();
  }
  answer(peer, { type: "vote", granted });
}

function onAppend(peer: string, body: Body): void {
  role = "follower";
  leader = peer;
  restartTimer();
  let index = body.prev_index as number;
  if (index > log.length || termAt(index) !== body.prev_term) {
    // The hint skips the whole term that does not fit.
    const hint = index > log.length ? log.length : log.findIndex((entry) => entry.term === termAt(index));
    answer(peer, { type: "appended", success: false, index: Math.max(hint, 0) });
    return;
  }
  for (const entry of body.entries as Entry[]) {
    if (log[index]?.term !== entry.term) save({ position: index, entry });
    index += 1;
  }
  applyUntil(Math.min(body.commit as number, index));
  answer(peer, { type: "appended", success: true, index });
}

function onAppended(peer: string, body: Body): void {
  const state = progress.get(peer);
  if (role !== "leader" || state === undefined) return;
  const index = Math.min(body.index as number, log.length);
  if (body.success && index > state.match) {
    state.match = index;
    state.base = Math.max(state.base, index);
    state.sent = Math.max(state.sent, index);
    advance();
    if (state.sent < log.length) sendAfter(peer, state, state.sent);
  } else if (!body.success && state.base > state.match) {
    state.base = Math.max(state.match, Math.min(state.base - 1, index));
    sendAfter(peer, state, state.base);
  }
}

onPeer("request_vote", onRequestVote, { type: "vote", granted: false });
onPeer("append", onAppend, { type: "appended", success: false, index: 0 });
onPeer("appended", onAppended);
onPeer("vote", (peer, body) => {
  if (body.granted) count(peer);
});
node.on("forward", ({ body }) => {
  if (role === "leader") propose(body.op as Op);
});
for (const type of ["read", "write", "cas"]) node.on(type, (message) => void serve(message));
disk.load((records) => {
  for (const record of records) remember(record);
  restartTimer();
});
node.run();
