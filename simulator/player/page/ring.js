// The hash table: nodes are on a ring, in the order of their ids and roughly at the position of their id among all ids.
// Ids are near if they begin with the same bits, so neighbours on the ring mostly are near; the list of a lookup shows
// the exact number of bits.

import { element, svgElement } from "./elements.js";
import { nameOf } from "./names.js";
import { texts } from "./texts.js";

/** Ids are compared by their first 32 bits, which the cluster calls their `place`. */
const ID_COUNT = 2 ** 32;
/** How much of a position comes from the id; the rest spaces nodes evenly, which more nodes need more. */
const idShare = (nodeCount) => (nodeCount > 12 ? 0.1 : 0.35);

/** The position of an id on the ring, from 0 to 1, among nodes whose ids are sorted. */
function ringPosition(id, sortedIds) {
  const next = sortedIds.findIndex((other) => other > id);
  const [nextId, rank] = next < 0 ? [ID_COUNT, sortedIds.length] : [sortedIds[next], next];
  const previousId = rank === 0 ? 0 : sortedIds[rank - 1];
  const evenPosition = (number) => Math.max(0, Math.min(1, (number - 0.5) / sortedIds.length));
  const low = rank === 0 ? 0 : evenPosition(rank);
  const high = rank === sortedIds.length ? 1 : evenPosition(rank + 1);
  const even = low + (high - low) * ((id - previousId) / Math.max(1, nextId - previousId));
  const share = idShare(sortedIds.length);
  return share * (id / ID_COUNT) + (1 - share) * even;
}

const sortIds = (nodes) => nodes.map(({ look }) => look.place).sort((one, other) => one - other);

/** The position of each node on the ring, from 0 to 1. */
export function ringPositions(nodes) {
  const sortedIds = sortIds(nodes);
  return new Map(nodes.map(({ id, look }) => [id, ringPosition(look.place, sortedIds)]));
}

/** All running lookups, each with the node that runs it. */
const findLookups = (nodes) => nodes.filter(({ state, look }) => look && state === "up")
  .flatMap(({ id, look }) => look.quests.map((lookup) => ({ ...lookup, by: id })));

/** The lookup that the picture shows: one of a client if there is one, otherwise one for maintenance. */
export function currentLookup(nodes) {
  const lookups = findLookups(nodes);
  return lookups.find(({ isUpkeep }) => !isUpkeep) ?? lookups[0];
}

/** The links that the picture shows: those to the nodes in a node's routing table, and those with a fault. */
export function visibleLinks(chosen, nodes, faultyLinks) {
  const node = nodes.find(({ id }) => id === chosen);
  const exists = (wanted) => nodes.some(({ id }) => id === wanted);
  const contacts = node && node.state === "up" ? node.look.knows.map((other) => [node.id, other]) : [];
  const faulty = faultyLinks.map(({ from, to }) => [from, to]);
  const pairs = contacts.concat(faulty).filter(([from, to]) => exists(from) && exists(to));
  const ordered = pairs.map(([from, to]) => [Math.min(from, to), Math.max(from, to)]);
  return [...new Map(ordered.map((pair) => [pair.join("-"), pair])).values()];
}

/** How many bits tell all nodes apart: at least six, and at most the eight that the cluster reports. */
export function distinctBits(nodes) {
  const isEnough = (count) => new Set(nodes.map(({ look }) => look.id.slice(0, count))).size === nodes.length;
  return [6, 7].find(isEnough) ?? 8;
}

/** The first bits of an id. Those that it shares with the id that is looked up are in bold. */
export function drawBits(id, lookup, count) {
  const bits = id.slice(0, count);
  const differs = [...bits].findIndex((bit, index) => bit !== lookup?.id[index]);
  const shared = differs < 0 ? count : differs;
  return [svgElement("tspan", { class: "shared" }, bits.slice(0, shared)), bits.slice(shared)];
}

/** Divides the ring between the ids that begin with 0 and those that begin with 1. */
export function markHalves(host, picture) {
  const half = picture.pointAt(ringPosition(ID_COUNT / 2, sortIds(picture.moment.nodes)));
  host.append(svgElement("path", { class: "halves", d: `M${picture.pointAt(0)}L${picture.middle}L${half}` }));
}

/** Marks the id that a lookup is for. */
export function markTarget(host, lookup, picture) {
  if (!lookup) return;
  const [x, y] = picture.pointAt(ringPosition(lookup.place, sortIds(picture.moment.nodes)));
  const [middleX, middleY] = picture.middle;
  // The mark is inside the ring, where no node covers it.
  const [markX, markY] = [middleX + (x - middleX) * 0.4, middleY + (y - middleY) * 0.25];
  host.append(svgElement("g", { class: "target", transform: `translate(${markX.toFixed(1)} ${markY.toFixed(1)})` },
    svgElement("line", { x1: 0, y1: 0, x2: x - markX, y2: y - markY }),
    svgElement("path", { d: "M 0 -9 L 9 0 L 0 9 L -9 0 Z" }), svgElement("text", { y: 23 }, nameOf(lookup.wanted)),
    lookup.wanted === lookup.id ? null : svgElement("text", { y: 38 }, lookup.id.slice(0, picture.bitsShown))));
}

function drawLookup({ by, wanted, id, nodes }) {
  const target = wanted === id ? id : `${wanted} (${id})`;
  const item = ({ id: node, state, sharedBits: bits }) => element("li", { class: state },
    element("b", {}, `${node}`), ` ${texts().bits(bits)}`, element("small", {}, ` ${texts().lookupStates[state]}`));
  return element("div", { class: "lookup" }, element("p", {}, texts().lookup(by, target)),
    element("ol", {}, ...nodes.slice(0, 12).map(item)));
}

/** Lists the running lookups, and for each node its routing table and the values that it stores. */
export function drawHashTable(host, { nodes }) {
  const lookups = findLookups(nodes).sort((one, other) => one.isUpkeep - other.isUpkeep).slice(0, 3);
  const row = ({ id, state, look }) => {
    const cells = state === "up" ? [look.id, look.knows.join(" "), look.keeps.join(" ")]
      : [texts().states.down, "", ""];
    return element("tr", {}, element("th", { scope: "row" }, `${id}`),
      ...cells.map((text) => element("td", {}, text)));
  };
  const heads = [texts().node, texts().id, texts().contacts, texts().values]
    .map((text) => element("th", { scope: "col" }, text));
  host.replaceChildren(element("h2", {}, texts().lookups),
    ...(lookups.length > 0 ? lookups.map(drawLookup) : [element("p", { class: "soft" }, texts().noLookup)]),
    element("h2", {}, texts().nodes),
    element("table", { class: "wide" }, element("thead", {}, element("tr", {}, ...heads)),
      element("tbody", {}, ...nodes.filter(({ look }) => look).map(row))));
}
