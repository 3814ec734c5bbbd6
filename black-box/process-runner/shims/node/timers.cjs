// Timers and immediates: the global functions, `timers`, `timers/promises` and `AbortSignal.timeout`.

const { clock } = require("./channel.cjs");
const { MILLISECOND_NS, immediates, timers } = require("./loop.cjs");
const { builtin, process, replace } = require("./runtime.cjs");

const { AsyncResource } = builtin("async_hooks");
const DELAY_MAX_MS = 2 ** 31 - 1;

/** @typedef {(...values: any[]) => void} Action */
/** @typedef {{ signal?: AbortSignal, ref?: boolean }} Options */

/**
 * The timeouts that the program has converted to numbers, by which it can clear them.
 * @type {Map<number, Timeout>}
 */
const timeoutsById = new Map();
let timeoutCount = 0;

/** A call that is made later. */
class Deferred {
  /**
   * @param {Action} action
   * @param {unknown[]} values
   */
  constructor(action, values) {
    if (typeof action !== "function") throw new TypeError('The "callback" argument must be of type function.');
    this.action = action;
    this.values = values;
    this.isReferenced = true;
    // It carries the stores of `AsyncLocalStorage` to the action.
    this.resource = new AsyncResource("Timeout");
  }

  run() {
    this.resource.runInAsyncScope(this.action, this, ...this.values);
  }

  hasRef() {
    return this.isReferenced;
  }

  ref() {
    this.isReferenced = true;
    return this;
  }

  unref() {
    this.isReferenced = false;
    return this;
  }
}

class Timeout extends Deferred {
  /**
   * @param {Action} action
   * @param {unknown} delayMs
   * @param {unknown[]} values
   * @param {boolean} repeats
   */
  constructor(action, delayMs, values, repeats) {
    super(action, values);
    const delay = Number(delayMs);
    this.delayNs = (delay >= 1 && delay <= DELAY_MAX_MS ? Math.trunc(delay) : 1) * MILLISECOND_NS;
    this.repeats = repeats;
    this.id = ++timeoutCount;
    this.isClosed = false;
    this.dueNs = 0;
    this.number = 0;
    this.position = -1;
    this.refresh();
  }

  run() {
    if (this.repeats) this.refresh();
    else timeoutsById.delete(this.id);
    super.run();
  }

  refresh() {
    if (this.isClosed) return this;
    this.dueNs = clock.nowNs + this.delayNs;
    timers.add(this);
    return this;
  }

  close() {
    this.isClosed = true;
    timers.remove(this);
    timeoutsById.delete(this.id);
    return this;
  }

  [Symbol.toPrimitive]() {
    timeoutsById.set(this.id, this);
    return this.id;
  }
}

class Immediate extends Deferred {
  /**
   * @param {Action} action
   * @param {unknown[]} values
   */
  constructor(action, values) {
    super(action, values);
    immediates.add(this);
  }

  close() {
    immediates.delete(this);
  }
}

/** @param {unknown} timer */
function clear(timer) {
  const found = typeof timer === "object" ? timer : timeoutsById.get(Number(timer));
  if (found instanceof Timeout || found instanceof Immediate) found.close();
}

/** @type {Record<string, (action: Action, ...values: any[]) => unknown>} */
const callbacks = {
  setTimeout: (action, delayMs, ...values) => new Timeout(action, delayMs, values, false),
  setInterval: (action, delayMs, ...values) => new Timeout(action, delayMs, values, true),
  setImmediate: (action, ...values) => new Immediate(action, values),
  clearTimeout: clear,
  clearInterval: clear,
  clearImmediate: clear,
};

/**
 * A promise that is resolved by a timer, or rejected by a signal.
 * @param {(action: Action) => Timeout | Immediate} start
 * @param {unknown} value
 * @param {Options} options
 */
function promiseOf(start, value, { signal, ref } = {}) {
  return new Promise((resolve, reject) => {
    const abort = () => {
      timer.close();
      const details = { name: "AbortError", code: "ABORT_ERR", cause: signal?.reason };
      reject(Object.assign(new Error("The operation was aborted"), details));
    };
    const timer = start(() => {
      signal?.removeEventListener("abort", abort);
      resolve(value);
    });
    if (ref === false) timer.unref();
    if (signal?.aborted) abort();
    else signal?.addEventListener("abort", abort, { once: true });
  });
}

const promises = {
  /** @type {(delayMs?: number, value?: unknown, options?: Options) => Promise<unknown>} */
  setTimeout: (delayMs, value, options) => promiseOf((end) => new Timeout(end, delayMs, [], false), value, options),
  /** @type {(value?: unknown, options?: Options) => Promise<unknown>} */
  setImmediate: (value, options) => promiseOf((end) => new Immediate(end, []), value, options),
  /**
   * @param {number} delayMs
   * @param {unknown} value
   * @param {Options} [options]
   */
  async *setInterval(delayMs = 1, value = undefined, options = {}) {
    const delayNs = Math.max(1, Math.trunc(delayMs)) * MILLISECOND_NS;
    for (let dueNs = clock.nowNs + delayNs; ; dueNs += delayNs) {
      yield await promises.setTimeout(Math.ceil((dueNs - clock.nowNs) / MILLISECOND_NS), value, options);
    }
  },
};

/** @param {number} delayMs */
function timeoutSignal(delayMs) {
  const controller = new AbortController();
  const abort = () => controller.abort(new DOMException("The operation was aborted due to timeout", "TimeoutError"));
  new Timeout(abort, delayMs, [], false).unref();
  return controller.signal;
}

function install() {
  // `using timer = setTimeout(...)` clears the timer at the end of its block.
  const { dispose } = /** @type {any} */ (Symbol);
  for (const { prototype } of dispose ? [Timeout, Immediate] : []) {
    Object.assign(prototype, { [dispose]: prototype.close });
  }
  const { custom } = builtin("util").promisify;
  Object.assign(callbacks.setTimeout, { [custom]: promises.setTimeout });
  Object.assign(callbacks.setImmediate, { [custom]: promises.setImmediate });
  if (Number.parseInt(process.versions.node, 10) >= 15) {
    const promiseTimers = builtin("timers/promises");
    replace(promiseTimers, promises);
    replace(promiseTimers.scheduler ?? {}, {
      /** @type {(delayMs: number, options?: Options) => Promise<unknown>} */
      wait: (delayMs, options) => promises.setTimeout(delayMs, undefined, options),
      yield: () => promises.setImmediate(),
    });
    replace(AbortSignal, { timeout: timeoutSignal });
  }
  replace(globalThis, callbacks);
  replace(builtin("timers"), callbacks);
}

function reset() {
  timeoutsById.clear();
  timeoutCount = 0;
}

module.exports = { install, reset };
