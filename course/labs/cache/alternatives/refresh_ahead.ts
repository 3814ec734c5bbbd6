// A cache refreshes its recently read keys twice a second and after an invalidation, with one fetch at a time.
// The store keeps no leases: a write invalidates every cache, and waits for all replies or for 2.5 s.
import { type Message, Node } from "../../../library/node.ts";

type Slot = { value: unknown; sent: number; used: number; epoch: number; isFetching: boolean; readers: Message[] };
const node = new Node();
const slots = new Map<unknown, Slot>();
const values = new Map<unknown, unknown>();

function call(dest: string, type: string, key: unknown, timeout: number): Promise<Message> {
  return new Promise((resolve) => node.call(dest, { type, key }, resolve, timeout));
}

async function refresh(key: unknown, slot: Slot): Promise<void> {
  if (slot.isFetching) return;
  slot.isFetching = true;
  do {
    const [sent, epoch, earlier] = [Date.now(), slot.epoch, slot.readers.length];
    const { body } = await call("n0", "fetch", key, 0.2);
    if (body.type === "error") continue;
    const isValid = epoch === slot.epoch && Date.now() < sent + 2000;
    if (isValid) [slot.value, slot.sent] = [body.value, sent];
    for (const reader of slot.readers.splice(0, isValid ? slot.readers.length : earlier)) {
      node.reply(reader, { type: "read_ok", value: body.value });
    }
  } while (slot.readers.length > 0);
  slot.isFetching = false;
}

node.every(0.1, () => {
  for (const [key, slot] of slots) {
    if (Date.now() < slot.used + 3000 && Date.now() >= slot.sent + 500) void refresh(key, slot);
  }
});

node.on("read", (message) => {
  const { key } = message.body;
  if (node.id === "n0") return node.reply(message, { type: "read_ok", value: values.get(key) ?? null });
  const slot = slots.get(key) ?? { value: null, sent: -Infinity, used: 0, epoch: 0, isFetching: false, readers: [] };
  slots.set(key, slot);
  slot.used = Date.now();
  if (Date.now() < slot.sent + 2000) return node.reply(message, { type: "read_ok", value: slot.value });
  slot.readers.push(message);
  void refresh(key, slot);
});

node.on("invalidate", (message) => {
  const slot = slots.get(message.body.key);
  if (slot !== undefined) {
    slot.epoch += 1;
    slot.sent = -Infinity;
    void refresh(message.body.key, slot);
  }
  node.reply(message, { type: "invalidate_ok" });
});

node.on("fetch", (message) => node.reply(message, { type: "fetch_ok", value: values.get(message.body.key) ?? null }));

node.on("write", async (message) => {
  values.set(message.body.key, message.body.value);
  await Promise.all(node.peers.map((cache) => call(cache, "invalidate", message.body.key, 2.5)));
  node.reply(message, { type: "write_ok" });
});

node.run();
