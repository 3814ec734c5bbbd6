// Shows the nodes, the state that each program shows, who hears whom, and the rules that a node has broken.

import { Picture } from "../../../servers/cluster-page/page/picture.js";
import { settings } from "./connection.js";
import { element } from "./elements.js";
import { events, noteEvent } from "./events.js";
import { ROLES, say, table, toBody, toText } from "./parts.js";
import { drawState, explainLogs, logLegend, uncommitted } from "./state.js";

/** @typedef {{ connected: boolean, heard?: boolean, hears?: unknown, state?: unknown }} Peer */
/** @typedef {{ node: string, state: unknown, peers: Record<string, Peer>, violations?: { text: string }[] }} Status */
/** @typedef {{ name: string, state: unknown, isReachable: boolean, hears: unknown[] | null }} Member */
/** @typedef {{ name: string, kind: string, role: string, text: string, term?: number, termName?: string }} Shape */
/** @typedef {{ kind: string, text: string, sign?: string, isReversed?: boolean }} Link */

const findings = element("div", { id: "findings", role: "status" });
const picture = drawPicture();
const states = table("states", [say("node", "nœud"), say("what it passes to node.show", "ce qu'il passe à node.show")]);

/** The card with the nodes, as one of them sees the others. */
export const drawNodes = () => element("section", { class: "card" },
  element("h2", {}, say("Nodes", "Nœuds")), findings, picture.stage, states.element, logLegend, uncommitted,
  element("h3", {}, say("What has happened", "Ce qui s'est passé")), events);

function drawPicture() {
  const stage = element("div", { id: "stage" });
  const drawing = new Picture(stage, () => {});
  stage.firstElementChild?.setAttribute("aria-label", say("Nodes and links", "Nœuds et liens"));
  /** @type {(one: string, other: string) => string} */
  const nameLink = (one, other) => say(`Link between ${one} and ${other}`, `Lien entre ${one} et ${other}`);

  /** @type {(nodes: Shape[], link: (one: number, other: number) => Link) => void} */
  function show(nodes, link) {
    drawing.show({ nodes, link, nameLink }, []);
  }
  return { stage, show };
}

/** @type {(status: Status) => Member[]} */
function membersOf({ node, state, peers }) {
  const others = Object.entries(peers).map(([name, { connected, heard, hears, state }]) => ({
    name, state, isReachable: heard ?? connected, hears: heard && Array.isArray(hears) ? hears : null,
  }));
  const hears = others.filter(({ isReachable }) => isReachable).map(({ name }) => name);
  const all = [{ name: node, state, isReachable: true, hears }, ...others];
  return all.sort((one, other) => one.name.localeCompare(other.name, "en", { numeric: true }));
}

/**
 * A link, given whether each direction works. A direction is undefined if its receiver does not report.
 * @type {(forth?: boolean, back?: boolean) => Link}
 */
function describeDirections(forth, back) {
  if (forth === undefined && back === undefined) return { kind: "missing", text: say("unknown", "inconnu") };
  if (forth !== false && back !== false) return { kind: "", text: say("works", "fonctionne") };
  if (!forth && !back) return { kind: "cut", text: say("cut", "coupé"), sign: "×" };
  return { kind: "one-way directed", text: say("one direction only", "un seul sens"), sign: "→", isReversed: !forth };
}

/** @type {(member: Member) => Shape} */
export function shapeOf({ name, state, isReachable }) {
  const unreachable = say("unreachable", "injoignable");
  if (!isReachable) return { name, kind: "down", role: unreachable, text: unreachable };
  const { role, epoch, term = epoch } = toBody(state);
  const kind = typeof role === "string" && ROLES.has(role) ? role : "";
  const termName = epoch === undefined ? say("term", "mandat") : say("epoch", "époque");
  const isSequencer = settings.page === "chat" && name === "n0";
  const label = ROLES.get(kind) ?? (isSequencer ? say("sequencer", "séquenceur") : "");
  return { name, kind, role: label, text: toText(state), term: typeof term === "number" ? term : undefined, termName };
}

/** The nodes as they were last drawn. @type {Shape[]} */
let previous = [];

/** @param {Shape[]} shapes */
function noteChanges(shapes) {
  // A failure is listed before the election that it has caused.
  for (const { name, kind } of shapes) {
    const old = previous.find((shape) => shape.name === name);
    if (!old || (old.kind === "down") === (kind === "down")) continue;
    if (kind === "down") noteEvent(say(`${name} no longer responds.`, `${name} ne répond plus.`), "bad");
    else noteEvent(say(`${name} is back.`, `${name} est de retour.`));
  }
  for (const { name, kind, term, termName } of shapes) {
    const old = previous.find((shape) => shape.name === name);
    if (kind !== "leader" || (old?.kind === kind && old.term === term)) continue;
    const when = term === undefined ? "" : ` (${termName} ${term})`;
    noteEvent(say(`${name} is the leader${when}.`, `${name} est le leader${when}.`), "good");
  }
  previous = shapes;
}

/**
 * Returns the numbers of reachable nodes and of all.
 * @type {(status: Status) => [number, number]}
 */
export function showNodes(status) {
  const members = membersOf(status);
  const shapes = members.map(shapeOf);
  noteChanges(shapes);
  /** @type {(from: number, to: number) => boolean | undefined} */
  const isHeard = (from, to) => members[to].hears?.includes(members[from].name);
  picture.show(shapes, (one, other) => describeDirections(isHeard(one, other), isHeard(other, one)));
  const hasStates = members.some(({ state }) => state !== null && state !== undefined);
  states.show((hasStates ? members : []).map(({ name, state, isReachable }, index) => [
    name, isReachable ? drawState(state) : element("span", { class: "bad" }, shapes[index].text),
  ]));
  explainLogs(members.filter(({ isReachable }) => isReachable).map(({ state }) => state));
  findings.parentElement?.classList.toggle("trivial", members.length === 1 && !hasStates);
  const texts = (status.violations ?? []).map(({ text }) => text);
  if (texts.join("") !== findings.textContent) {
    findings.replaceChildren(...texts.map((text) => element("article", { class: "wrong" }, text)));
  }
  return [members.filter(({ isReachable }) => isReachable).length, members.length];
}
