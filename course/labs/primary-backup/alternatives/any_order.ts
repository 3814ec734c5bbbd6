// A backup applies copies in any order, with a number for each key, and acknowledges 0.1 s later. The primary has
// an async loop for each write and backup, which starts 50 ms late and repeats every 0.7 s, with a new msg_id.
import { KEY_DOES_NOT_EXIST, type Message, NOT_SUPPORTED, Node } from "../../../library/node.ts";

type Copy = { number: number; key: unknown; value: unknown };
const node = new Node();
const store = new Map<unknown, Copy>();
const awaited = new Map<string, () => void>();
const writes = new Map<string, Promise<unknown>>();
let highest = 0;
let lastId = 0;
let isPromoted = false;

function sleep(seconds: number): Promise<void> {
  return new Promise((resolve) => node.after(seconds, resolve));
}

function apply(copy: Copy): void {
  highest = Math.max(highest, copy.number);
  if (copy.number > (store.get(copy.key)?.number ?? 0)) store.set(copy.key, copy);
}

async function replicate(backup: string, copy: Copy): Promise<void> {
  const name = `${backup}/${copy.number}`;
  const acknowledged = new Promise<void>((resolve) => awaited.set(name, resolve));
  await sleep(0.05);
  while (awaited.has(name)) {
    lastId += 1;
    node.send(backup, { type: "copy", msg_id: lastId, ...copy });
    await Promise.race([acknowledged, sleep(0.7)]);
  }
}

function write({ body }: Message): Promise<unknown> {
  const copy = { number: highest + 1, key: body.key, value: body.value };
  apply(copy);
  return Promise.all(isPromoted ? [] : node.peers.map((backup) => replicate(backup, copy)));
}

node.on("write", async (message) => {
  if (!isPromoted && node.id !== node.ids[0]) {
    node.error(message, NOT_SUPPORTED, "a backup takes no writes");
    return;
  }
  const request = `${message.src}/${message.body.msg_id}`;
  const done = writes.get(request) ?? write(message);
  writes.set(request, done);
  await done;
  node.reply(message, { type: "write_ok" });
});
node.on("copy_ok", ({ src, body }) => {
  awaited.get(`${src}/${body.number}`)?.();
  awaited.delete(`${src}/${body.number}`);
});
node.on("copy", (message) => {
  if (isPromoted) return;
  const number = message.body.number as number;
  apply({ number, key: message.body.key, value: message.body.value });
  node.after(0.1, () => node.reply(message, { type: "copy_ok", number }));
});
node.on("read", (message) => {
  const copy = store.get(message.body.key);
  if (copy) node.reply(message, { type: "read_ok", value: copy.value });
  else node.error(message, KEY_DOES_NOT_EXIST, "no such key");
});
node.on("promote", (message) => {
  isPromoted = true;
  node.reply(message, { type: "promote_ok" });
});
node.run();
