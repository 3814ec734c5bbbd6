// Invisible characters in stored texts.

import assert from "node:assert/strict";
import { test } from "node:test";

import { visible } from "../page/marks.js";

test("a character that would reverse or hide text is shown as its code", () => {
  assert.equal(visible("a\u202eb\u0000c\u200b"), "a⟨U+202E⟩b⟨U+0000⟩c⟨U+200B⟩");
});

test("line breaks, tabs and the joiners of emoji stay", () => {
  const text = "one\ttwo\r\n👩\u200d💻";
  assert.equal(visible(text), text);
});
