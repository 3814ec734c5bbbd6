// Completion. In the programs, `|` is the cursor.

import assert from "node:assert/strict";
import { test } from "node:test";

import { readClasses } from "../../editor/members.js";
import { suggest } from "../../editor/suggestions.js";

const LIBRARY = `class Node:
    def __init__(self):
        self.id = ""  # The name of this node. It is set later.

    def send(self, dest: str, body: dict[str, int], retry: bool = False) -> None:
        """Sends a message. It may be lost."""
`;

function suggested(text, isAsked = false) {
  const library = { classes: new Map(readClasses(LIBRARY, "Python").map(({ name, members }) => [name, members])) };
  const context = { program: text.replace("|", ""), cursor: text.indexOf("|"), language: "Python", library };
  return suggest(context, isAsked)?.suggestions.map(({ name }) => name) ?? [];
}

const summarize = ({ name, parameters, summary }) => `${name}${parameters}: ${summary}`;

test("a member has its parameters without their types, and the first sentence of its documentation", () => {
  assert.deepEqual(readClasses(LIBRARY, "Python")[0].members.map(summarize),
    ["id: The name of this node.", "send(dest, body, retry?): Sends a message."]);
  const typescript =
    "class Disk {\n  /** Writes. Later. */\n  write(all: Map<string, number>, done: () => void) {\n  }\n}";
  assert.deepEqual(readClasses(typescript, "TypeScript")[0].members.map(summarize), ["write(all, done): Writes."]);
});

test("after a dot come the members of the class that was assigned, or of the class around `self`", () => {
  assert.deepEqual(suggested("peer = Node()\npeer.|"), ["id", "send"]);
  assert.deepEqual(suggested("node.se|"), ["send"]);
  assert.deepEqual(suggested("class Log:\n    def add(self):\n        self.size = 1\n        self.|"), ["add", "size"]);
});

test("other names are offered after two letters or on request, and never in a comment or a string", () => {
  assert.deepEqual(suggested("balance = 1\nba|"), ["balance"]);
  assert.deepEqual(suggested("balance = 1\nb|"), []);
  assert.deepEqual(suggested("balance = 1\nb|", true), ["balance"]);
  assert.deepEqual(suggested("balance = 1\n# ba|", true), []);
  assert.deepEqual(suggested('balance = 1\n"ba|"', true), []);
});
