// A table of 4096 slots, each given to the node with the highest hash. async/await; a read is passed on up to four
// times, a change only once. If the owner stays silent, the client gets error 0 after two seconds.
import {
  type Body,
  Disk,
  KEY_DOES_NOT_EXIST,
  type Message,
  Node,
  PRECONDITION_FAILED,
  TIMEOUT,
} from "../../../library/node.ts";

type Hash = { update(text: string): Hash; digest(): { readUIntBE(offset: number, length: number): number } };
declare const process: { getBuiltinModule(name: "node:crypto"): { createHash(algorithm: string): Hash } };

const { createHash } = process.getBuiltinModule("node:crypto");
const node = new Node();
const disk = new Disk<[string, unknown]>(node);
const store = new Map<string, unknown>();

function hash(text: string): number {
  return createHash("sha256").update(text).digest().readUIntBE(0, 6);
}

function owner(key: string, nodes: string[]): string {
  const slot = hash(key) % 4096;
  return nodes.reduce((best, name) => (hash(`${slot}/${name}`) > hash(`${slot}/${best}`) ? name : best));
}

function execute(key: string, body: Body): Body {
  if (body.type !== "write" && !store.has(key)) return { type: "error", code: KEY_DOES_NOT_EXIST, text: "no such key" };
  if (body.type === "read") return { type: "read_ok", value: store.get(key) };
  if (body.type === "cas" && store.get(key) !== body.from) {
    return { type: "error", code: PRECONDITION_FAILED, text: "another value" };
  }
  store.set(key, body.type === "cas" ? body.to : body.value);
  disk.append([key, store.get(key)]);
  return { type: `${body.type}_ok` };
}

async function forward(dest: string, body: Body): Promise<Body> {
  const attempts = body.type === "read" ? 4 : 1;
  for (let attempt = 1; ; attempt++) {
    const reply = await new Promise<Message>((resolve) => node.call(dest, body, resolve, 2 / attempts));
    if (reply.body.code !== TIMEOUT || attempt === attempts) return reply.body;
  }
}

async function serve(message: Message): Promise<void> {
  const key = message.body.key as string;
  const dest = owner(key, node.ids);
  if (dest !== node.id) {
    node.reply(message, await forward(dest, message.body));
    return;
  }
  const reply = execute(key, message.body);
  await new Promise<void>((resolve) => node.after(0.02, () => disk.afterFlush(resolve)));
  node.reply(message, reply);
}

for (const type of ["read", "write", "cas"]) node.on(type, serve);
node.on("owner", (message) => {
  node.reply(message, { type: "owner_ok", node: owner(message.body.key as string, message.body.nodes as string[]) });
});
disk.load((records) => {
  for (const [key, value] of records) store.set(key, value);
});
node.run();
