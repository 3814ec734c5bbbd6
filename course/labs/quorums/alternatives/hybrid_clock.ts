// async/await. The local replica is used without messages; a round lingers 40 ms for further replies. Version numbers
// are hybrid clocks. A read always writes back, even [0, ""]. A write whose first round fails gets error 11.
import {
  type Body,
  Disk,
  KEY_DOES_NOT_EXIST,
  type Message,
  Node,
  TEMPORARILY_UNAVAILABLE,
  TIMEOUT,
} from "../../../library/node.ts";

type Entry = { version: [number, string]; value: unknown };
const NEVER: Entry = { version: [0, ""], value: null };
const node = new Node();
const disk = new Disk<[unknown, Entry]>(node);
const store = new Map<unknown, Entry>();

function newer(a: Entry, b: Entry): Entry {
  const isHigher = a.version[0] === b.version[0] ? b.version[1] > a.version[1] : b.version[0] > a.version[0];
  return isHigher ? b : a;
}

function entryOf(body: Body): Entry {
  return { version: body.version as Entry["version"], value: body.value };
}

async function replica(body: Body): Promise<Body> {
  const old = store.get(body.key) ?? NEVER;
  const entry = body.type === "set" ? newer(old, entryOf(body)) : old;
  if (entry !== old) {
    store.set(body.key, entry);
    disk.append([body.key, entry]);
  }
  await new Promise<void>((resolve) => disk.afterFlush(resolve));
  return body.type === "set" ? { type: "set_ok" } : { type: "get_ok", ...entry };
}

/** Returns the replies of at least a majority, or nothing after 1.2 s. */
async function round(body: Body): Promise<Body[] | undefined> {
  const replies = new Map<string, Body>();
  const collect = (reply: Message) => {
    if (reply.body.type !== "error") replies.set(reply.src, reply.body);
  };
  void replica(body).then((reply) => replies.set(node.id, reply));
  for (let tick = 0; tick < 30; tick++) {
    for (const peer of node.peers) if (tick % 4 === 0 && !replies.has(peer)) node.call(peer, body, collect);
    await new Promise<void>((resolve) => node.after(0.04, resolve));
    if (2 * replies.size > node.ids.length) return [...replies.values()];
  }
  return undefined;
}

async function coordinate({ type, key, value }: Body): Promise<Body> {
  const isWrite = type === "write";
  const replies = await round({ type: "get", key });
  if (!replies) return { type: "error", code: isWrite ? TEMPORARILY_UNAVAILABLE : TIMEOUT, text: "no majority" };
  const newest = replies.map(entryOf).reduce(newer);
  const number = Math.max(newest.version[0] + 1, Math.floor(Date.now()));
  const entry: Entry = isWrite ? { version: [number, crypto.randomUUID()], value } : newest;
  if (!(await round({ type: "set", key, ...entry }))) return { type: "error", code: TIMEOUT, text: "no majority" };
  if (isWrite) return { type: "write_ok" };
  if (newer(NEVER, entry) === NEVER) return { type: "error", code: KEY_DOES_NOT_EXIST, text: "no such key" };
  return { type: "read_ok", value: entry.value };
}

for (const type of ["get", "set"]) {
  node.on(type, async (message) => node.reply(message, await replica(message.body)));
}
for (const type of ["read", "write"]) {
  node.on(type, async (message) => node.reply(message, await coordinate(message.body)));
}
disk.load((records) => {
  for (const [key, entry] of records) store.set(key, newer(store.get(key) ?? NEVER, entry));
});
node.run();
