// The sentences about faults and lost writes.

import assert from "node:assert/strict";
import { test } from "node:test";

import "./browser.js";

const { describeEvent, describeLostWrite } = await import("../../page/notes.js");

const between = (side, others) => side.flatMap((one) => others.flatMap((other) => [[one, other], [other, one]]));
const cut = (links) => describeEvent({ kind: "cut", links });

test("a cut is told by its two sides only if it consists of exactly the links between them", () => {
  assert.equal(cut(between([1], [0, 2, 3])), "Network cut between n1 and the others.");
  assert.equal(cut(between([1], [0, 2])), "Network cut between n1 and {n0, n2}.");
  assert.equal(cut(between([3], [0, 1]).concat(between([2], [0]))), "Network cut n0 – n3, n1 – n3, n0 – n2.");
  assert.equal(cut([[2, 0]]), "Network cut n2 → n0.");
});

const write = { key: "x", value: "1", confirmedBy: 0, stoppedHolders: [], removal: null };
const removal = { kind: "replaced", process: 0, old: "1", new: "2", cause: null, suspects: [], mayBeTimer: false };

test("a write that a stopped node may still have is called missing, not lost", () => {
  assert.equal(describeLostWrite(write, false).headline, "A confirmed write is lost: x = 1");
  const missing = describeLostWrite({ ...write, stoppedHolders: [2] }, false);
  assert.equal(missing.headline, "A confirmed write is missing: x = 1");
  assert.match(missing.explanation, /last seen on n2/);
});

test("a message is blamed for a lost write only if it is the certain cause", () => {
  const explain = (fields) => describeLostWrite({ ...write, removal: { ...removal, ...fields } }, true).explanation;
  const cause = { kind: "append", from: 1, era: { name: "term", number: 3 }, isLate: false };
  assert.match(explain({ cause }), /while it was cut off\. An append from n1 \(term 3\) replaced 1 with 2 on n0\./);
  assert.match(explain({ suspects: [4, 5], mayBeTimer: true }), /came from one of 2 messages, or from a timer/);
  assert.match(explain({}), /No message is known to be the cause/);
});
