// The grading of short answers.

import assert from "node:assert/strict";
import { test } from "node:test";

// The script is no module, and adds its function to the window.
globalThis.window = {};
await import("../../page/answers.js");
const { archipelAccepts } = window;

function assertGrades({ question, accepted, rivals }, right, wrong) {
  const isAccepted = (answer) => archipelAccepts(answer, accepted, question, rivals);
  assert.deepEqual([...right, ...wrong].filter(isAccepted), right);
}

test("a number is accepted in digits or words, with reasons and denials, but not among alternatives", () => {
  assertGrades({ question: "How many of 5 nodes are a majority?", accepted: ["3"] },
    ["3", "Three", "trois", "It needs 3 nodes", "3 of the 5", "Three, not four, because five remain"],
    ["", "4", "13", "3 or 4", "not 3", "more than 3", "4, because 3 are too few"]);
});

test("a duration needs its unit", () => {
  assertGrades({ question: "When does the lease end?", accepted: ["30 seconds"] },
    ["30 s", "after 30 seconds"], ["30 ms", "30 minutes", "3 seconds"]);
});

test("a term is accepted within a sentence, unless the sentence denies it or also asserts a rival", () => {
  assertGrades({ question: "What is this called?", accepted: ["partial failure"], rivals: ["partition"] },
    ["Partial failures", "This is called a partial failure.", "A partial failure, not a partition"],
    ["failure", "It is not a partial failure", "a partition and a partial failure"]);
});
