// Which rows of the history the diagram shows, and which it joins.

import assert from "node:assert/strict";
import { test } from "node:test";

import "./browser.js";

const { filterRows, findRowsOf, joinRows } = await import("../../page/rows.js");

const UNMARKED = new Set();

function sent(number, from, to, fields = {}) {
  const usual = { id: number, kind: "copy", label: "copy", body: "{}", fate: "sent", request: null, changes: [] };
  return { number, at: number, message: { ...usual, from, to, ...fields } };
}

const numbers = (rows) => rows.map(({ number }) => number);
const receivers = (rows, marked = UNMARKED) =>
  joinRows(rows, marked).map(({ messages = [] }) => messages.map(({ to }) => to));

test("a message to several nodes is one row, also with a reply in between", () => {
  assert.deepEqual(receivers([sent(1, 0, 1), sent(2, 1, 0, { label: "ok" }), sent(3, 0, 2)]), [[1, 2], [0]]);
});

test("a message does not join a broadcast if it repeats one, is late, or is marked", () => {
  for (const second of [sent(2, 0, 1), sent(2, 0, 2, { fate: "late" }), { ...sent(2, 0, 2), at: 200_000 }]) {
    assert.equal(receivers([sent(1, 0, 1), second]).length, 2);
  }
  assert.deepEqual(receivers([sent(1, 0, 1), sent(2, 0, 2)], new Set([2])), [[1], [2]]);
});

test("a message never moves above a change of its receiver", () => {
  const change = { number: 2, at: 2, state: { process: 2, changes: [{ name: "x" }] } };
  assert.deepEqual(receivers([sent(1, 0, 1), change, sent(3, 0, 2)]), [[1], [], [2]]);
});

test("a filter for a key keeps the rest of its requests, the changes of roles, and the faults", () => {
  const rows = [sent(1, null, 0, { subject: "x", request: 1 }), sent(2, null, 0, { subject: "y", request: 2 }),
    sent(3, 0, 1, { request: 1 }), sent(4, 0, 1), { number: 5, note: { kind: "killed", process: 0 } },
    sent(6, 2, 1, { changes: [{ name: "role" }] })];
  assert.deepEqual(numbers(filterRows(rows, { by: "subject", name: "x" }, UNMARKED)), [1, 3, 5, 6]);
  assert.deepEqual(numbers(filterRows(rows, { by: "process", name: "n2" }, UNMARKED)), [5, 6]);
});

test("a removal is marked where its message arrives, not where it was held back", () => {
  const rows = [sent(1, 0, 1, { fate: "held" }), sent(2, 0, 2), sent(3, 0, 1, { id: 1, fate: "late" })];
  assert.deepEqual(findRowsOf(rows, { cause: { id: 1 }, suspects: [], process: 1, key: "x" }), [3]);
});
