// Solves raft-log and raft-leaders. Entries travel only with the heartbeats, all at once. After a rejection the leader
// ignores the hint and goes back to match_index; its own hint is its commit index. Peers are answered 10 ms late.
import {
  type Body,
  KEY_DOES_NOT_EXIST,
  type Message,
  Node,
  PRECONDITION_FAILED,
  TEMPORARILY_UNAVAILABLE,
  type Timer,
} from "../../../library/node.ts";

type Entry = { term: number; op: { request: Body; client: string; node: string } | null };

const node = new Node();
const data = new Map<string, unknown>();
const log: Entry[] = [];
const votes = new Set<string>();
const progress = new Map<string, { previous: number; match: number }>();
let term = 0;
let vote = "";
let role: "follower" | "candidate" | "leader" = "follower";
let commit = 0;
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

function restartTimer(): void {
  timer?.cancel();
  timer = role === "leader" ? node.every(0.05, heartbeat) : node.after(0.15 + Math.random() * 0.15, campaign);
}

function answer(peer: string, body: Body): void {
  const began = term;
  node.after(0.01, () => {
    if (term === began) node.send(peer, { ...body, term });
  });
}

function campaign(): void {
  term += 1;
  vote = node.id;
  role = "candidate";
  votes.clear();
  restartTimer();
  for (const peer of node.peers) {
    node.send(peer, { type: "request_vote", term, last_index: log.length, last_term: termAt(log.length) });
  }
  count(node.id);
}

function count(voter: string): void {
  votes.add(voter);
  if (role !== "candidate" || votes.size * 2 <= node.ids.length) return;
  role = "leader";
  for (const peer of node.peers) progress.set(peer, { previous: log.length, match: 0 });
  restartTimer();
  heartbeat();
}

function heartbeat(): void {
  for (let index = log.length; index > commit && termAt(index) === term; index--) {
    const copies = 1 + [...progress.values()].filter(({ match }) => match >= index).length;
    if (copies * 2 > node.ids.length) applyUntil(index);
  }
  for (const [peer, { previous }] of progress) {
    const entries = log.slice(previous);
    node.send(peer, { type: "append", term, prev_index: previous, prev_term: termAt(previous), entries, commit });
  }
}

function applyUntil(index: number): void {
  while (commit < index) {
    const { op } = log[commit++];
    if (op === null) continue;
    const result = execute(op.request);
    if (op.node === node.id) node.send(op.client, { ...result, in_reply_to: op.request.msg_id });
  }
}

function onPeer(type: string, handler: (peer: string, body: Body) => void, refusal?: Body): void {
  node.on(type, ({ src, body }) => {
    if ((body.term as number) > term) {
      const wasFollower = role === "follower";
      term = body.term as number;
      vote = "";
      role = "follower";
      if (!wasFollower) restartTimer();
    }
    if (body.term === term) handler(src, body);
    else if (refusal !== undefined) answer(src, refusal);
  });
}

function onRequestVote(peer: string, body: Body): void {
  const granted = (vote === "" || vote === peer) && isUpToDate(body);
  if (granted) {
    vote = peer;
    restartTimer();
  }
  answer(peer, { type: "vote", granted });
}

function onAppend(peer: string, body: Body): void {
  role = "follower";
  restartTimer();
  let index = body.prev_index as number;
  if (index > log.length || termAt(index) !== body.prev_term) {
    answer(peer, { type: "appended", success: false, index: Math.min(commit, index - 1) });
    return;
  }
  for (const entry of body.entries as Entry[]) {
    if (log[index]?.term !== entry.term) log.splice(index, log.length, entry);
    index += 1;
  }
  applyUntil(Math.min(body.commit as number, index));
  answer(peer, { type: "appended", success: true, index });
}

function onClient(message: Message): void {
  if (role === "leader") log.push({ term, op: { request: message.body, client: message.src, node: node.id } });
  else node.error(message, TEMPORARILY_UNAVAILABLE, "not the leader");
}

onPeer("request_vote", onRequestVote, { type: "vote", granted: false });
onPeer("append", onAppend, { type: "appended", success: false, index: 0 });
onPeer("vote", (peer, body) => {
  if (body.granted) count(peer);
});
onPeer("appended", (peer, body) => {
  const state = progress.get(peer);
  if (role !== "leader" || state === undefined) return;
  if (body.success) state.match = Math.max(state.match, Math.min(body.index as number, log.length));
  state.previous = body.success ? Math.max(state.previous, state.match) : state.match;
});
for (const type of ["read", "write", "cas"]) node.on(type, onClient);
node.onInit(restartTimer);
node.run();
