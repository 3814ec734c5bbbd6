// Async, with one post at a time at n0. Other nodes drop a publish that leaves a gap, and fetch every 0.6 s. They pass
// a post on up to three times. A report counts for only 2.2 s, and is also sent at each join and leave.
import { Disk, type Message, Node, TIMEOUT } from "../../../library/node.ts";

type Post = { id: string; text: string };
type Numbered = { number: number; text: string };

const SEQUENCER = "n0";
const node = new Node();
const disk = new Disk<Post>(node);
const numbers = new Map<string, number>();
const history: Numbered[] = [];
const readers = new Map<string, { client: string; cursor: number }>();
const reports = new Map<string, string[]>();
let queue = Promise.resolve();

function push(): void {
  for (const reader of readers.values()) {
    while (reader.cursor < history.length) node.send(reader.client, { type: "message", ...history[reader.cursor++] });
  }
}

function record({ id, text }: Post): void {
  history.push({ number: history.length + 1, text });
  numbers.set(id, history.length);
}

async function sequence(request: Message, post: Post): Promise<void> {
  if (!numbers.has(post.id)) {
    disk.append(post);
    await new Promise<void>((resolve) => disk.afterFlush(resolve));
    record(post);
    for (const peer of node.peers) node.send(peer, { type: "publish", messages: history.slice(-1) });
    push();
  }
  node.reply(request, { type: "post_ok", number: numbers.get(post.id) });
}

async function passOn(request: Message, post: Post): Promise<void> {
  let isAnswered = false;
  const relay = ({ body }: Message) => {
    if (isAnswered || body.type !== "post_ok") return;
    isAnswered = true;
    node.reply(request, { type: "post_ok", number: body.number });
  };
  for (let attempt = 0; attempt < 3 && !isAnswered; attempt++) {
    node.call(SEQUENCER, { type: "post", ...post }, relay);
    await new Promise<void>((resolve) => node.after(0.3, resolve));
  }
  if (!isAnswered) node.error(request, TIMEOUT, "n0 is silent");
  isAnswered = true;
}

function learn({ body }: Message): void {
  const messages = ((body.messages ?? []) as Numbered[]).toSorted((a, b) => a.number - b.number);
  for (const { number, text } of messages) {
    if (number === history.length + 1) history.push({ number, text });
  }
  push();
}

function report(): void {
  for (const peer of node.peers) node.send(peer, { type: "present", users: [...readers.keys()] });
}

node.on("post", (message) => {
  const post = { id: message.body.id as string, text: message.body.text as string };
  if (node.id === SEQUENCER) queue = queue.then(() => sequence(message, post));
  else void passOn(message, post);
});
node.on("publish", learn);
node.on("fetch_ok", learn);
node.on("fetch", (message) => {
  node.reply(message, { type: "fetch_ok", messages: history.slice(message.body.after as number) });
});
node.on("join", (message) => {
  readers.set(message.body.user as string, { client: message.src, cursor: message.body.after as number });
  node.reply(message, { type: "join_ok" });
  push();
  report();
});
node.on("leave", (message) => {
  readers.delete(message.body.user as string);
  node.reply(message, { type: "leave_ok" });
  report();
});
node.on("present", ({ src, body }) => {
  const users = body.users as string[];
  reports.set(src, users);
  node.after(2.2, () => {
    if (reports.get(src) === users) reports.delete(src);
  });
});
node.on("who", (message) => {
  node.reply(message, { type: "who_ok", users: [...new Set([...readers.keys(), ...[...reports.values()].flat()])] });
});
node.onInit(() => {
  node.every(0.5, report);
  if (node.id === SEQUENCER) {
    disk.load((posts) => {
      for (const post of posts) record(post);
    });
  } else {
    node.every(0.6, () => node.call(SEQUENCER, { type: "fetch", after: history.length }, learn, 2));
  }
});
node.run();
