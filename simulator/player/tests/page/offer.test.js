// The actions and views that a figure offers.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Offer } from "../../page/offer.js";
import { findView } from "../../page/views.js";

const offered = (offer, ...actions) => actions.filter((action) => offer.has(action));

test("an action without a target is offered for each node, but not for single links", () => {
  const offer = new Offer("heal,cut:1-3,read:1", []);
  assert.deepEqual(offered(offer, "heal:2", "heal:1-2", "heal:1to2", "cut:1-3", "cut:1", "read:1@2", "read:0@2"),
    ["heal:2", "cut:1-3", "read:1@2"]);
});

test("the names in the links of earlier versions still work", () => {
  const offer = new Offer("kill,start:2,crash-leader", []);
  assert.deepEqual(offered(offer, "power-cut:1", "restart:1", "restart:2"), ["power-cut:1", "restart:2"]);
  assert.ok(offer.hasButton("crashLeader") && !offer.hasButton("partition"));
});

test("a client reaches only the nodes of its own place", () => {
  const offer = new Offer(undefined, [{ nodes: [1, 2], clients: [0] }]);
  assert.deepEqual(offered(offer, "write:0@2", "write:0@3", "write:1@3"), ["write:0@2", "write:1@3"]);
});

test("only a target with an action opens a dialog", () => {
  const offer = new Offer("power-cut:1,write:0,cut:1-2", []);
  const targets = [["node", 1], ["client", 0], ["link", 1, 2], ["node", 2], ["client", 1], ["link", 1, 3], ["message"]];
  assert.deepEqual(targets.filter((target) => offer.opens(target)), targets.slice(0, 3));
});

test("a view that does not fit the system is refused with those that do", () => {
  assert.ok(findView("queue", "queue").drawBoard);
  assert.throws(() => findView("values", "queue"), /Its views are: messages, votes, logs, disk, queue$/);
  assert.throws(() => findView("logs", "dht"), /Its views are: –$/);
});
