// The names of a figure's story.

import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";

import { castSize, nameReport, nameResult, retell, setNames, withNames } from "../../page/names.js";
import { moment, node } from "./moments.js";

beforeEach(() => setNames("c0:Ada,c2:Cleo,key0:TV,none:in stock,1:sold: to Ben,t1:photo"));

test("keys, their values and tasks get their names, and other numbers stay", () => {
  assert.equal(withNames("node 1 writes key0=1, key0=2 and t1"), "node 1 writes TV = sold: to Ben, TV=2 and photo");
  assert.equal(withNames("key01=3"), "key01=3");
  assert.equal(nameReport("Client 0 and client 1 read key0"), "Ada and client 1 read TV");
});

test("only the result of a read is a value, or the absence of one", () => {
  assert.equal(nameResult("1 and 2", ["1", "2"]), "sold: to Ben and 2");
  assert.equal(nameResult("no value", []), "in stock");
  assert.equal(nameResult("done", null), "done");
  assert.equal(nameResult("1 task", null), "1 task");
});

test("clients after the last one with a name are left out", () => {
  assert.equal(castSize(5), 3);
  setNames(undefined);
  assert.equal(castSize(5), 5);
});

test("a client that has deleted a key is not said to have found none", () => {
  const caption = { call: "deletes key0", result: "done", read: null };
  const [client] = retell(moment({ clients: [{ id: 0, caption }] }), new Set(), false).clients;
  assert.deepEqual(client, { id: 0, name: "Ada", caption: { call: "deletes TV", result: "done" } });
});

test("a figure without pre-votes and heartbeats shows neither their messages nor their states", () => {
  const flights = ["PreVote", "PreVoteReply", "Heartbeat", "Vote"].map((kind) => ({ kind }));
  const now = moment({ flights, nodes: [node(1, { role: "pre-candidate", stands: 7 })] });
  const shown = retell(now, new Set(["pre-vote", "heartbeats"]), false);
  assert.deepEqual(shown.flights, [{ kind: "Vote" }]);
  assert.deepEqual(shown.nodes, [node(1, { role: "timed-out", stands: null })]);
  assert.deepEqual(retell(now, new Set(), false).flights, flights);
});
