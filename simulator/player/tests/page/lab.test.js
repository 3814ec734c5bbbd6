// The sequence diagram of a lab's run.

import assert from "node:assert/strict";
import { test } from "node:test";

import { prepareDiagram } from "../../page/lab.js";

const request = { step: 1, lane: 0, text: 'c1: add {"n":1}', message: { kind: "add", text: 'add {"n":1}' } };
const note = (step) => ({ step, lane: null, text: 'n0 loses add {"n":1} in `handle`' });

test("a sentence names a message by its type only if the same step has its arrow", () => {
  const { rows } = prepareDiagram({ rows: [request, note(1), note(2)], arrows: [{ start: 0, end: 0 }] });
  assert.deepEqual(rows[1].text, ["n0 loses add in ", { text: "handle", kind: "code" }, ""]);
  assert.equal(rows[2].text[0], 'n0 loses add {"n":1} in ');
});

test("a change of state is drawn in the lane of its node", () => {
  const { rows } = prepareDiagram({ rows: [request, { step: 1, lane: 2, text: "", state: "count: 1" }], arrows: [] });
  assert.deepEqual(rows.map(({ changes }) => changes), [[], [{ lane: 2, lines: ["count: 1"] }]]);
});
