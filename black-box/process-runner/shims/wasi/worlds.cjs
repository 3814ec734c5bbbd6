// Where the time, the input and the random numbers of a module come from: the lab's turns, or the machine.

const { Buffer, builtin, process } = require("../node/runtime.cjs");
const { writeAll } = require("../node/channel.cjs");
const { randomFillSync, seedRandomness } = require("../node/randomness.cjs");
const { awaitTurn, endTurn, writeOutput } = require("./turns.cjs");

/**
 * @typedef {object} World
 * @property {Uint8Array[]} input What has arrived and is unread. An empty chunk, which stays, is the end of the input.
 * @property {(bytes: Uint8Array) => void} write Writes to standard output.
 * @property {() => number} monotonicNs
 * @property {() => bigint} wallNs
 * @property {(untilNs: number | undefined) => void} wait Returns at this time, when input arrives, or earlier.
 * @property {() => void} look Counts a call that a busy loop may repeat.
 * @property {(bytes: Uint8Array) => void} fillRandomly
 * @property {() => boolean} isInspected True once the lab has asked for the stacks. Then no time passes any more.
 */

const MILLISECOND_NS = 1e6;
// Go refuses a monotonic clock at 0, and programs use 0 for "long ago".
const UPTIME_NS = 1e12;
// In a busy loop, time would stand still. It waits for a millisecond after this many looks, and then sooner and sooner.
const LOOKS_MAX = 200_000;
const LOOKS_MIN = 200;

/**
 * @param {string} start The seed and the clocks with which the node starts.
 * @returns {World}
 */
function virtualWorld(start) {
  const [seed, monotonicNs, wallNs] = start.split(" ");
  let clock = { nowNs: Number(monotonicNs), wallNs: BigInt(wallNs) };
  /** @type {Uint8Array[]} */
  const input = [];
  let [hasHadTurn, isInspected] = [false, false];
  /** @param {number | undefined} wakeNs */
  const exchange = (wakeNs) => {
    // What the program does while it starts belongs to its first turn.
    if (hasHadTurn) endTurn(wakeNs);
    hasHadTurn = true;
    const turn = awaitTurn();
    isInspected = turn === undefined;
    clock = turn ?? clock;
    if (turn?.messages) input.push(turn.messages);
  };
  seedRandomness(BigInt(seed));
  let [looks, looksMax, lastReadingNs] = [0, LOOKS_MAX, -1000];
  return {
    input,
    write: writeOutput,
    monotonicNs: () => UPTIME_NS + clock.nowNs,
    // Programs make ids from readings, so each is a microsecond after the last one at least.
    wallNs() {
      lastReadingNs = Math.max(clock.nowNs, lastReadingNs + 1000);
      return clock.wallNs + BigInt(lastReadingNs - clock.nowNs);
    },
    wait(untilNs) {
      [looks, looksMax] = [0, LOOKS_MAX];
      exchange(untilNs === undefined ? undefined : untilNs - UPTIME_NS);
    },
    look() {
      if (++looks < looksMax) return;
      [looks, looksMax] = [0, Math.max(LOOKS_MIN, looksMax / 2)];
      const endNs = clock.nowNs + MILLISECOND_NS;
      while (clock.nowNs < endNs) exchange(endNs);
    },
    fillRandomly: randomFillSync,
    isInspected: () => isInspected,
  };
}

// The module keeps the main thread busy, so another thread reads for it.
const READER = `
  const { port, arrivals } = require("worker_threads").workerData;
  const pass = (chunk) => {
    port.postMessage(chunk);
    Atomics.add(arrivals, 0, 1);
    Atomics.notify(arrivals, 0);
  };
  new (require("net").Socket)({ fd: 0, writable: false }).on("data", pass).on("close", () => pass(new Uint8Array()));
`;

/** @returns {World} */
function realWorld() {
  const { MessageChannel, Worker, receiveMessageOnPort } = builtin("worker_threads");
  const { performance } = builtin("perf_hooks");
  const { port1, port2: port } = new MessageChannel();
  const arrivals = new Int32Array(new SharedArrayBuffer(4));
  // Without streams of its own, the worker would open those of the process, which makes them non-blocking.
  new Worker(READER, { eval: true, workerData: { port, arrivals }, transferList: [port], stdout: true, stderr: true });
  /** @type {Uint8Array[]} */
  const input = [];
  let received = 0;
  const startNs = process.hrtime.bigint();
  const monotonicNs = () => UPTIME_NS + Number(process.hrtime.bigint() - startNs);
  const look = () => {
    for (; received !== Atomics.load(arrivals, 0); received = (received + 1) | 0) {
      input.push(Buffer.from(receiveMessageOnPort(port1).message));
    }
  };
  return {
    input,
    write: (bytes) => writeAll(1, bytes),
    monotonicNs,
    wallNs: () => BigInt(Math.round((performance.timeOrigin + performance.now()) * 1000)) * BigInt(1000),
    wait(untilNs) {
      Atomics.wait(arrivals, 0, received, ((untilNs ?? Infinity) - monotonicNs()) / MILLISECOND_NS);
      look();
    },
    look,
    fillRandomly: builtin("crypto").randomFillSync,
    isInspected: () => false,
  };
}

module.exports = { virtualWorld, realWorld };
