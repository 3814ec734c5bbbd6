// Shows the nodes, the state that each program shows, who hears whom, and the rules that a node has broken.

import { element } from "./elements.js";
import { say, table, toBody, toText } from "./parts.js";
import { Picture } from "./picture.js";

/** @typedef {{ connected: boolean, heard?: boolean, hears?: unknown, state?: unknown }} Peer */
/** @typedef {{ node: string, state: unknown, peers: Record<string, Peer>, violations?: { text: string }[] }} Status */
/** @typedef {{ name: string, state: unknown, isReachable: boolean, hears: unknown[] | null }} Member */

const [stage, findings] = [element("div", { id: "stage" }), element("div", { id: "findings", role: "status" })];
const picture = new Picture(stage, () => {});
const states = table("states", [say("node", "nœud"), say("what it passes to node.show", "ce qu'il passe à node.show")]);

export const nodes = element("section", { class: "card" }, element("h2", {}, say("Nodes", "Nœuds")), findings, stage,
  states.element);

/** @type {(status: Status) => Member[]} */
function membersOf({ node, state, peers }) {
  const others = Object.entries(peers).map(([name, { connected, heard, hears, state }]) => ({
    name, state, isReachable: heard ?? connected, hears: heard && Array.isArray(hears) ? hears : null,
  }));
  const hears = others.filter(({ isReachable }) => isReachable).map(({ name }) => name);
  const all = [{ name: node, state, isReachable: true, hears }, ...others];
  return all.sort((one, other) => one.name.localeCompare(other.name, "en", { numeric: true }));
}

/** @type {(one: Member, other: Member) => { kind: string, text: string, sign?: string, isReversed?: boolean }} */
function describeLink(one, other) {
  // A direction is undefined if its receiver does not report.
  const [forth, back] = [other.hears?.includes(one.name), one.hears?.includes(other.name)];
  if (forth === undefined && back === undefined) return { kind: "missing", text: say("unknown", "inconnu") };
  if (forth !== false && back !== false) return { kind: "", text: say("works", "fonctionne") };
  if (!forth && !back) return { kind: "cut", text: say("cut", "coupé"), sign: "×" };
  return { kind: "one-way directed", text: say("one direction only", "un seul sens"), sign: "→", isReversed: !forth };
}

/**
 * Returns the numbers of reachable nodes and of all.
 * @type {(status: Status) => [number, number]}
 */
export function showNodes(status) {
  const members = membersOf(status);
  const unreachable = say("unreachable", "injoignable");
  const shapes = members.map(({ name, state, isReachable }) => {
    const { role, term } = toBody(state);
    if (!isReachable) return { name, kind: "down", role: unreachable, text: unreachable };
    const known = ["leader", "candidate", "follower"].find((name) => name === role) ?? "";
    return { name, kind: known, role: known, text: toText(state), term: typeof term === "number" ? term : undefined };
  });
  picture.show({ nodes: shapes, link: (one, other) => describeLink(members[one], members[other]) }, []);
  states.show(members.map(({ name, state, isReachable }) => {
    const shown = element("code", {}, state === null || state === undefined ? "–" : toText(state));
    const label = name === status.node ? say(`${name} (this one)`, `${name} (celui-ci)`) : name;
    return [label, isReachable ? shown : element("span", { class: "bad" }, unreachable)];
  }));
  const texts = (status.violations ?? []).map(({ text }) => text);
  if (texts.join("") !== findings.textContent) {
    findings.replaceChildren(...texts.map((text) => element("article", { class: "wrong" }, text)));
  }
  return [members.filter(({ isReachable }) => isReachable).length, members.length];
}
