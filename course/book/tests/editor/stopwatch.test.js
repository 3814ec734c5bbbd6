// The stopwatch counts only the time in which it runs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";

import { runStopwatch } from "../../editor/stopwatch.js";

/** The real time that a tick of 250 ms lasts, if the clock advances by these steps, again and again. */
function lengthOfTick(stepsMs) {
  let [nowMs, readings] = [0, 0];
  const port = {};
  const now = () => {
    nowMs += stepsMs[readings++ % stepsMs.length];
    return nowMs;
  };
  const addEventListener = (_, listener) => listener({ ports: [port] });
  runInNewContext(`(${runStopwatch})()`, { addEventListener, performance: { now } });
  let endMs = NaN;
  port.onmessage({ data: 250, ports: [{ postMessage: () => { endMs = nowMs; } }] });
  return endMs;
}

test("on an idle machine, a tick lasts its real time, however coarse the clock is", () => {
  for (const resolutionMs of [0.1, 1, 16.7, 100]) {
    const lengthMs = lengthOfTick([0, 0, resolutionMs]);
    assert.ok(lengthMs >= 250 && lengthMs <= 250 + resolutionMs, `${resolutionMs}: ${lengthMs}`);
  }
});

test("with a tenth of a processor, a tick lasts nearly ten times as long", () => {
  const lengthMs = lengthOfTick([...Array(40).fill(0.1), 36]);
  assert.ok(lengthMs > 7 * 250 && lengthMs <= 10 * 250, `${lengthMs}`);
});
