// Undo and redo.

import assert from "node:assert/strict";
import { test } from "node:test";

import { History } from "../../editor/history.js";

const state = (text) => ({ text, selection: [text.length, text.length] });

function type(history, start, letters) {
  let text = start;
  for (const letter of letters) {
    history.record(state(text), state(text + letter), "type");
    text += letter;
  }
}

test("a step is a word with the signs that follow it", () => {
  const history = new History();
  type(history, "", "if ready: go");
  const undone = [1, 2, 3, 4].map(() => history.move("undo")?.text);
  assert.deepEqual(undone, ["if ready: ", "if ", "", undefined]);
  assert.equal(history.move("redo").text, "if ");
});

test("a new change ends what could be redone, but one that changes nothing does not", () => {
  const history = new History();
  type(history, "", "one two");
  history.move("undo");
  history.record(state("one "), state("one "), "other");
  assert.ok(history.canRedo);
  type(history, "one ", "x");
  assert.ok(!history.canRedo);
  assert.equal(history.move("undo").text, "one ");
});

test("the oldest steps are dropped when the texts take too much memory", () => {
  const history = new History();
  const text = (number) => `${number}`.padEnd(1 << 20);
  for (let number = 0; number < 30; number += 1) history.record(state(text(number)), state(text(number + 1)), "other");
  let oldest;
  for (let step = history.move("undo"); step; step = history.move("undo")) oldest = Number(step.text);
  assert.equal(oldest, 13);
});
