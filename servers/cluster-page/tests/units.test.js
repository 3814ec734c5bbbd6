// The values and axes of the charts.

import assert from "node:assert/strict";
import { test } from "node:test";

import { BYTES, COUNT, MICROSECONDS, PERMILLE, PER_SECOND, ticksUpTo } from "../page/units.js";

test("a value is written in the largest unit that fits", () => {
  assert.deepEqual([0, 999, 1234, 5e6].map(COUNT.format), ["0", "999", "1.23k", "5M"]);
  assert.deepEqual([1023, 1024, 1.5 * 2 ** 30].map(BYTES.format), ["1023 B", "1 KiB", "1.5 GiB"]);
  assert.deepEqual([MICROSECONDS.format(2500), PER_SECOND.format(0.25), PERMILLE.format(125)],
    ["2.5 ms", "0.25/s", "12.5%"]);
});

test("an axis reaches the highest value in at most four steps", () => {
  for (const unit of [COUNT, BYTES, PERMILLE]) {
    for (let highest = 0; highest < 1e12; highest = Math.ceil(highest * 1.07) + 1) {
      const ticks = ticksUpTo(highest, unit);
      assert.ok(ticks[0] === 0 && ticks.at(-1) >= highest && ticks.length >= 2 && ticks.length <= 5, `${highest}`);
    }
  }
});

test("the ticks of bytes are round in binary units", () => {
  assert.deepEqual(ticksUpTo(3_000_000, BYTES).map(BYTES.format), ["0 B", "1 MiB", "2 MiB", "3 MiB"]);
});
