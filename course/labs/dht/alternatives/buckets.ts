// A node learns from every contact that it sees, and keeps the farthest one within each power of two.
// The node that a client has asked tries three times: after error 11 and, except for a write, after a timeout.
import {
  type Body,
  KEY_DOES_NOT_EXIST,
  type Message,
  Node,
  PRECONDITION_FAILED,
  TEMPORARILY_UNAVAILABLE,
  TIMEOUT,
} from "../../../library/node.ts";

type Contact = { name: string; position: number };
const node = new Node();
const me: Contact = { name: "", position: 0 };
const buckets = new Map<number, Contact>();
const given = new Map<string, Body>();
let values = new Map<number, unknown>();
let predecessor = me;
let hasJoined = false;

const behind = (position: number): number => (me.position - position) & 1023;
const sleep = (seconds: number) => new Promise<void>((resolve) => node.after(seconds, resolve));

function learn(contact: Contact): void {
  const bucket = Math.ceil(Math.log2(behind(contact.position)));
  if (behind(contact.position) > behind((buckets.get(bucket) ?? me).position)) buckets.set(bucket, contact);
}

function nearest(key: number): Contact {
  return [predecessor, ...buckets.values()]
    .filter((contact) => behind(contact.position) <= behind(key))
    .reduce((best, contact) => (behind(contact.position) > behind(best.position) ? contact : best), me);
}

async function ask(contact: Contact, request: Body): Promise<Body> {
  const { body } = await new Promise<Message>((resolve) => node.call(contact.name, request, resolve, 0.7));
  if (body.type === "find_ok") learn(body.owner as Contact);
  return body;
}

async function takeArc(via: Contact): Promise<void> {
  learn(via);
  let owner: Contact | undefined;
  for (;;) {
    owner ??= (await ask(via, { type: "find", key: me.position })).owner as Contact | undefined;
    const reply = owner && (await ask(owner, { type: "handover", position: me.position }));
    if (reply?.type === "handover_ok") {
      predecessor = reply.predecessor as Contact;
      values = new Map(reply.items as [number, unknown][]);
      return;
    }
    if (reply?.code === PRECONDITION_FAILED) owner = undefined;
    await sleep(0.2);
  }
}

node.on("join", async (message) => {
  Object.assign(me, { name: node.id, position: message.body.position });
  if (message.body.via !== null) await takeArc(message.body.via as Contact);
  hasJoined = true;
  node.reply(message, { type: "join_ok" });
  node.every(8, () => {
    for (let step = 512; step >= 1; step /= 2) void answer({ type: "find", key: (me.position - step) & 1023 }, 1);
  });
});

function handOver(name: string, position: number): Body {
  if (!given.has(name) && nearest(position) === me) {
    const items = [...values].filter(([key]) => behind(key) >= behind(position));
    for (const [key] of items) values.delete(key);
    given.set(name, { type: "handover_ok", predecessor, items });
    learn(predecessor);
    predecessor = { name, position };
  }
  return given.get(name) ?? { type: "error", code: PRECONDITION_FAILED };
}

async function answer(request: Body, tries: number): Promise<Body> {
  const key = request.key as number;
  if (nearest(key) !== me) {
    const reply = await ask(nearest(key), request);
    const mayRepeat = reply.code === TEMPORARILY_UNAVAILABLE || (reply.code === TIMEOUT && request.type !== "write");
    if (!mayRepeat || tries === 1) return reply;
    await sleep(0.1);
    return answer(request, tries - 1);
  }
  if (request.type === "find") return { type: "find_ok", owner: me };
  if (request.type === "write") {
    values.set(key, request.value);
    return { type: "write_ok" };
  }
  return values.has(key) ? { type: "read_ok", value: values.get(key) } : { type: "error", code: KEY_DOES_NOT_EXIST };
}

for (const type of ["handover", "find", "read", "write"]) {
  node.on(type, async (message) => {
    if (!hasJoined) node.error(message, TEMPORARILY_UNAVAILABLE, "not in the ring yet");
    else if (type === "handover") node.reply(message, handOver(message.src, message.body.position as number));
    else node.reply(message, await answer(message.body, message.src.startsWith("c") ? 3 : 1));
  });
}
node.run();
