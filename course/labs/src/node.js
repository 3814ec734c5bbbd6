// @ts-nocheck: generated from the TypeScript by course/labs/tests/course/javascript.rs
// A small library for programs that `archipel lab` tests. Copy it beside your program.
//
//   const node = new Node();
//   node.on("echo", (message) => node.reply(message, { type: "echo_ok", echo: message.body.echo }));
//   node.run();
//
// Node 22.6 and later run TypeScript without a compiler.

export const TIMEOUT = 0;
export const NOT_SUPPORTED = 10;
export const TEMPORARILY_UNAVAILABLE = 11;
export const KEY_DOES_NOT_EXIST = 20;
export const PRECONDITION_FAILED = 22;
export const TXN_CONFLICT = 30;

/** One node of a cluster. `id`, `ids` and `peers` are set when `init` arrives. */
export class Node {
  id = "";
  ids = [];
  peers = [];
  #handlers = new Map();
  #initActions = [];
  #calls = new Map();
  // A reply to a request from before a crash must not match a new request, so the numbers begin at random.
  #lastMessageId = Math.floor(Math.random() * 1_000_000) * 1000;
  #held;

  /** Registers the handler for messages of this type. */
  on(type, handler) {
    this.#handlers.set(type, handler);
  }

  /** Registers an action that runs right after the node has answered `init`. */
  onInit(action) {
    this.#initActions.push(action);
  }

  /** Sends a message, which may get lost. */
  send(dest, body) {
    console.log(JSON.stringify({ src: this.id, dest, body }));
  }

  /** Answers a request. */
  reply(request, body) {
    this.send(request.src, { ...body, in_reply_to: request.body.msg_id });
  }

  /** Answers a request with an error. */
  error(request, code, text) {
    this.reply(request, { type: "error", code, text });
  }

  /**
   * Sends a request, and passes the first reply to `onReply`. If `timeout` seconds pass without a reply, `onReply` gets
   * an error with the code `TIMEOUT` instead.
   */
  call(dest, body, onReply, timeout) {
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
  callExclusively(dest, body, onReply) {
    const held = [];
    this.#held = held;
    this.call(dest, body, (reply) => {
      this.#held = undefined;
      onReply(reply);
      for (const message of held) this.#handle(message);
    });
  }

  /** Runs an action once, after a delay. */
  after(seconds, action) {
    const timeout = setTimeout(action, seconds * 1000);
    return { cancel: () => clearTimeout(timeout) };
  }

  /** Runs an action repeatedly, for the first time after one interval. */
  every(seconds, action) {
    const interval = setInterval(action, seconds * 1000);
    return { cancel: () => clearInterval(interval) };
  }

  /** Shows any JSON value as the state of this node in `archipel lab play`. */
  show(state) {
    this.send("lab", { type: "show", state });
  }

  /** Writes a line to standard error. Standard output is for messages only. */
  log(text) {
    console.error(text);
  }

  /** Handles messages and timers until standard input ends. */
  run() {
    let unfinished = "";
    process.stdin.setEncoding("utf8");
    process.stdin.on("data", (text) => {
      const lines = (unfinished + text).split("\n");
      unfinished = lines.pop() ?? "";
      for (const line of lines) this.#handle(JSON.parse(line));
    });
    process.stdin.on("end", () => process.exit(0));
  }

  #handle(message) {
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

  #initialize(request) {
    this.id = request.body.node_id;
    this.ids = request.body.node_ids;
    this.peers = this.ids.filter((name) => name !== this.id);
    this.reply(request, { type: "init_ok" });
    for (const action of this.#initActions) action();
  }
}

/** The service `disk` of a node: a list of records. A crash may lose those that were not flushed. */
export class Disk {
  #node;
  #appended = 0;
  #flushed = 0;

  constructor(node) {
    this.#node = node;
  }

  /** Adds any JSON value to the end of the list. It is not durable yet. */
  append(record) {
    this.#appended += 1;
    this.#node.send("disk", { type: "append", record });
  }

  /** Runs an action as soon as all records that were appended so far are durable, at once if they are. */
  afterFlush(action) {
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
  load(onRecords) {
    if (this.#node.id === "") {
      this.#node.onInit(() => this.load(onRecords));
      return;
    }
    this.#node.callExclusively("disk", { type: "load" }, (reply) => {
      this.#expect(reply, "load_ok");
      onRecords(reply.body.records);
    });
  }

  #expect(reply, type) {
    if (reply.body.type !== type) throw new Error(`the disk has failed: ${JSON.stringify(reply.body)}`);
  }
}
