// No library. The state is one journal of operations for each writer; a removal names the journal lengths that it saw.
// The peers get the state in turn, each every 0.8 s. Clients are answered 30 ms late.
declare const process: {
  stdin: { setEncoding(encoding: string): void; on(event: string, listener: (text: string) => void): void };
  exit(code: number): never;
};

export type Operation = { item: string; cancels?: Record<string, number> };
type Journals = Record<string, Operation[]>;
type Body = { type: string; msg_id?: number; node_id: string; node_ids: string[]; item: string; journals: Journals };

const journals: Journals = {};
let me = "";

function send(dest: string, body: object): void {
  console.log(JSON.stringify({ src: me, dest, body }));
}

function items(): string[] {
  const all = Object.values(journals).flat();
  const found = new Set<string>();
  for (const [writer, journal] of Object.entries(journals)) {
    for (const [position, { item, cancels }] of journal.entries()) {
      if (cancels !== undefined) continue;
      if (!all.some((other) => other.item === item && (other.cancels?.[writer] ?? 0) > position)) found.add(item);
    }
  }
  return [...found];
}

function spread(peers: string[]): void {
  if (peers.length === 0) return;
  let turn = 0;
  setInterval(() => send(peers[turn++ % peers.length], { type: "journals", journals }), 800 / peers.length);
}

function handle({ src, body }: { src: string; body: Body }): void {
  const answer = (fields: object) => {
    setTimeout(() => send(src, { type: `${body.type}_ok`, in_reply_to: body.msg_id, ...fields }), 30);
  };
  if (body.type === "init") {
    me = body.node_id;
    journals[me] = [];
    send(src, { type: "init_ok", in_reply_to: body.msg_id });
    spread(body.node_ids.filter((name) => name !== me));
  } else if (body.type === "add") {
    journals[me].push({ item: body.item });
    answer({});
  } else if (body.type === "remove") {
    const cancels = Object.fromEntries(Object.entries(journals).map(([writer, journal]) => [writer, journal.length]));
    journals[me].push({ item: body.item, cancels });
    answer({});
  } else if (body.type === "read") {
    answer({ items: items() });
  } else if (body.type === "journals") {
    for (const [writer, journal] of Object.entries(body.journals)) {
      if (journal.length > (journals[writer]?.length ?? 0)) journals[writer] = journal;
    }
  }
}

let unfinished = "";
process.stdin.setEncoding("utf8");
process.stdin.on("data", (text) => {
  const lines = (unfinished + text).split("\n");
  unfinished = lines.pop() ?? "";
  for (const line of lines) handle(JSON.parse(line));
});
process.stdin.on("end", () => process.exit(0));
