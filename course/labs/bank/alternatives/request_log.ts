// Logs each request as it came, copies too, and decides only after the flush; recovery replays the log.
// async/await; `pay` and `cancel` are answered 0.6 s late, `audit` at once from the durable state.
import { type Body, Disk, type Message, Node } from "../../../library/node.ts";

const node = new Node();
const disk = new Disk<Body>(node);
const cards = new Map(Object.entries({ ada: 500, bob: 200, eve: 20 }));
const statuses = new Map<string, string>();
const log: Body[] = [];
let applied = 0;

function decide(body: Body): string {
  if (body.type === "cancel") return "cancelled";
  const rest = (cards.get(body.card as string) ?? -1) - (body.amount as number);
  if (rest < 0) return "declined";
  cards.set(body.card as string, rest);
  return "paid";
}

function applyUpTo(length: number): void {
  for (const body of log.slice(applied, length)) {
    if (!statuses.has(body.order as string)) statuses.set(body.order as string, decide(body));
  }
  applied = Math.max(applied, length);
}

async function serve(message: Message): Promise<void> {
  const length = log.push(message.body);
  disk.append(message.body);
  await new Promise<void>((resolve) => disk.afterFlush(resolve));
  applyUpTo(length);
  await new Promise<void>((resolve) => node.after(0.6, resolve));
  node.reply(message, { type: `${message.body.type}_ok`, status: statuses.get(message.body.order as string) });
}

node.on("pay", serve);
node.on("cancel", serve);
node.on("audit", (message) => {
  const payments = Object.fromEntries(statuses);
  node.reply(message, { type: "audit_ok", balances: Object.fromEntries(cards), payments });
});
disk.load((records) => {
  for (const record of records) log.push(record);
  applyUpTo(log.length);
});
node.run();
