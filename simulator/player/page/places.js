// Places and partitions. `places=Paris:1 2 c0,Lyon:3 c1` draws two boxes with their nodes and clients, and one cable
// between them. A partition is one gap, whether it divides places or a ring of nodes.

import { svgElement } from "./elements.js";

/** @typedef {[x: number, y: number]} Point */
/** @typedef {import("./moment.js").FaultyLink[]} FaultyLinks */
/** @typedef {{ title: string, nodes: number[], clients: number[] }} Place */
/** @typedef {{ x: number, y: number, width: number, height: number }} Box */
/** @typedef {{ pairs: number[][], line: [Point, Point], cable?: [Point, Point] }} Border */

/** The room between places that stand side by side, and between those that stand one below the other. */
const GAP_WIDTH = 64, GAP_HEIGHT = 40;
const PADDING = 10, TITLE_HEIGHT = 24, NODE_DISTANCE = 44;
/** How close two nodes may stand if that keeps the places side by side, so that the picture fits a laptop's window. */
const NODE_DISTANCE_MIN = 30;

/**
 * @param {string | undefined} list
 * @returns {Place[]}
 */
export const parsePlaces = (list) => (list ? list.split(",") : []).map((place) => {
  const parts = place.split(":");
  const members = (parts.pop() ?? "").split(" ").filter(Boolean);
  return { title: parts.join(":"), nodes: members.filter((one) => !one.startsWith("c")).map(Number),
    clients: members.filter((one) => one.startsWith("c")).map((one) => Number(one.slice(1))) };
});

/** @type {(links: FaultyLinks, one: number, other: number) => boolean} */
export const isSevered = (links, one, other) => [[one, other], [other, one]].every(([start, end]) =>
  links.some(({ from, to, fault }) => from === start && to === end && fault === "cut"));

/**
 * The groups of nodes between which no message passes in either direction, the largest first.
 * @param {number[]} ids
 * @param {FaultyLinks} links
 */
export function findSides(ids, links) {
  /** @type {number[][]} */
  let sides = [];
  for (const id of ids) {
    const reached = sides.filter((side) => side.some((other) => !isSevered(links, id, other)));
    sides = [...sides.filter((side) => !reached.includes(side)), [...reached.flat(), id].sort((a, b) => a - b)];
  }
  return sides.sort((one, other) => other.length - one.length);
}

/** @type {(one: number[], other: number[]) => number[][]} */
const pairsBetween = (one, other) => one.flatMap((a) => other.map((b) => [Math.min(a, b), Math.max(a, b)]));

/** @type {(one: Point, other: Point, share: number) => Point} */
const between = ([x1, y1], [x2, y2], share) => [x1 + (x2 - x1) * share, y1 + (y2 - y1) * share];

/**
 * A line across the ring between the largest side and all other nodes, or one for each other side if they are not all
 * neighbours.
 * @param {Map<number, Point>} points The nodes, in the order of the ring.
 * @param {FaultyLinks} links
 * @returns {Border[]}
 */
export function bordersOfRing(points, links) {
  const [ids, ring] = [[...points.keys()], [...points.values()]];
  /** @type {(side: number[]) => Border[]} */
  const borderOf = (side) => {
    // On a ring of many nodes, a line halfway to its neighbours would touch a single node.
    const share = side.length === 1 && ids.length > 3 ? 0.7 : 0.5;
    const crossings = ids.flatMap((id, index) => {
      const next = (index + 1) % ids.length;
      return side.includes(id) === side.includes(ids[next]) ? []
        : [between(ring[index], ring[next], side.includes(id) ? share : 1 - share)];
    });
    if (crossings.length !== 2) return [];
    const [one, other] = crossings;
    const pairs = pairsBetween(side, ids.filter((id) => !side.includes(id)));
    if (ids.length === 2) return [{ pairs, line: [[one[0], one[1] - 36], [one[0], one[1] + 36]] }];
    const beyond = 26 / Math.hypot(one[0] - other[0], one[1] - other[1]);
    return [{ pairs, line: [between(one, other, -beyond), between(one, other, 1 + beyond)] }];
  };
  const sides = findSides(ids, links).slice(1);
  const common = borderOf(sides.flat());
  return common.length > 0 ? common : sides.flatMap(borderOf);
}

/**
 * Puts places side by side, or one below the other if the picture is too narrow. In each, the nodes stand in one or two
 * rows, and the clients below them.
 * @param {Place[]} places
 * @param {number} width
 * @param {{ nodeWidth: number, nodeHeight: number, clientHeight: number }} sizes
 */
export function arrangePlaces(places, width, { nodeWidth, nodeHeight, clientHeight }) {
  /** @param {Place} place */
  const rowsOf = ({ nodes }) =>
    (nodes.length <= 2 ? [nodes] : [nodes.slice(0, nodes.length >> 1), nodes.slice(nodes.length >> 1)]);
  const rowHeight = nodeHeight + NODE_DISTANCE - 8;
  const top = PADDING + (places.some(({ title }) => title) ? TITLE_HEIGHT : 4);
  /** @param {number[]} row */
  const widthOf = ({ length }) => (length < 2 ? nodeWidth + NODE_DISTANCE + PADDING
    : length * nodeWidth + (length - 1) * NODE_DISTANCE_MIN + 4 * PADDING);
  const needs = places.map((place) => ({
    width: Math.max(...rowsOf(place).map(widthOf)),
    height: top + rowsOf(place).length * rowHeight + (place.clients.length > 0 ? clientHeight : 0),
  }));
  const shared = width - 2 - (places.length - 1) * GAP_WIDTH;
  const isRow = needs.every((need) => need.width <= shared / places.length);
  const [nodePoints, clientPoints] = /** @type {Map<number, Point>[]} */ ([new Map(), new Map()]);
  let y = 1;
  const boxes = places.map((place, index) => {
    const box = isRow ? { x: 1 + index * (shared / places.length + GAP_WIDTH), y, width: shared / places.length,
      height: Math.max(...needs.map(({ height }) => height)) }
      : { x: 1, y, width: width - 2, height: needs[index].height };
    if (!isRow) y += box.height + GAP_HEIGHT;
    /** @type {(points: Map<number, Point>, ids: number[], distance: number, rowY: number) => void} */
    const spread = (points, ids, distance, rowY) => {
      for (const [rank, id] of ids.entries()) {
        points.set(id, [box.x + box.width / 2 + (rank - (ids.length - 1) / 2) * distance, rowY]);
      }
    };
    const firstY = box.y + top + (box.height - needs[index].height) / 2 + nodeHeight / 2;
    for (const [row, ids] of rowsOf(place).entries()) {
      const distance = Math.min(190, (box.width - 4 * PADDING - nodeWidth) / Math.max(1, ids.length - 1));
      spread(nodePoints, ids, distance, firstY + row * rowHeight);
    }
    spread(clientPoints, place.clients, box.width / place.clients.length, box.y + box.height - clientHeight + 16);
    return box;
  });
  const borders = boxes.slice(1).map((box, index) => borderBefore(box, isRow,
    pairsBetween(places.slice(0, index + 1).flatMap(({ nodes }) => nodes),
      places.slice(index + 1).flatMap(({ nodes }) => nodes))));
  return { boxes, borders, nodePoints, clientPoints, height: Math.max(...boxes.map((box) => box.y + box.height)) + 2 };
}

/** @type {(box: Box, isRow: boolean, pairs: number[][]) => Border} */
function borderBefore({ x, y, width, height }, isRow, pairs) {
  return isRow
    ? { pairs, line: [[x - GAP_WIDTH / 2, y + 4], [x - GAP_WIDTH / 2, y + height - 4]],
      cable: [[x - GAP_WIDTH, y + height * 0.4], [x, y + height * 0.4]] }
    : { pairs, line: [[x + 4, y - GAP_HEIGHT / 2], [x + width - 4, y - GAP_HEIGHT / 2]],
      cable: [[x + width / 2, y - GAP_HEIGHT], [x + width / 2, y]] };
}

/** @type {(place: Place, box: Box) => SVGElement} */
export const drawPlace = ({ title }, box) => svgElement("g", { class: "place" }, svgElement("rect", { ...box, rx: 14 }),
  svgElement("text", { x: box.x + 14, y: box.y + 22 }, title));

/**
 * The cable between two places. If it is cut, only its two ends are left.
 * @type {(cable: [Point, Point], isCut: boolean) => SVGElement}
 */
export const drawCable = ([start, end], isCut) => svgElement("path", { class: "cable",
  d: isCut ? `M${start}L${between(start, end, 0.25)}M${between(start, end, 0.75)}L${end}` : `M${start}L${end}` });

/**
 * A crack from one point to another.
 * @param {[Point, Point]} line
 */
export function crackPath([start, end]) {
  const [dx, dy] = [end[0] - start[0], end[1] - start[1]];
  const length = Math.hypot(dx, dy);
  const count = Math.max(3, Math.round(length / 12));
  return `M${Array.from({ length: count + 1 }, (_, index) => {
    const [[x, y], aside] = [between(start, end, index / count), (index % 2 === 0 ? 5 : -5) / length];
    return `${(x - dy * aside).toFixed(1)} ${(y + dx * aside).toFixed(1)}`;
  }).join("L")}`;
}
