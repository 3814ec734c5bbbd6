// The view `values`: each node's copy, which nodes can reach each other, and what the clients wrote and read.

import { badge, chip, drawRequests, panel } from "./board-parts.js";
import { element } from "./elements.js";
import { commands, freshestNode, majority, members, storedRows } from "./moment.js";
import { describeValue, hasName, nameOf, withNames } from "./names.js";
import { viewTexts } from "./view-texts.js";

/** @import { ClusterNode, Moment } from "./moment.js" */

/**
 * A node's copy of the key that was written last, and whether another node has a newer one.
 * @param {Moment} moment
 * @param {ClusterNode} node
 */
export function describeCopy(moment, node) {
  const [latest] = storedRows(moment, freshestNode(moment), "keys")
    .toSorted((one, other) => Number(other.revision) - Number(one.revision));
  const own = storedRows(moment, node, "keys").find(({ key }) => key === latest?.key);
  const noValue = hasName("none") ? nameOf("none") : viewTexts().noValue;
  return { text: own ? describeValue(own.key, own.value) : noValue, isStale: own?.revision !== latest?.revision };
}

/**
 * The running nodes, in groups that are connected by links that work in both directions.
 * @param {Moment} moment
 */
function connectedGroups(moment) {
  /** @type {(one: ClusterNode, other: ClusterNode) => boolean} */
  const isCut = (one, other) => moment.links.some(({ from, to, fault }) =>
    fault === "cut" && [from, to].includes(one.id) && [from, to].includes(other.id));
  /** @type {ClusterNode[][]} */
  let groups = [];
  for (const node of members(moment).filter(({ state }) => state === "up")) {
    const reached = groups.filter((group) => group.some((other) => !isCut(node, other)));
    groups = [...groups.filter((group) => !reached.includes(group)), [...reached.flat(), node]];
  }
  return groups;
}

/**
 * The writes that some nodes hold and that none has applied.
 * @param {Moment} moment
 */
function drawUnconfirmed(moment) {
  const freshest = freshestNode(moment);
  /** @type {Map<string, ClusterNode[]>} */
  const holders = new Map();
  for (const node of members(moment)) {
    for (const { index, term, text } of commands(node)) {
      const isReplaced = freshest.log.some((entry) => entry.index === index && entry.term !== term);
      if (index > freshest.applied || isReplaced) holders.set(text, [...holders.get(text) ?? [], node]);
    }
  }
  return [...holders].slice(-3).map(([text, nodes]) =>
    element("p", { class: "line" }, element("span", {}, ...nodes.map(badge)), chip("pending", withNames(text))));
}

/** @type {(moment: Moment, width: number, hidden: Set<string>) => HTMLElement[]} */
export function drawValues(moment, _width, hidden) {
  const words = viewTexts();
  const groups = connectedGroups(moment).map((group) => {
    const isMajority = group.length >= majority(moment);
    return element("p", { class: "line" }, element("span", {}, ...group.map(badge)),
      chip(isMajority ? "done" : "refused", words.share(group.length, members(moment).length, isMajority)));
  });
  const unconfirmed = drawUnconfirmed(moment);
  return [...(hidden.has("majorities") ? [] : [panel(words.connected, ...groups)]), drawRequests(moment),
    ...(unconfirmed.length > 0 ? [panel(words.unconfirmed, ...unconfirmed)] : [])];
}
