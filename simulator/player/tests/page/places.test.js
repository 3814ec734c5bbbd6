// Places, and the sides of a partition.

import assert from "node:assert/strict";
import { test } from "node:test";

import { arrangePlaces, bordersOfRing, findSides, parsePlaces } from "../../page/places.js";
import { cut } from "./moments.js";

test("a place has a title, which may contain a colon, nodes and clients", () => {
  assert.deepEqual(parsePlaces("Paris: east:1 2 c0,:3"),
    [{ title: "Paris: east", nodes: [1, 2], clients: [0] }, { title: "", nodes: [3], clients: [] }]);
});

test("nodes are on one side if a message can pass between them in any direction, also through others", () => {
  const isolated = [...cut(1, 2), ...cut(1, 3)];
  assert.deepEqual(findSides([1, 2, 3], isolated), [[2, 3], [1]]);
  assert.deepEqual(findSides([1, 2, 3], cut(1, 2)), [[1, 2, 3]]);
  assert.deepEqual(findSides([1, 2, 3], isolated.slice(1)), [[1, 2, 3]]);
  assert.deepEqual(findSides([1, 2, 3], isolated.map((link) => ({ ...link, fault: "slow" }))), [[1, 2, 3]]);
});

test("the border around an isolated node stands for exactly its links", () => {
  const ring = new Map([[1, [50, 0]], [2, [100, 100]], [3, [0, 100]]]);
  assert.deepEqual(bordersOfRing(ring, [...cut(2, 1), ...cut(2, 3)]).map(({ pairs }) => pairs), [[[1, 2], [2, 3]]]);
  assert.deepEqual(bordersOfRing(ring, []), []);
});

test("places stand side by side if there is room, and each contains its nodes", () => {
  const places = parsePlaces("Paris:1 2 3 c0,Lyon:4 5 c1");
  for (const [width, isRow] of [[900, true], [340, false]]) {
    const { boxes, nodePoints } = arrangePlaces(places, width, { nodeWidth: 64, nodeHeight: 50, clientHeight: 69 });
    assert.equal(boxes[0].y === boxes[1].y, isRow);
    for (const [index, box] of boxes.entries()) {
      for (const [x, y] of places[index].nodes.map((id) => nodePoints.get(id))) {
        assert.ok(box.x < x && x < box.x + box.width && box.y < y && y < box.y + box.height, `${x} ${y} in ${width}`);
      }
    }
  }
});

test("two towns with wide nodes stand side by side in a challenge of the book, but not on a phone", () => {
  const places = parsePlaces("Small town:1 2 c0,Large town:3 4 5 c1");
  const sizes = { nodeWidth: 116, nodeHeight: 44, clientHeight: 64 };
  const isRow = (width) => arrangePlaces(places, width, sizes).boxes.every(({ y }) => y === 1);
  assert.deepEqual([680, 350].map(isRow), [true, false]);
});
