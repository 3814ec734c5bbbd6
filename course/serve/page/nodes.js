// Shows the nodes, the state that each program shows, who hears whom, and the rules that a node has broken.

import { settings } from "./connection.js";
import { element } from "./elements.js";
import { events, noteEvent } from "./events.js";
import { say, table, tint, toBody, toText } from "./parts.js";
import { Picture } from "./picture.js";

/** @typedef {{ connected: boolean, heard?: boolean, hears?: unknown, state?: unknown }} Peer */
/** @typedef {{ node: string, state: unknown, peers: Record<string, Peer>, violations?: { text: string }[] }} Status */
/** @typedef {{ name: string, state: unknown, isReachable: boolean, hears: unknown[] | null }} Member */
/** @typedef {Parameters<Picture["show"]>[0]["nodes"][number]} Shape */

const ENTRIES_MAX = 12;
const PAIRS_MAX = 12;
const ROLES = new Map([
  ["leader", "leader"],
  ["candidate", say("candidate", "candidat")],
  ["follower", say("follower", "suiveur")],
]);

const [stage, findings] = [element("div", { id: "stage" }), element("div", { id: "findings", role: "status" })];
const picture = new Picture(stage, () => {});
stage.firstElementChild?.setAttribute("aria-label", say("Nodes and links", "Nœuds et liens"));
const legend = element("small", { hidden: true },
  say("Each box is one of the last entries of the log, with its term. A filled box is committed.",
    "Chaque case est une des dernières entrées du journal, avec son mandat. Une case pleine est validée."));
const states = table("states", [say("node", "nœud"), say("what it passes to node.show", "ce qu'il passe à node.show")]);

export const nodes = element("section", { class: "card" }, element("h2", {}, say("Nodes", "Nœuds")), findings, stage,
  states.element, legend, element("h3", {}, say("What has happened", "Ce qui s'est passé")), events);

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

/** @type {(member: Member) => Shape} */
function shapeOf({ name, state, isReachable }) {
  const unreachable = say("unreachable", "injoignable");
  if (!isReachable) return { name, kind: "down", role: unreachable, text: unreachable };
  const { role, epoch, term = epoch } = toBody(state);
  const kind = typeof role === "string" && ROLES.has(role) ? role : "";
  const termName = epoch === undefined ? say("term", "mandat") : say("epoch", "époque");
  const isSequencer = settings.lab === "room" && name === "n0";
  const label = ROLES.get(kind) ?? (isSequencer ? say("sequencer", "séquenceur") : "");
  return { name, kind, role: label, text: toText(state), term: typeof term === "number" ? term : undefined, termName };
}

/**
 * Draws the log of Raft and the values of a store. What neither they nor the picture show remains JSON.
 * @type {(state: unknown) => HTMLElement}
 */
function drawState(state) {
  const { log, first_index, commit, data, values = data } = toBody(state);
  /** @type {(parts: HTMLElement[], drawn: string[]) => HTMLElement} */
  const row = (parts, drawn) => {
    const rest = Object.entries(toBody(state)).filter(([name]) => !drawn.includes(name));
    const json = rest.length > 0 ? element("code", {}, toText(Object.fromEntries(rest))) : null;
    return element("div", { class: "row" }, ...parts, json);
  };
  if (Array.isArray(log) && log.every(Number.isInteger) && typeof first_index === "number") {
    const entries = log.map((term, offset) => {
      const kind = first_index + offset <= Number(commit) ? "entry committed" : "entry";
      return tint(element("span", { class: kind, title: `index ${first_index + offset}` }, `${term}`), term);
    });
    const count = element("small", {}, say(`committed: ${toText(commit)}`, `validées : ${toText(commit)}`));
    return row([...entries.slice(-ENTRIES_MAX), count], ["role", "term", "log", "first_index", "commit"]);
  }
  if (typeof values === "object" && values !== null && !Array.isArray(values)) {
    const texts = Object.entries(values).map(([key, value]) => `${toText(key)} = ${toText(value)}`);
    if (texts.length > PAIRS_MAX) texts.splice(PAIRS_MAX, Infinity, "…");
    const pairs = texts.map((text) => element("code", { class: "pair" }, text));
    return row(pairs, ["role", "epoch", "leader", values === data ? "data" : "values"]);
  }
  return element("code", {}, state === null || state === undefined ? "–" : toText(state));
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
  picture.show({
    nodes: shapes,
    link: (one, other) => describeLink(members[one], members[other]),
    nameLink: (one, other) => say(`Link between ${one} and ${other}`, `Lien entre ${one} et ${other}`),
  }, []);
  const hasStates = members.some(({ state }) => state !== null && state !== undefined);
  states.show((hasStates ? members : []).map(({ name, state, isReachable }, index) => [
    name, isReachable ? drawState(state) : element("span", { class: "bad" }, shapes[index].text),
  ]));
  legend.hidden = !states.element.querySelector(".entry");
  nodes.classList.toggle("trivial", members.length === 1 && !hasStates);
  const texts = (status.violations ?? []).map(({ text }) => text);
  if (texts.join("") !== findings.textContent) {
    findings.replaceChildren(...texts.map((text) => element("article", { class: "wrong" }, text)));
  }
  return [members.filter(({ isReachable }) => isReachable).length, members.length];
}
