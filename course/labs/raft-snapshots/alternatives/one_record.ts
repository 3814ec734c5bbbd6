// An entry is deleted as soon as it is applied, and each record holds the whole state. A leader sends only with its
// heartbeats. A follower that has the last entry of a snapshot acknowledges it, and waits for `commit` to apply it.
import {
  type Body,
  Disk,
  KEY_DOES_NOT_EXIST,
  Node,
  PRECONDITION_FAILED,
  TEMPORARILY_UNAVAILABLE,
  type Timer,
} from "../../../library/node.ts";

type Op = { request: Body; client: string; node: string };
type Entry = { term: number; op: Op | null };
type Sessions = Record<string, { msg_id: number; result: Body }>;
type Last = { last_index: number; last_term: number };
type Snapshot = Last & { values: [unknown, unknown][]; sessions: Sessions };
type Append = { prev_index: number; prev_term: number; entries: Entry[]; commit: number };

const node = new Node();
const disk = new Disk<string>(node);
let term = 0;
let vote = "";
let store: Snapshot = { last_index: 0, last_term: 0, values: [], sessions: {} };
let log: Entry[] = [];
let saved = "";
let leader = "";
let timer: Timer | undefined;
let votes: Set<string> | undefined;
let progress: Record<string, { previous: number; match: number }> = {};

const end = (): number => store.last_index + log.length;
const termAt = (index: number): number => log[index - store.last_index - 1]?.term ?? store.last_term;
const has = (index: number, of: number) => index < store.last_index || (index <= end() && termAt(index) === of);

/** Runs the action once the state is durable, unless the term is over by then. */
function persist(action?: () => void): void {
  const [record, mark, then] = [JSON.stringify({ term, vote, store, log }), disk.mark(), term];
  const isNew = record !== saved;
  saved = record;
  if (isNew) disk.append(record);
  disk.afterFlush(() => {
    if (isNew) disk.dropBefore(mark);
    if (term === then) action?.();
  });
}

function follow(name: string): void {
  [leader, votes] = [name, undefined];
  timer?.cancel();
  timer = name === node.id ? node.every(0.05, heartbeat) : node.after(0.15 + Math.random() * 0.15, campaign);
}

function campaign(): void {
  follow("");
  [term, vote, votes] = [term + 1, node.id, new Set()];
  const request = { type: "request_vote", term, last_index: end(), last_term: termAt(end()) };
  persist(() => {
    for (const peer of node.peers) node.send(peer, request);
    count(node.id);
  });
}

function count(voter: string): void {
  if (votes === undefined || 2 * votes.add(voter).size <= node.ids.length) return;
  follow(node.id);
  progress = Object.fromEntries(node.ids.map((name) => [name, { previous: end(), match: 0 }]));
  heartbeat();
}

function heartbeat(): void {
  const [commit, index] = [store.last_index, end()];
  for (const peer of node.peers) {
    const { previous } = progress[peer];
    const place = { prev_index: previous, prev_term: termAt(previous) };
    if (previous < commit) node.send(peer, { type: "snapshot", term, ...store });
    else node.send(peer, { type: "append", term, ...place, entries: log.slice(previous - commit), commit });
  }
  persist(() => acknowledge(node.id, index));
}

function acknowledge(name: string, index: number): void {
  if (index > progress[name].match) progress[name] = { previous: index, match: index };
  const stored = node.ids.map((id) => progress[id].match).sort((a, b) => b - a)[node.ids.length >> 1];
  if (has(stored, term)) apply(stored);
}

function apply(index: number): void {
  for (const { term: last_term, op } of log.splice(0, index - store.last_index)) {
    store = { ...store, last_index: store.last_index + 1, last_term };
    if (op === null) continue;
    const msg_id = op.request.msg_id as number;
    const latest = store.sessions[op.client]?.msg_id ?? -Infinity;
    if (msg_id > latest) store.sessions[op.client] = { msg_id, result: execute(op.request) };
    if (msg_id >= latest && op.node === node.id) {
      node.send(op.client, { ...store.sessions[op.client].result, in_reply_to: msg_id });
    }
  }
}

function execute({ type, key, value, from, to }: Body): Body {
  const values = new Map(store.values);
  if (type !== "write" && !values.has(key)) return { type: "error", code: KEY_DOES_NOT_EXIST };
  if (type === "read") return { type: "read_ok", value: values.get(key) };
  if (type === "cas" && values.get(key) !== from) return { type: "error", code: PRECONDITION_FAILED };
  store.values = [...values.set(key, type === "cas" ? to : value)];
  return { type: `${type}_ok` };
}

function onPeer<Fields>(type: string, handler: (peer: string, fields: Fields) => Body | undefined): void {
  node.on(type, ({ src, body }) => {
    if ((body.term as number) > term) {
      if (leader === node.id) follow("");
      [term, vote, leader, votes] = [body.term as number, "", "", undefined];
    }
    const answer = body.term === term ? handler(src, body as Fields) : undefined;
    if (answer !== undefined) persist(() => node.send(src, { ...answer, term }));
  });
}

onPeer<Last>("request_vote", (peer, { last_index, last_term }) => {
  const granted = ["", peer].includes(vote) && (last_term - termAt(end()) || last_index - end()) >= 0;
  if (granted) {
    vote = peer;
    follow(leader);
  }
  return { type: "vote", granted };
});

onPeer<{ granted: boolean }>("vote", (peer, { granted }): undefined => {
  if (granted) count(peer);
});

onPeer<Append>("append", (peer, { prev_index, prev_term, entries, commit }) => {
  follow(peer);
  if (!has(prev_index, prev_term)) return { type: "appended", success: false, index: store.last_index };
  let index = prev_index;
  for (const entry of entries) {
    index += 1;
    if (!has(index, entry.term)) log.splice(index - store.last_index - 1, log.length, entry);
  }
  apply(Math.min(commit, index));
  return { type: "appended", success: true, index };
});

onPeer<Snapshot>("snapshot", (peer, { last_index, last_term, values, sessions }) => {
  follow(peer);
  if (!has(last_index, last_term)) [store, log] = [{ last_index, last_term, values, sessions }, []];
  return { type: "appended", success: true, index: last_index };
});

onPeer<{ success: boolean; index: number }>("appended", (peer, { success, index }): undefined => {
  if (leader !== node.id) return;
  if (success) acknowledge(peer, index);
  else progress[peer].previous = Math.max(progress[peer].match, Math.min(index, progress[peer].previous - 1));
});

for (const type of ["read", "write", "cas"]) {
  node.on(type, (message) => {
    const op = { request: message.body, client: message.src, node: node.id };
    if (leader === "") node.error(message, TEMPORARILY_UNAVAILABLE, "no leader");
    else if (leader === node.id) log.push({ term, op });
    else node.send(leader, { type: "forward", op });
  });
}

node.on("forward", ({ body }) => {
  if (leader === node.id) log.push({ term, op: body.op as Op });
});

disk.load((records) => {
  if (records.length > 0) ({ term, vote, store, log } = JSON.parse(records[records.length - 1]));
  follow("");
});
node.run();
