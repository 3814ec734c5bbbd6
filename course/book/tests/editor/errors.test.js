// The errors of other engines in Node's words.

import assert from "node:assert/strict";
import { test } from "node:test";

import { wordLikeNode } from "../../editor/errors.js";

/** What Node itself says when it runs a function. */
function errorOf(action) {
  try {
    action();
  } catch (error) {
    return `${error}`;
  }
  assert.fail("it did not throw");
}

test("reading a field of undefined is worded as Node words it", () => {
  const body = {};
  const expected = errorOf(() => body.task.id);
  const others = ['can\'t access property "id", body.task is undefined',
    "undefined is not an object (evaluating 'body.task.id')"];
  for (const error of others) assert.equal(wordLikeNode(`TypeError: ${error}`, ""), expected);
  assert.equal(wordLikeNode(expected, ""), expected);
});

test("WebKit's error for a loop over undefined is told from a missing field by the line", () => {
  const error = "TypeError: undefined is not an object (evaluating 'body.items')";
  assert.equal(wordLikeNode(error, "for (const item of body.items) {"), "TypeError: body.items is not iterable");
  assert.match(wordLikeNode(error, "const all = body.items;"), /\(reading 'items'\)$/);
});
