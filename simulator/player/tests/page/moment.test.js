// What the views of a figure compute from a moment.

import assert from "node:assert/strict";
import { test } from "node:test";

import { describeCopy } from "../../page/board-values.js";
import { commands, findRetry, freshestNode, majority, storedRows } from "../../page/moment.js";
import { moment, node } from "./moments.js";

test("spare nodes do not count towards a majority, but nodes that are down do", () => {
  const nodes = [node(1), node(2, { state: "down" }), node(3, { state: "down" }), node(4, { state: "unused" })];
  assert.equal(majority(moment({ nodes })), 2);
  assert.equal(majority(moment({ nodes: [...nodes, node(5)] })), 3);
});

test("the kind of an entry decides whether it is a command, and not its text", () => {
  const log = [{ kind: "no-op", text: "empty" }, { kind: "command", text: "tick" }, { kind: "internal", text: "x=1" }];
  assert.deepEqual(commands(node(1, { log })), [log[1]]);
});

test("a table is found by its name, and a missing one has no rows", () => {
  const tables = [{ name: "orders", rows: [{ order: "1" }] }, { name: "outbox", rows: [{ order: "2" }] }];
  const shop = moment({ history: { stored: [{ tables: [] }, { tables }] } });
  assert.deepEqual(storedRows(shop, node(2), "outbox"), [{ order: "2" }]);
  assert.deepEqual(storedRows(shop, node(1), "outbox"), []);
});

test("a copy is stale if the freshest node has a later revision of the key that was written last", () => {
  const stored = (...rows) => ({ tables: [{ name: "keys", rows }] });
  const other = { key: "key0", value: "7", revision: "9" };
  const nodes = [node(1, { applied: 9 }), node(2, { applied: 10 }), node(3)];
  const history = { stored: [stored(other, { key: "key1", value: "1", revision: "2" }),
    stored(other, { key: "key1", value: "2", revision: "10" }), stored()] };
  const now = moment({ nodes, history });
  assert.equal(freshestNode(now).id, 2);
  assert.deepEqual(nodes.map((one) => describeCopy(now, one)), [
    { text: "key1 = 1", isStale: true }, { text: "key1 = 2", isStale: false }, { text: "no value", isStale: true }]);
});

test("a retry is a later request of the same client with the same call, after one without a response", () => {
  const first = { client: 0, at: 10, call: "writes x", end: null };
  const retry = { ...first, at: 50 };
  const others = [{ ...first, at: 20, client: 1 }, { ...first, at: 30, call: "reads x" }];
  assert.equal(findRetry(first, [first, ...others, retry]), retry);
  assert.equal(findRetry({ ...first, end: { at: 15 } }, [retry]), undefined);
  // A stale read ends at the moment at which it begins, and repeats nothing.
  assert.equal(findRetry(first, [{ ...retry, end: { at: 50 } }]), undefined);
});
