// A small library for programs that `archipel lab` tests. Copy it beside your program.
//
//   const node = new Node();
//   node.on("echo", (message) => node.reply(message, { type: "echo_ok", echo: message.body.echo }));
//   node.run();
//
// Node 22.6 and later run TypeScript without a compiler.

// This is all that the library uses of Node, so it needs no package with types.
declare const process: {
  stdin: { setEncoding(encoding: string): void; on(event: string, listener: (text: string) => void): void };
  exit(code: number): never;
};

export type Body = { type: string; msg_id?: number; in_reply_to?: number; [field: string]: unknown };
export type Message = { src: string; dest: string; body: Body };
export type Handler = (message: Message) => void;
/** An action that runs later. `cancel` keeps it from running again. */
export type Timer = { cancel(): void };

export const TIMEOUT = 0;
export const NOT_SUPPORTED = 10;
export const TEMPORARILY_UNAVAILABLE = 11;
export const KEY_DOES_NOT_EXIST = 20;
export const PRECONDITION_FAILED = 22;
export const TXN_CONFLICT = 30;

/** One node of a cluster. `id`, `ids` and `peers` are set when `init` arrives. */
export class Node {
  id = "";
  ids: string[] = [];
  peers: string[] = [];
  #handlers = new Map<string, Handler>();
  #initActions: (() => void)[] = [];
  #calls = new Map<number | undefined, Handler>();
  // A reply to a request from before a crash must not match a new request, so the numbers begin at random.
  #lastMessageId = Math.floor(Math.random() * 1_000_000) * 1000;
  #held: Message[] | undefined;

  /** Registers the handler for messages of this type. */
  on(type: string, handler: Handler): void {
    this.#handlers.set(type, handler);
  }

  /** Registers an action that runs right after the node has answered `init`. */
  onInit(action: () => void): void {
    this.#initActions.push(action);
  }

  /** Sends a message, which may get lost. */
  send(dest: string, body: Body): void {
    console.log(JSON.stringify({ src: this.id, dest, body }));
  }

  /** Answers a request. */
  reply(request: Message, body: Body): void {
    this.send(request.src, { ...body, in_reply_to: request.body.msg_id });
  }

  /** Answers a request with an error. */
  error(request: Message, code: number, text: string): void {
    this.reply(request, { type: "error", code, text });
  }

  /**
   * Sends a request, and passes the first reply to `onReply`. If `timeout` seconds pass without a reply, `onReply` gets
   * an error with the code `TIMEOUT` instead.
   */
  call(dest: string, body: Body, onReply: Handler, timeout?: number): void {
    const id = ++this.#lastMessageId;
    const error = { type: "error", code: TIMEOUT, text: "no reply came in time", in_reply_to: id };
    const giveUp = () => this.#handle({ src: dest, dest: this.id, body: error });
    const timer = timeout === undefined ? undefined : this.after(timeout, giveUp);
    this.#calls.set(id, (reply) => {
      timer?.cancel();
      onReply(reply);
    });
    this.send(dest, { ...body, msg_id: id });
  }

  /** Like `call`, but messages for handlers wait until `onReply` has run. */
  callExclusively(dest: string, body: Body, onReply: Handler): void {
    const held: Message[] = [];
    this.#held = held;
    this.call(dest, body, (reply) => {
      this.#held = undefined;
      onReply(reply);
      for (const message of held) this.#handle(message);
    });
  }

  /** Runs an action once, after a delay. */
  after(seconds: number, action: () => void): Timer {
    const timeout = setTimeout(action, seconds * 1000);
    return { cancel: () => clearTimeout(timeout) };
  }

  /** Runs an action repeatedly, for the first time after one interval. */
  every(seconds: number, action: () => void): Timer {
    const interval = setInterval(action, seconds * 1000);
    return { cancel: () => clearInterval(interval) };
  }

  /** Shows any JSON value as the state of this node in `archipel lab play`. */
  show(state: unknown): void {
    this.send("lab", { type: "show", state });
  }

  /** Writes a line to standard error. Standard output is for messages only. */
  log(text: string): void {
    console.error(text);
  }

  /** Handles messages and timers until standard input ends. */
  run(): void {
    let unfinished = "";
    process.stdin.setEncoding("utf8");
    process.stdin.on("data", (text) => {
      const lines = (unfinished + text).split("\n");
      unfinished = lines.pop() ?? "";
      for (const line of lines) this.#handle(JSON.parse(line));
    });
    process.stdin.on("end", () => process.exit(0));
  }

  #handle(message: Message): void {
    const { type, msg_id, in_reply_to } = message.body;
    const handler = this.#calls.get(in_reply_to) ?? this.#handlers.get(type);
    const isAwaited = this.#calls.delete(in_reply_to);
    if (type === "init") {
      this.#initialize(message);
    } else if (this.#held !== undefined && !isAwaited) {
      this.#held.push(message);
    } else if (handler !== undefined) {
      handler(message);
    } else if (msg_id !== undefined && in_reply_to === undefined) {
      this.error(message, NOT_SUPPORTED, `this node has no handler for ${type}`);
    }
  }

  #initialize(request: Message): void {
    this.id = request.body.node_id as string;
    this.ids = request.body.node_ids as string[];
    this.peers = this.ids.filter((name) => name !== this.id);
    this.reply(request, { type: "init_ok" });
    for (const action of this.#initActions) action();
  }
}

/** The service `disk` of a node: a list of records. A crash may lose those that were not flushed. */
export class Disk<DiskRecord = unknown> {
  #node: Node;
  #appended = 0;
  #flushed = 0;

  constructor(node: Node) {
    this.#node = node;
  }

  /** Adds any JSON value to the end of the list. It is not durable yet. */
  append(record: DiskRecord): void {
    this.#appended += 1;
    this.#node.send("disk", { type: "append", record });
  }

  /** Runs an action as soon as all records that were appended so far are durable, at once if they are. */
  afterFlush(action: () => void): void {
    const covered = this.#appended;
    if (this.#flushed === covered) {
      action();
      return;
    }
    this.#node.call("disk", { type: "flush" }, (reply) => {
      this.#expect(reply, "flush_ok");
      this.#flushed = Math.max(this.#flushed, covered);
      action();
    });
  }

  /** Passes all records to `onRecords`, oldest first. No handler runs before that. It may precede `init`. */
  load(onRecords: (records: DiskRecord[]) => void): void {
    if (this.#node.id === "") {
      this.#node.onInit(() => this.load(onRecords));
      return;
    }
    this.#node.callExclusively("disk", { type: "load" }, (reply) => {
      this.#expect(reply, "load_ok");
      onRecords(reply.body.records as DiskRecord[]);
    });
  }

  #expect(reply: Message, type: string): void {
    if (reply.body.type !== type) throw new Error(`the disk has failed: ${JSON.stringify(reply.body)}`);
  }
}
