// The sentence below a figure.

import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";

import { describeStep } from "../../page/captions.js";
import { setNames } from "../../page/names.js";
import { cut, moment, node } from "./moments.js";

const NOTHING = new Set();

/** A sentence whose words say nothing, so that only its fields can decide. */
const told = (name, values, fields = {}) => ({ name, values, says: "As the cluster says.", weight: 1, ...fields });
const step = (sentence, fields = {}) => moment({ told: [sentence], weight: 1, ...fields });

beforeEach(() => setNames("c1:Ben,key0:TV,1:sold,2:lent"));

test("the most important sentence of a step is reworded for readers who do not know Raft", () => {
  const sentences = [told("APPLIES", { node: "1" }, { weight: 0 }), told("GRANTS_VOTE", { node: "1", candidate: "3" })];
  const vote = moment({ told: sentences, weight: 1 });
  assert.equal(describeStep(vote, NOTHING, true), "Node 1 votes for node 3.");
  assert.equal(describeStep(vote, NOTHING, false), "As the cluster says.");
});

test("a stale read names its client, its node and the value", () => {
  const values = { node: "3", client: "1", call: "reads key0", result: "1" };
  assert.equal(describeStep(step(told("ACTION_READ_STALE_VALUE", values, { read: ["1"] })), NOTHING, true),
    "Ben reads TV and accepts a stale value, so node 3 responds at once: sold.");
});

test("the commit of a new leader's no-op entry is not told as a change", () => {
  const commit = (kind) => step(told("COMMITS", { node: "1" }),
    { lane: { kind: "node", id: 1 }, nodes: [node(1, { log: [{ kind }] }), node(2)] });
  assert.equal(describeStep(commit("no-op"), NOTHING, true), "Node 1 is the leader, and is ready for requests.");
  assert.match(describeStep(commit("command"), NOTHING, true), /^A majority has the change on disk/);
});

test("a cut is told as a partition only if it leaves several sides", () => {
  const cutting = (links) => describeStep(step(told("ACTION_CUT_LINKS", {}), { links }), NOTHING, true);
  assert.match(cutting([...cut(1, 2), ...cut(1, 3)]), /cannot reach each other: 1 \| 2, 3\.$/);
  assert.equal(cutting(cut(1, 2)), "As the cluster says.");
});

test("a lost message is called by the plain name of its kind", () => {
  const values = { message: "Append 1 → 2", kind: "Append", route: "1 → 2" };
  const drop = step(told("ACTION_DROP_MESSAGE", values, { template: "{message} is lost." }));
  assert.equal(describeStep(drop, NOTHING, true), "The message 1 → 2 (copy) is lost.");
});

test("siblings get the names of their values, but the node keeps its number", () => {
  const values = { node: "1", key: "key0", siblings: "1 and 2" };
  const siblings = step(told("HAS_SIBLINGS", values, { template: "Node {node} has for {key}: {siblings}." }));
  assert.equal(describeStep(siblings, NOTHING, false), "Node 1 has for TV: sold and lent.");
});
