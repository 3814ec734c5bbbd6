// Clocks: `Date`, `performance`, `process.hrtime` and `process.uptime`; and sleeping with `Atomics.wait`.

const { clock, sleep } = require("./channel.cjs");
const { MILLISECOND_NS, look } = require("./loop.cjs");
const { beforeUse } = require("./patching.cjs");
const { builtin, process, replace } = require("./runtime.cjs");

const SECOND_NS = 1e9;
// A real monotonic clock does not begin at 0, and programs use 0 for "long ago".
const UPTIME_NS = 1000 * SECOND_NS;

let lastReadingNs = -1000;
let startNs = 0;
let startWallMs = 0;

/** The time of the turn, but a microsecond after the last reading at least: programs make ids from readings. */
function distinctNs() {
  look();
  lastReadingNs = Math.max(clock.nowNs, lastReadingNs + 1000);
  return lastReadingNs;
}

function wallMs() {
  look();
  return clock.wallMs;
}

/** @param {[number, number]} since */
function hrtime([seconds, nanoseconds] = [0, 0]) {
  const elapsedNs = UPTIME_NS + distinctNs() - seconds * SECOND_NS - nanoseconds;
  return [Math.floor(elapsedNs / SECOND_NS), elapsedNs % SECOND_NS];
}
hrtime.bigint = () => BigInt(UPTIME_NS + distinctNs());

function installDate() {
  const RealDate = Date;
  const VirtualDate = new Proxy(RealDate, {
    apply: () => new RealDate(wallMs()).toString(),
    construct: (real, values, target) => Reflect.construct(real, values.length > 0 ? values : [wallMs()], target),
  });
  replace(RealDate, { now: wallMs });
  replace(RealDate.prototype, { constructor: VirtualDate });
  replace(globalThis, { Date: VirtualDate });
}

function installAtomicsWait() {
  const realWait = Atomics.wait;
  /** @type {(array: any, index: number, value: any, timeoutMs?: number) => string} */
  const wait = (array, index, value, timeoutMs = Infinity) => {
    const result = realWait(array, index, value, 0);
    if (result === "timed-out") sleep(timeoutMs * MILLISECOND_NS);
    return result;
  };
  replace(Atomics, { wait });
}

function patchPerformance() {
  const { performance } = builtin("perf_hooks");
  replace(performance, { now: () => (distinctNs() - startNs) / MILLISECOND_NS });
  Reflect.defineProperty(performance, "timeOrigin", { get: () => startWallMs, configurable: true });
}

function reset() {
  lastReadingNs = -1000;
  startNs = clock.nowNs;
  startWallMs = clock.wallMs;
}

function install() {
  installDate();
  installAtomicsWait();
  beforeUse(patchPerformance);
  replace(process, { hrtime, uptime: () => (distinctNs() - startNs) / SECOND_NS });
}

module.exports = { install, reset };
