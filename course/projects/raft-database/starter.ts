// Your own library for the Raft of the labs. README.md describes each stage.

const HOST = process.env.HOST ?? "127.0.0.1";
const PORT = Number(process.env.PORT ?? 4001);
const NAME = process.env.NAME ?? "n1";
const PEERS: Record<string, string> = Object.fromEntries(
  (process.env.PEERS ?? "").split(",").filter(Boolean).map((peer) => peer.split("=")),
);
const DATA = process.env.DATA ?? `data/${NAME}`;

export const TEMPORARILY_UNAVAILABLE = 11;
export const KEY_DOES_NOT_EXIST = 20;
export const PRECONDITION_FAILED = 22;

export type Body = { type: string; [field: string]: unknown };
export type Message = { src: string; dest: string; body: Body };
export type Timer = { cancel(): void };

export class Node {
  id = NAME;
  peers = Object.keys(PEERS);
  ids = [NAME, ...this.peers].sort();
  handlers: Record<string, (message: Message) => void> = {};
  initActions: (() => void)[] = [];

  on(type: string, handler: (message: Message) => void): void {
    this.handlers[type] = handler;
  }

  onInit(action: () => void): void {
    this.initActions.push(action);
  }

  error(request: Message, code: number, text: string): void {
    this.reply(request, { type: "error", code, text });
  }

  run(): void {
    console.log(`${NAME}: http://${HOST}:${PORT}`);
    // TODO (stage 1): start an HTTP server that responds to GET /status.
  }

  after(_seconds: number, _action: () => void): Timer {
    return { cancel: () => {} }; // TODO (stage 2)
  }

  show(_state: object): void {} // TODO (stage 2)

  send(_dest: string, _body: Body): void {} // TODO (stage 3)

  reply(_request: Message, _body: Body): void {} // TODO (stage 4)
}

// TODO (stage 7): keep the records in a file. Until then, this disk forgets everything.
export class Disk<DiskRecord = unknown> {
  path: string;

  constructor(_node: Node) {
    this.path = `${DATA}/raft.jsonl`;
  }

  append(_record: DiskRecord): void {}

  afterFlush(action: () => void): void {
    action();
  }

  // Only a Raft with snapshots calls these two. It also works if the old records are kept.
  mark(): number {
    return 0;
  }

  dropBefore(_mark: number): void {}

  load(onRecords: (records: DiskRecord[]) => void): void {
    onRecords([]);
  }
}
