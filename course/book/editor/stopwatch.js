// Measures how long a turn has computed. A browser reports no processor time, and real time also passes while a busy
// machine keeps the program waiting. So a second worker spins beside a long turn, and counts only the time in which it
// runs itself: both workers get about the same share of the processors.

const TICK_MS = 250;

/** The second worker. The text of the function is sent to it, so the function uses nothing outside itself. */
export function runStopwatch() {
  /** The smallest step of the clock, which browsers make coarse on purpose. */
  let resolutionMs = Infinity;

  /** @param {number} durationMs */
  function spin(durationMs) {
    let [usedMs, before] = [0, performance.now()];
    while (usedMs < durationMs) {
      const now = performance.now();
      if (now > before) resolutionMs = Math.min(resolutionMs, now - before);
      // A larger step means that the worker has waited for a processor.
      usedMs += Math.min(now - before, resolutionMs + 1);
      before = now;
    }
  }

  addEventListener("message", ({ ports: [port] }) => {
    port.onmessage = ({ data: durationMs, ports: [reply] }) => {
      spin(durationMs);
      reply.postMessage(null);
    };
  }, { once: true });
}

/** @param {MessagePort} stopwatch */
const spinOneTick = (stopwatch) => new Promise((resolve) => {
  const { port1, port2 } = new MessageChannel();
  port1.onmessage = () => resolve(port1.close());
  stopwatch.postMessage(TICK_MS, [port2]);
});

/**
 * Waits until one turn has computed for longer than the limit, and returns its number, or 0 after `signal`.
 * @param {MessagePort} stopwatch The port of `runStopwatch`.
 * @param {() => number} currentTurn Returns 0 while no turn is running.
 * @param {number} limitMs
 * @param {AbortSignal} signal
 */
export async function waitForHang(stopwatch, currentTurn, limitMs, signal) {
  let usedMs = 0;
  while (!signal.aborted) {
    const turn = currentTurn();
    // Nearly all turns are shorter than a tick, so the first tick costs no processor time.
    await (usedMs === 0 ? new Promise((resolve) => setTimeout(resolve, TICK_MS)) : spinOneTick(stopwatch));
    usedMs = turn > 0 && turn === currentTurn() ? usedMs + TICK_MS : 0;
    if (usedMs >= limitMs) return turn;
  }
  return 0;
}
