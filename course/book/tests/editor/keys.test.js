// What the keys do in the editor. In the texts, `|` is the cursor, and two of them are a selection.

import assert from "node:assert/strict";
import { test } from "node:test";

import { directionOf, editFor } from "../../editor/keys.js";

/** The text after some keys. A key for which the editor has no edit types its letter. */
function press(text, keys, language = "Python") {
  let value = text.replaceAll("|", "");
  let selection = [text.indexOf("|"), Math.max(text.indexOf("|"), text.lastIndexOf("|") - 1)];
  let pairs = [];
  for (const key of keys) {
    const event = typeof key === "string" ? { key } : key;
    const [from, to] = selection;
    const edit = editFor(event, { value, selectionStart: from, selectionEnd: to }, language, pairs)
      ?? { from, to, text: event.key };
    value = value.slice(0, edit.from) + edit.text + value.slice(edit.to);
    selection = edit.selection ?? [edit.from + edit.text.length, edit.from + edit.text.length];
    pairs = edit.pairs ?? pairs;
  }
  const [from, to] = selection;
  return `${value.slice(0, from)}|${from < to ? `${value.slice(from, to)}|` : ""}${value.slice(to)}`;
}

test("Enter indents after a colon, but not after one in a comment, and ends a block after `return`", () => {
  assert.equal(press("if a:|", ["Enter"]), "if a:\n    |");
  assert.equal(press("a  # note:|", ["Enter"]), "a  # note:\n|");
  assert.equal(press("    return a|", ["Enter"]), "    return a\n|");
  assert.equal(press("f({|})", ["Enter"], "TypeScript"), "f({\n  |\n})");
});

test("typing a line with brackets and quotes gives exactly that line", () => {
  const line = 'node.send(peers[0], {"type": "ping"})';
  assert.equal(press("|", line), `${line}|`);
});

test("a closing bracket is passed over only if the editor has added it", () => {
  assert.equal(press("f|", "(a"), "f(a|)");
  assert.equal(press("f(g(a|)", ")"), "f(g(a)|)");
  assert.equal(press("f(|)", ["Backspace"]), "f|");
});

test("`else:` moves to the depth of its statement", () => {
  assert.equal(press("if a:\n    if b:\n        c\n        else|", ":"), "if a:\n    if b:\n        c\n    else:|");
});

test("selected lines are indented, dedented and commented together", () => {
  assert.equal(press("|a\n\nb|", ["Tab"]), "|    a\n\n    b|");
  assert.equal(press("|    a\n  b|", [{ key: "Tab", shiftKey: true }]), "|a\nb|");
  const comment = { key: "/", ctrlKey: true };
  assert.equal(press("|  a\n    b|", [comment]), "|  # a\n  #   b|");
  assert.equal(press("|  a\n    b|", [comment, comment]), "|  a\n    b|");
});

test("AltGr types a bracket, and undo works on a keyboard without Latin letters", () => {
  assert.equal(press("|", [{ key: "[", ctrlKey: true, altKey: true }]), "[|]");
  assert.equal(directionOf({ key: "я", code: "KeyZ", ctrlKey: true }), "undo");
  assert.equal(directionOf({ key: "Z", code: "KeyW", metaKey: true, shiftKey: true }), "redo");
  assert.equal(directionOf({ key: "z", code: "KeyZ" }), null);
});
