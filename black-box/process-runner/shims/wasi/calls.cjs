// The calls of WASI preview 1 that a node needs. It has the three standard streams, and no sockets or real files.
//
// Each call returns an error number, and writes its results to addresses in the memory of the module.

const { Buffer, process } = require("../node/runtime.cjs");
const { writeAll } = require("../node/channel.cjs");
const { flushOutput } = require("./turns.cjs");

/** @typedef {import("./worlds.cjs").World} World */
/** @typedef {Record<string, (...values: any[]) => number>} Calls */
/** @typedef {(address: number, length: number) => any} Memory Returns a `Buffer` that shares these bytes. */

const [SUCCESS, AGAIN, BAD_DESCRIPTOR, INVALID, NO_SUCH_FILE] = [0, 6, 8, 28, 44];
const [ROOT_FOLDER, CREATE] = [3, 1];
const WALL_CLOCK = 0;
const [CLOCK_EVENT, READ_EVENT] = [0, 1];
const [NON_BLOCKING, ABSOLUTE_TIME] = [4, 1];
const [SUBSCRIPTION_BYTES, EVENT_BYTES] = [48, 32];
const READ_WRITE_AND_POLL_RIGHTS = (1 << 1) | (1 << 3) | (1 << 6) | (1 << 27);
// A real sleep lasts a little longer than was asked, and programs test whether their deadline has passed.
const OVERSLEEP_NS = 1000;
const TIMEOUT_MAX_NS = 1e15;
// Before Go reports a panic, it sleeps up to seven times for a millisecond, to let other threads stop.
const [PANIC_SLEEP_NS, PANIC_SLEEPS_MAX] = [1e6, 7];
const LINE_BREAK = 10;
const PIECES_MAX = 256;
const YIELDS_WITHOUT_READING_MAX = 100_000;

/**
 * The two calls with which a module reads its arguments or its environment.
 * @type {(memory: Memory, prefix: string, texts: string[]) => Calls}
 */
function listCalls(memory, prefix, texts) {
  const entries = texts.map((text) => Buffer.from(`${text}\0`));
  return {
    [`${prefix}_sizes_get`](count, size) {
      memory(count, 4).writeUInt32LE(entries.length);
      memory(size, 4).writeUInt32LE(Buffer.concat(entries).length);
      return SUCCESS;
    },
    [`${prefix}_get`](addresses, first) {
      let address = first >>> 0;
      for (const [index, entry] of entries.entries()) {
        memory(addresses + 4 * index, 4).writeUInt32LE(address);
        address += entry.copy(memory(address, entry.length));
      }
      return SUCCESS;
    },
  };
}

/**
 * Moves input into buffers, and returns the number of bytes.
 * @type {(input: Uint8Array[], buffers: Uint8Array[]) => number}
 */
function takeInput(input, buffers) {
  let count = 0;
  for (const buffer of buffers) {
    let filled = 0;
    while (filled < buffer.length && input[0]?.length > 0) {
      const part = input[0].subarray(0, buffer.length - filled);
      buffer.set(part, filled);
      filled += part.length;
      input[0] = input[0].subarray(part.length);
      if (input[0].length === 0) input.shift();
    }
    count += filled;
  }
  return count;
}

/**
 * The beginning of a line of the log, which Rust writes in dozens of pieces.
 * @type {Uint8Array[]}
 */
const unwritten = [];

/** Writes that line, at its end, and before the module waits or ends. */
function flushLog() {
  if (unwritten.length > 0) writeAll(2, Buffer.concat(unwritten.splice(0)));
}

/** @type {(code: number, lastWords?: string) => never} */
function exit(code, lastWords = "") {
  unwritten.push(Buffer.from(lastWords));
  flushLog();
  flushOutput();
  return /** @type {never} */ (process.exit(code));
}

/** @type {(memory: Memory, world: World) => Calls} */
function streamCalls(memory, world) {
  let inputFlags = 0;
  let yields = 0;
  /** @type {(address: number, count: number) => Uint8Array[]} */
  const buffers = (address, count) =>
    Array.from({ length: count }, (_, index) => {
      const vector = memory(address + 8 * index, 8);
      return memory(vector.readUInt32LE(0), vector.readUInt32LE(4));
    });
  return {
    fd_fdstat_get(descriptor, address) {
      const status = memory(address, 24).fill(0);
      status.writeUInt16LE(descriptor === 0 ? inputFlags : 0, 2);
      status.writeUInt32LE(READ_WRITE_AND_POLL_RIGHTS, 8);
      return SUCCESS;
    },
    fd_fdstat_set_flags(descriptor, flags) {
      if (descriptor === 0) inputFlags = flags;
      return SUCCESS;
    },
    fd_write(descriptor, address, count, result) {
      if (descriptor === 0 || descriptor === ROOT_FOLDER) return BAD_DESCRIPTOR;
      const bytes = Buffer.concat(buffers(address, count));
      if (descriptor === 1) world.write(bytes);
      if (descriptor === 2 && (unwritten.push(bytes) === PIECES_MAX || bytes.includes(LINE_BREAK))) flushLog();
      memory(result, 4).writeUInt32LE(bytes.length);
      return SUCCESS;
    },
    fd_read(descriptor, address, count, result) {
      if (descriptor !== 0) return BAD_DESCRIPTOR;
      yields = 0;
      world.look();
      while (world.input.length === 0) {
        if (inputFlags & NON_BLOCKING) return AGAIN;
        flushLog();
        world.wait(undefined);
      }
      memory(result, 4).writeUInt32LE(takeInput(world.input, buffers(address, count)));
      return SUCCESS;
    },
    sched_yield() {
      world.look();
      if (world.input.length > 0 && ++yields === YIELDS_WITHOUT_READING_MAX) {
        writeAll(2, Buffer.from("warning: the module spins without reading. In Go, os/signal does that under WASI.\n"));
      }
      return SUCCESS;
    },
  };
}

/**
 * Many programs keep a log file. So a module can create any file and write to it, but nothing is stored or can be read.
 * @type {(memory: Memory) => Calls}
 */
function fileCalls(memory) {
  let lastDescriptor = ROOT_FOLDER;
  return {
    fd_prestat_get(descriptor, address) {
      if (descriptor !== ROOT_FOLDER) return BAD_DESCRIPTOR;
      memory(address, 8).fill(0).writeUInt32LE("/".length, 4);
      return SUCCESS;
    },
    fd_prestat_dir_name(_descriptor, address) {
      memory(address, 1).write("/");
      return SUCCESS;
    },
    path_open(_folder, _lookup, _path, _length, openFlags, _rights, _inherited, _flags, result) {
      if (!(openFlags & CREATE)) return NO_SUCH_FILE;
      memory(result, 4).writeUInt32LE(++lastDescriptor);
      return SUCCESS;
    },
    path_filestat_get: () => NO_SUCH_FILE,
    path_create_directory: () => SUCCESS,
    fd_sync: () => SUCCESS,
    fd_close: () => SUCCESS,
  };
}

/**
 * Reads one thing that `poll_oneoff` waits for. A timer has the monotonic time at which it is due.
 * @type {(bytes: any, world: World) => { tag: bigint, kind: number, dueNs: number }}
 */
function parseSubscription(bytes, world) {
  const [tag, kind] = [bytes.readBigUInt64LE(0), bytes[8]];
  if (kind !== CLOCK_EVENT) return { tag, kind, dueNs: Infinity };
  const nowNs = world.monotonicNs();
  let timeoutNs = bytes.readBigUInt64LE(24);
  if (bytes.readUInt16LE(40) & ABSOLUTE_TIME) {
    timeoutNs -= bytes.readUInt32LE(16) === WALL_CLOCK ? world.wallNs() : BigInt(nowNs);
  }
  if (timeoutNs > TIMEOUT_MAX_NS) return { tag, kind, dueNs: Infinity };
  return { tag, kind, dueNs: timeoutNs > 0 ? nowNs + Number(timeoutNs) + OVERSLEEP_NS : nowNs };
}

/** @type {(memory: Memory, world: World, isGo: boolean) => Calls} */
function timeCalls(memory, world, isGo) {
  let skippedSleeps = 0;
  return {
    clock_res_get(_clock, result) {
      memory(result, 8).writeBigUInt64LE(BigInt(1000));
      return SUCCESS;
    },
    clock_time_get(clock, _precision, result) {
      world.look();
      memory(result, 8).writeBigUInt64LE(clock === WALL_CLOCK ? world.wallNs() : BigInt(world.monotonicNs()));
      return SUCCESS;
    },
    poll_oneoff(address, events, count, result) {
      if (count === 0) return INVALID;
      world.look();
      const subscriptions = Array.from({ length: count }, (_, index) =>
        parseSubscription(memory(address + SUBSCRIPTION_BYTES * index, SUBSCRIPTION_BYTES), world),
      );
      /** @type {(subscription: { kind: number, dueNs: number }) => boolean} */
      const isReady = ({ kind, dueNs }) =>
        kind === CLOCK_EVENT ? dueNs <= world.monotonicNs() : kind !== READ_EVENT || world.input.length > 0;
      const firstNs = Math.min(...subscriptions.map(({ dueNs }) => dueNs));
      // A panic belongs to the turn that has caused it. If this sleep is for a timer instead, Go asks again.
      const mayPanic = isGo && count === 1 && firstNs === world.monotonicNs() + PANIC_SLEEP_NS + OVERSLEEP_NS;
      if (mayPanic && skippedSleeps++ < PANIC_SLEEPS_MAX) subscriptions[0].dueNs = 0;
      while (!subscriptions.some(isReady)) {
        skippedSleeps = 0;
        flushLog();
        world.wait(firstNs === Infinity ? undefined : firstNs);
        // Go's runtime takes this error for fatal, and logs the stacks of all goroutines before it exits.
        if (isGo && world.isInspected()) return INVALID;
      }
      const ready = subscriptions.filter(isReady);
      for (const [index, { tag, kind }] of ready.entries()) {
        const event = memory(events + EVENT_BYTES * index, EVENT_BYTES).fill(0);
        event.writeBigUInt64LE(tag);
        event[10] = kind;
        if (kind === READ_EVENT) event.writeUInt32LE(world.input[0].length, 16);
      }
      memory(result, 4).writeUInt32LE(ready.length);
      return SUCCESS;
    },
  };
}

/**
 * @param {World} world
 * @param {string[]} command
 * @param {string[]} environment
 * @param {() => ArrayBuffer} wholeMemory It is replaced whenever it grows.
 * @param {boolean} isGo
 * @returns {Calls}
 */
function createCalls(world, command, environment, wholeMemory, isGo) {
  unwritten.length = 0;
  /** @type {Memory} */
  const memory = (address, length) => Buffer.from(wholeMemory(), address >>> 0, length);
  return {
    ...listCalls(memory, "args", command),
    ...listCalls(memory, "environ", environment),
    ...streamCalls(memory, world),
    ...fileCalls(memory),
    ...timeCalls(memory, world, isGo),
    random_get(address, length) {
      world.fillRandomly(memory(address, length));
      return SUCCESS;
    },
    proc_exit(code) {
      // The process stays for the next node, whose start ends this wait with an exception.
      while (world.isInspected()) {
        flushLog();
        world.wait(undefined);
      }
      return exit(code);
    },
  };
}

module.exports = { createCalls, exit };
