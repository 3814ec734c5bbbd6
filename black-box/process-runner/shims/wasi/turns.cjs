// The exchange with the lab, as in `../node/channel.cjs`, with two more lines from the lab:
//
//   !SEED MONOTONIC_NS WALL_NS\n     the node is dead, and this process runs a new one
//   ?\n                              a last turn, in which a program in Go logs the stacks of its goroutines
//
// A check starts hundreds of nodes. A new instance of a module has nothing of the old one, but keeps its compiled code.

const { Buffer, builtin, process } = require("../node/runtime.cjs");
const { writeAll } = require("../node/channel.cjs");

const { readSync } = builtin("fs");
const [LINE_BREAK, SEPARATOR, SPACE, RESTART, INSPECT] = [10, 0x1e, 32, 33, 63];

/** It is thrown through the stack of a module, which is never used again. */
class Restart {
  /** @param {string} start The seed and the clocks of the new node. */
  constructor(start) {
    this.start = start;
  }
}

const [received, unsent] = [Buffer.allocUnsafe(1 << 16), Buffer.allocUnsafe(1 << 16)];
let unread = Buffer.alloc(0);
let unsentBytes = 0;

function readLine() {
  let end = unread.indexOf(LINE_BREAK);
  while (end < 0) {
    const count = readSync(0, received, 0, received.length, null);
    if (count === 0) process.reallyExit(0);
    unread = Buffer.concat([unread, received.subarray(0, count)]);
    end = unread.indexOf(LINE_BREAK, unread.length - count);
  }
  const line = unread.subarray(0, end + 1);
  unread = unread.subarray(end + 1);
  return line;
}

function flushOutput() {
  writeAll(1, unsent.subarray(0, unsentBytes));
  unsentBytes = 0;
}

/**
 * Collects the output of a turn, since each write wakes the lab.
 * @param {Uint8Array} bytes
 */
function writeOutput(bytes) {
  if (unsentBytes + bytes.length > unsent.length) flushOutput();
  if (bytes.length > unsent.length) {
    writeAll(1, bytes);
  } else {
    unsent.set(bytes, unsentBytes);
    unsentBytes += bytes.length;
  }
}

/** @param {number | undefined} wakeNs */
function endTurn(wakeNs) {
  writeOutput(Buffer.from(`\x1e${wakeNs === undefined ? "-" : Math.ceil(wakeNs)}\n`, "latin1"));
  flushOutput();
}

/**
 * Returns nothing if the lab asks for the stacks.
 * @returns {{ nowNs: number, wallNs: bigint, messages: Uint8Array | undefined } | undefined}
 */
function awaitTurn() {
  const line = readLine();
  if (line[0] === RESTART) throw new Restart(line.toString("latin1", 1, line.length - 1));
  if (line[0] === INSPECT) return undefined;
  const first = line.indexOf(SPACE);
  const second = line.indexOf(SPACE, first + 1);
  for (let end = line.indexOf(SEPARATOR); end >= 0; end = line.indexOf(SEPARATOR, end)) line[end] = LINE_BREAK;
  return {
    nowNs: Number(line.toString("latin1", 0, first)),
    wallNs: BigInt(line.toString("latin1", first + 1, second)),
    messages: line.length > second + 2 ? line.subarray(second + 1) : undefined,
  };
}

module.exports = { Restart, awaitTurn, endTurn, flushOutput, writeOutput };
