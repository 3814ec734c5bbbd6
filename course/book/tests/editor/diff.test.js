// The difference between two programs.

import assert from "node:assert/strict";
import { test } from "node:test";

import { diffLines, followLine } from "../../editor/diff.js";

/** Each letter is a line. */
const diff = (before, after) => diffLines([...before].join("\n"), [...after].join("\n"));

/** All texts of one to four lines from three letters. */
const TEXTS = [1, 2, 3, 4].flatMap((length) =>
  Array.from({ length: 3 ** length }, (_, number) => number.toString(3).padStart(length, "0")));

function longestCommon(one, other) {
  if (one === "" || other === "") return 0;
  if (one[0] === other[0]) return 1 + longestCommon(one.slice(1), other.slice(1));
  return Math.max(longestCommon(one.slice(1), other), longestCommon(one, other.slice(1)));
}

test("a difference contains both texts in order, and keeps as many lines as brute force does", () => {
  for (const [before, after] of TEXTS.flatMap((one) => TEXTS.map((other) => [one, other]))) {
    const lines = diff(before, after);
    for (const [side, text] of Object.entries({ before, after })) {
      const numbered = lines.filter((line) => line[side]).map((line) => `${line[side]}:${line.text}`);
      assert.deepEqual(numbered, [...text].map((letter, index) => `${index + 1}:${letter}`));
    }
    assert.equal(lines.filter((line) => line.before && line.after).length, longestCommon(before, after));
  }
});

test("a line is followed to its new number, or to the line in its place", () => {
  assert.deepEqual(followLine(diff("abc", "xyabc"), 2), { line: 4, isUnchanged: true });
  assert.deepEqual(followLine(diff("abc", "axc"), 2), { line: 2, isUnchanged: false });
  assert.deepEqual(followLine(diff("abc", "ab"), 3), { line: 2, isUnchanged: false });
});
