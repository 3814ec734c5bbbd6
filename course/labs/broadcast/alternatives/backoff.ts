// One async loop for each value and neighbour, with calls and a backoff from 0.3 to 4.5 s. Answers come 300 ms late
// for clients, and 50 ms late for nodes.
import { type Message, Node } from "../../../library/node.ts";

const node = new Node();
const origins = new Map<number, string>();
const started = new Set<string>();
const acknowledged = new Set<string>();
let neighbours: string[] = [];

function sleep(seconds: number): Promise<void> {
  return new Promise((resolve) => node.after(seconds, resolve));
}

function noteAcknowledgement({ src, body }: Message): void {
  if (body.type !== "gossip_ok") return;
  for (const value of body.messages as number[]) acknowledged.add(`${src} ${value}`);
}

async function deliver(neighbour: string, value: number): Promise<void> {
  const key = `${neighbour} ${value}`;
  if (started.has(key) || origins.get(value) === neighbour) return;
  started.add(key);
  for (let pause = 0.3; !acknowledged.has(key); pause = Math.min(pause * 2, 4.5)) {
    node.call(neighbour, { type: "gossip", messages: [value] }, noteAcknowledgement);
    await sleep(pause);
  }
}

function learn(value: number, origin: string): void {
  if (!origins.has(value)) origins.set(value, origin);
  for (const neighbour of neighbours) void deliver(neighbour, value);
}

node.on("topology", (message) => {
  neighbours = (message.body.topology as Record<string, string[]>)[node.id] ?? [];
  node.reply(message, { type: "topology_ok" });
  for (const [value, origin] of origins) learn(value, origin);
});
node.on("broadcast", (message) => {
  learn(message.body.message as number, message.src);
  node.after(0.3, () => node.reply(message, { type: "broadcast_ok" }));
});
node.on("read", (message) => {
  node.after(0.3, () => node.reply(message, { type: "read_ok", messages: [...origins.keys()] }));
});
node.on("gossip", (message) => {
  for (const value of message.body.messages as number[]) learn(value, message.src);
  node.after(0.05, () => node.reply(message, { type: "gossip_ok", messages: message.body.messages }));
});
node.on("gossip_ok", noteAcknowledgement);
node.run();
