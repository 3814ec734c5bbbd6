// The tokens of a program, and its TODOs.

import assert from "node:assert/strict";
import { test } from "node:test";

import { maskText, matchBrackets, tokenize } from "../../editor/syntax.js";
import { listTodos } from "../../editor/todos.js";

const PROGRAMS = {
  Python: 'def f(a):\n    """It is (not code."""\n    return f"{a} # no" + \'\\\'\'  # if (\n',
  TypeScript: 'const a = `(\n`; /* if\n( */ f("//", 1.5); // TODO: b\n',
};

test("the tokens of a program, also of a half-typed one, are its whole text", () => {
  for (const [language, program] of Object.entries(PROGRAMS)) {
    for (let length = 0; length <= program.length; length += 1) {
      const typed = program.slice(0, length);
      const tokens = tokenize(typed, language);
      assert.equal(tokens.map(({ text }) => text).join(""), typed);
      assert.ok(tokens.every(({ text, start }) => typed.startsWith(text, start)));
    }
  }
});

test("a keyword is not one after a dot, in a string or in a comment", () => {
  const keywords = tokenize('if (a.default) f("for"); // while', "TypeScript").filter(({ kind }) => kind === "keyword");
  assert.deepEqual(keywords.map(({ text }) => text), ["if"]);
});

test("a mask hides comments and strings, and moves nothing", () => {
  assert.equal(maskText("f('(')  # )\ng()", "Python"), 'f(""")     \ng()');
});

test("a bracket is matched with its partner, and not with one of another kind or in a string", () => {
  const starts = (text, cursor) => matchBrackets(tokenize(text, "Python"), cursor).map(({ start }) => start);
  assert.deepEqual(starts('f(")", [a])', 2), [1, 10]);
  assert.deepEqual(starts("f(a]", 2), []);
});

test("TODOs are listed by their steps, without those of later sessions, and leftovers come last", () => {
  const starter = ["(Session 9, step 2) b", "(Session 10, step 1) later", "(Session 9, step 1) a"]
    .map((title) => `# TODO: ${title}\npass\n`).join("");
  const titles = listTodos(`# TODO: (1) old\npass\n${starter}`, starter, "Python").map(({ title }) => title);
  assert.deepEqual(titles, ["# TODO: (Session 9, step 1) a", "# TODO: (Session 9, step 2) b", "# TODO: (1) old"]);
});
