// No library, async/await. Memory holds only durable values, so a read is answered at once, even during a flush.
// One loop commits the waiting changes in batches, and applies them only after the flush.
declare const process: {
  stdin: { setEncoding(encoding: string): void; on(event: "data", listener: (text: string) => void): void };
  stdout: { write(text: string): void };
};

type Body = { type: string; [field: string]: unknown };
type Message = { src: string; dest: string; body: Body };
const MISSING = { type: "error", code: 20, text: "no such key" };
const store = new Map<unknown, unknown>();
const calls = new Map<unknown, (body: Body) => void>();
const changes: Message[] = [];
let self = "";
let lastId = Math.floor(Math.random() * 1e9);
let isCommitting = false;
let loaded = Promise.resolve();

function send(dest: string, body: Body): void {
  process.stdout.write(`${JSON.stringify({ src: self, dest, body })}\n`);
}

function reply(request: Message, body: Body): void {
  send(request.src, { ...body, in_reply_to: request.body.msg_id });
}

function askDisk(type: string): Promise<Body> {
  return new Promise((resolve) => {
    lastId += 1;
    calls.set(lastId, resolve);
    send("disk", { type, msg_id: lastId });
  });
}

function decide(body: Body, draft: Map<unknown, unknown>): Body {
  if (body.type === "cas") {
    const value = draft.get(body.key) ?? store.get(body.key);
    if (value === undefined) return MISSING;
    if (value !== body.from) return { type: "error", code: 22, text: "another value" };
  }
  draft.set(body.key, body.type === "cas" ? body.to : body.value);
  return { type: `${body.type}_ok` };
}

async function commit(): Promise<void> {
  isCommitting = true;
  while (changes.length > 0) {
    const draft = new Map<unknown, unknown>();
    const results = changes.splice(0).map((request) => ({ request, body: decide(request.body, draft) }));
    send("disk", { type: "append", record: [...draft] });
    await askDisk("flush");
    for (const [key, value] of draft) store.set(key, value);
    for (const { request, body } of results) reply(request, body);
  }
  isCommitting = false;
}

async function load(): Promise<void> {
  const { records } = await askDisk("load");
  for (const [key, value] of (records as [unknown, unknown][][]).flat()) store.set(key, value);
}

async function handle(message: Message): Promise<void> {
  const { body } = message;
  if (message.src === "disk") {
    calls.get(body.in_reply_to)?.(body);
    calls.delete(body.in_reply_to);
    return;
  }
  if (body.type === "init") {
    self = body.node_id as string;
    reply(message, { type: "init_ok" });
    loaded = load();
    return;
  }
  await loaded;
  if (body.type === "read") {
    reply(message, store.has(body.key) ? { type: "read_ok", value: store.get(body.key) } : MISSING);
  } else if (body.type === "write" || body.type === "cas") {
    changes.push(message);
    if (!isCommitting) await commit();
  } else {
    reply(message, { type: "error", code: 10, text: "not supported" });
  }
}

let rest = "";
process.stdin.setEncoding("utf8");
process.stdin.on("data", (chunk) => {
  const lines = `${rest}${chunk}`.split("\n");
  rest = lines.pop() ?? "";
  for (const line of lines) void handle(JSON.parse(line));
});
