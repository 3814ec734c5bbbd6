// The exchange with the lab, over the real standard streams. Both directions block.
//
//   lab to shim:  MONOTONIC_NS WALL_NS [MESSAGE [\x1e MESSAGE]...]\n
//   shim to lab:  the program's own output, and then \x1e WAKE_NS \n, or \x1e - \n without a timer,
//                 or \x1e ! KIND DETAIL \n if the program has misbehaved

const { Buffer, builtin, process } = require("./runtime.cjs");

const { readSync, writeSync } = builtin("fs");
const LINE_BREAK = 10;

/** The clocks of the current turn. A number cannot hold the nanoseconds of the wall clock, so they stay text. */
const clock = { nowNs: 0, wallMs: 0, wallNs: "0" };

/**
 * The input that the program has not read yet: the messages of each turn, with their line breaks.
 * @type {Uint8Array[]}
 */
const inbox = [];

const scratch = Buffer.allocUnsafe(1 << 16);
let hasHadTurn = false;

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
  let written = 0;
  while (written < bytes.length) written += untilDone(() => writeSync(descriptor, bytes, written));
}

/**
 * Writes to standard output. A buffer is only needed if the pipe does not take the whole text.
 * @param {string} text
 */
function writeText(text) {
  const written = untilDone(() => writeSync(1, text));
  if (written < Buffer.byteLength(text)) writeAll(1, Buffer.from(text).subarray(written));
}

/** The lab writes one line and then waits, so a read never reaches into the next line. Each byte is a character. */
function readLine() {
  let line = "";
  for (;;) {
    const count = untilDone(() => readSync(0, scratch, 0, scratch.length, null));
    if (count === 0) process.reallyExit(0);
    line += scratch.toString("latin1", 0, count);
    if (scratch[count - 1] === LINE_BREAK) return line;
  }
}

/**
 * Ends this turn, and waits for the next one.
 * @param {number | undefined} wakeNs
 */
function exchange(wakeNs) {
  // What the program does while it starts belongs to its first turn.
  if (hasHadTurn) writeText(`\x1e${wakeNs === undefined ? "-" : Math.ceil(wakeNs)}\n`);
  hasHadTurn = true;
  const line = readLine();
  const first = line.indexOf(" ");
  const second = line.indexOf(" ", first + 1);
  setClock(line.slice(0, first), line.slice(first + 1, second));
  const messages = line.slice(second + 1);
  if (messages.length > 1) inbox.push(Buffer.from(messages.split("\x1e").join("\n"), "latin1"));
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

module.exports = { clock, inbox, setClock, writeAll, writeText, exchange, sleep, report };
