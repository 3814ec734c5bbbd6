// The exchange with the lab, over the real standard streams. Both directions block.
//
//   lab to shim:  MONOTONIC_NS WALL_NS [MESSAGE [\x1e MESSAGE]...]\n
//   shim to lab:  the program's own output, and then \x1e WAKE_NS \n, or \x1e - \n without a timer,
//                 or \x1e ! KIND DETAIL \n if the program has misbehaved

const { Buffer, builtin, process } = require("./runtime.cjs");

const { readSync, writeSync } = builtin("fs");

/** The clocks of the current turn. A number cannot hold the nanoseconds of the wall clock, so they stay text. */
const clock = { nowNs: 0, wallMs: 0, wallNs: "0" };

/**
 * The input that the program has not read yet: the messages of each turn, with their line breaks.
 * @type {Uint8Array[]}
 */
const inbox = [];

const scratch = Buffer.allocUnsafe(1 << 16);
let hasHadTurn = false;
let unread = "";
let unsent = "";
let unsentMax = 0;
let collectsOutput = false;
let endNode = () => {};

/** @type {(monotonicNs: string, wallNs: string) => void} */
function setClock(monotonicNs, wallNs) {
  clock.nowNs = Number(monotonicNs);
  clock.wallNs = wallNs;
  clock.wallMs = Number(wallNs.slice(0, -6));
}

/**
 * Repeats a call that would block, in case something has made the stream non-blocking.
 * @param {() => number} call
 */
function untilDone(call) {
  for (;;) {
    try {
      return call();
    } catch (error) {
      if (/** @type {{code?: string}} */ (error).code !== "EAGAIN") throw error;
    }
  }
}

/** @type {(descriptor: number, bytes: Uint8Array) => void} */
function writeAll(descriptor, bytes) {
  if (descriptor === 1) flushText();
  let written = 0;
  while (written < bytes.length) written += untilDone(() => writeSync(descriptor, bytes, written));
}

/**
 * Writes to standard output. A buffer is only needed if the pipe does not take the whole text.
 * @param {string} text
 */
function writeText(text) {
  unsent += text;
  if (unsent.length > unsentMax) flushText();
}

function flushText() {
  if (unsent === "") return;
  const text = unsent;
  unsent = "";
  const written = untilDone(() => writeSync(1, text));
  if (written < Buffer.byteLength(text)) writeAll(1, Buffer.from(text).subarray(written));
}

/** Sends the output of each turn at once, since each write wakes the lab. The program must have no access to `fs`. */
function collectOutput() {
  collectsOutput = true;
  process.on("exit", flushText);
}

/** The next line of the lab, with its line break. Each byte is a character. */
function readLine() {
  flushText();
  while (!unread.includes("\n")) {
    const count = untilDone(() => readSync(0, scratch, 0, scratch.length, null));
    if (count === 0) process.reallyExit(0);
    unread += scratch.toString("latin1", 0, count);
  }
  const line = unread.slice(0, unread.indexOf("\n") + 1);
  unread = unread.slice(line.length);
  return line;
}

/** In a warm start: waits for the seed and the clocks of the next node. */
function awaitStart() {
  hasHadTurn = false;
  unsentMax = 0;
  inbox.length = 0;
  return readLine().slice(1, -1);
}

/**
 * In a warm start: sets what happens when the lab ends a node.
 * @param {() => void} action
 */
function onEnd(action) {
  endNode = action;
}

/**
 * Ends this turn, and waits for the next one. Returns false if another node has begun instead.
 * @param {number | undefined} wakeNs
 */
function exchange(wakeNs) {
  // What the program does while it starts belongs to its first turn.
  if (hasHadTurn) writeText(`\x1e${wakeNs === undefined ? "-" : Math.ceil(wakeNs)}\n`);
  // If the first turn hangs, the lab must still see whether `init` was answered.
  if (hasHadTurn && collectsOutput) unsentMax = scratch.length;
  hasHadTurn = true;
  const line = readLine();
  if (line === ".\n") {
    endNode();
    return false;
  }
  const first = line.indexOf(" ");
  const second = line.indexOf(" ", first + 1);
  setClock(line.slice(0, first), line.slice(first + 1, second));
  const messages = line.slice(second + 1);
  if (messages.length > 1) inbox.push(Buffer.from(messages.split("\x1e").join("\n"), "latin1"));
  return true;
}

/**
 * Lets time pass while the program's only thread is blocked, so no timer fires.
 * @param {number} durationNs
 */
function sleep(durationNs) {
  const endNs = clock.nowNs + durationNs;
  while (clock.nowNs < endNs) exchange(Number.isFinite(endNs) ? endNs : undefined);
}

/**
 * Tells the lab that the program has misbehaved, and waits to be killed.
 * @type {(kind: string, detail: string) => never}
 */
function report(kind, detail) {
  writeText(`\x1e!${kind} ${detail}\n`);
  for (;;) readLine();
}

module.exports = {
  clock, inbox, setClock, writeAll, writeText, collectOutput, awaitStart, onEnd, exchange, sleep, report,
};
