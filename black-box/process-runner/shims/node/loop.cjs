// The event loop in virtual time.
//
// Node emits `beforeExit` when it has nothing left to do: all promises have settled, and all files and modules have
// been read. Only then does this loop take its next step. So such work takes no virtual time.

const { clock, exchange, inbox, sleep } = require("./channel.cjs");
const { builtin, process, replace } = require("./runtime.cjs");

const MILLISECOND_NS = 1e6;
const realSetImmediate = /** @type {any} */ (globalThis).setImmediate;

/**
 * Recognizes a busy loop, in which time would stand still. The loop waits for a millisecond after `max` rounds. If it
 * goes on, that number is halved each time, down to `min`.
 */
class BusyLoop {
  /**
   * @param {number} max
   * @param {number} min
   */
  constructor(max, min) {
    this.max = max;
    this.min = min;
    this.limit = max;
    this.rounds = 0;
  }

  /** Counts a round, and returns true if the loop must wait. */
  mustWait() {
    if (++this.rounds < this.limit) return false;
    this.rounds = 0;
    this.limit = Math.max(this.min, this.limit / 2);
    return true;
  }

  reset() {
    this.limit = this.max;
    this.rounds = 0;
  }
}

/** @typedef {{ run(): void, hasRef(): boolean }} Callback */
/** @typedef {Callback & { dueNs: number, number: number, position: number }} Timer */
/** @typedef {{ isAwaited(): boolean, deliver(): void }} Reader */

/** A binary heap of timers. Of two that are due at the same time, the one that was set first comes first. */
class Timers {
  constructor() {
    /** @type {Timer[]} */
    this.heap = [];
    this.count = 0;
  }

  /** @param {Timer} timer */
  add(timer) {
    this.remove(timer);
    timer.number = ++this.count;
    this.settle(timer, this.heap.length);
  }

  /** @param {Timer} timer */
  remove(timer) {
    if (timer.position < 0) return;
    const last = /** @type {Timer} */ (this.heap.pop());
    if (last !== timer) this.settle(last, timer.position);
    timer.position = -1;
  }

  /**
   * Moves a timer from a free position up or down to where it belongs.
   * @param {Timer} timer
   * @param {number} free
   */
  settle(timer, free) {
    const { heap } = this;
    /** @type {(a: Timer, b: Timer) => boolean} */
    const isBefore = (a, b) => (a.dueNs - b.dueNs || a.number - b.number) < 0;
    for (;;) {
      const parent = (free - 1) >> 1;
      let child = 2 * free + 1;
      if (child + 1 < heap.length && isBefore(heap[child + 1], heap[child])) child++;
      const mustRise = free > 0 && isBefore(timer, heap[parent]);
      if (!mustRise && !(child < heap.length && isBefore(heap[child], timer))) break;
      const other = mustRise ? parent : child;
      heap[free] = heap[other];
      heap[free].position = free;
      free = other;
    }
    heap[free] = timer;
    timer.position = free;
  }
}

const timers = new Timers();
/** @type {Set<Callback>} */
const immediates = new Set();
/**
 * The ways in which the program can read its standard input.
 * @type {Reader[]}
 */
const readers = [];
const immediateLoop = new BusyLoop(1000, 10);
const clockLoop = new BusyLoop(100000, 1000);

let isWaiting = false;
let stepsPerRound = 1;

/**
 * Takes many steps in each round of Node's own loop. Promises still settle between the steps, but background work does
 * not finish, so the program must have none.
 */
function batchSteps() {
  stepsPerRound = 64;
}

/** True if the node waits for its next turn with none of its own functions on the stack. */
function isBetweenCallbacks() {
  return isWaiting;
}

function findReader() {
  return readers.find((reader) => reader.isAwaited());
}

/** True if the program waits for input, a timer or an immediate. */
function hasWork() {
  return findReader() !== undefined || immediates.size > 0 || timers.heap.some((timer) => timer.hasRef());
}

function step() {
  if (!hasWork()) return;
  const reader = findReader();
  clockLoop.reset();
  while (!runOne(reader)) {
    const dueNs = timers.heap[0]?.dueNs;
    isWaiting = true;
    const goesOn = exchange(immediates.size > 0 ? Math.min(dueNs ?? Infinity, clock.nowNs + MILLISECOND_NS) : dueNs);
    isWaiting = false;
    if (!goesOn) return;
  }
}

/**
 * Runs a timer, delivers input or runs an immediate. Returns false if the turn must end instead.
 * @param {Reader | undefined} reader
 */
function runOne(reader) {
  const [timer] = timers.heap;
  if (timer !== undefined && timer.dueNs <= clock.nowNs) {
    timers.remove(timer);
    timer.run();
  } else if (reader && inbox.length > 0) {
    reader.deliver();
  } else if (immediates.size === 0) {
    immediateLoop.reset();
    return false;
  } else if (immediateLoop.mustWait()) {
    return false;
  } else {
    const [immediate] = immediates;
    immediates.delete(immediate);
    immediate.run();
  }
  return true;
}

/** Counts a look at a clock, and lets time pass if the program does nothing else. */
function look() {
  if (clockLoop.mustWait()) sleep(MILLISECOND_NS);
}

function reset() {
  timers.heap.length = 0;
  readers.length = 0;
  immediates.clear();
  immediateLoop.reset();
  clockLoop.reset();
}

function install() {
  const realEmit = process.emit;
  const { flushCompileCache } = builtin("module");
  let isLoaded = false;
  /** @type {(event: string, ...values: unknown[]) => boolean} */
  const emit = (event, ...values) => {
    // With nothing to wait for, the process exits as it would in real time.
    if (event !== "beforeExit" || !hasWork()) return realEmit.call(process, event, ...values);
    // Node would write its cache when it exits, but a node is killed.
    if (!isLoaded) flushCompileCache?.();
    isLoaded = true;
    for (let count = 0; count < stepsPerRound; count++) realSetImmediate(step);
    return true;
  };
  replace(process, { emit });
}

module.exports = { MILLISECOND_NS, timers, immediates, readers, batchSteps, isBetweenCallbacks, look, install, reset };
