// The ring of the leaderless store. Each member has a circle, which is filled where it stores a partition.

import { count, element, plural, repeat, svgElement } from "./panel-parts.js";

/**
 * The response to `GET /ring`. A partition lists the positions of its replicas among the members.
 * @typedef {{ name: string, part: string, suspected: boolean }} Member
 * @typedef {{ partitions: number[][], joining: string[], moving: number, copied: number, needed: number }} Movement
 * @typedef {{ members: Member[], partitions: number[][], replicas: number, movement: Movement | null,
 *   waitsFor: string[] }} Ring
 * @typedef {{ request(method: string, path: string, body: undefined, options: object): Promise<Ring> }} Context
 */

const REFRESH_MS = 2000;
/** The radii between which the circles are, and half the width of the picture. */
const INNER = 46, OUTER = 112, CENTER = 120;
/** How many colours the members have. */
const COLOURS = 7;

export class RingView {
  element = element("div", { class: "ring" });
  #context;
  /** @type {Ring | null} */
  #ring = null;
  #shown = "";
  /** @type {number | null} */
  #marked = null;

  /** @param {Context} context */
  constructor(context) {
    this.#context = context;
    this.#refresh();
    repeat(this.element, REFRESH_MS, () => this.#refresh());
  }

  /**
   * Points at a partition.
   * @param {number | null} partition
   */
  mark(partition) {
    this.#marked = partition;
    this.#draw();
  }

  async #refresh() {
    // The top of the page says when the node does not respond.
    const ring = await this.#context.request("GET", "/ring", undefined, { quiet: true }).catch(() => null);
    if (!ring || JSON.stringify(ring) === this.#shown) return;
    this.#ring = ring;
    this.#shown = JSON.stringify(ring);
    this.#draw();
  }

  #draw() {
    const ring = this.#ring;
    if (!ring) return;
    const note = `Each key is in one of ${ring.partitions.length} partitions, and each partition is on `
      + `${plural(ring.replicas, "node")}. The outer circle belongs to the first node in the table.`;
    this.element.replaceChildren(picture(ring, this.#marked), element("div", {},
      element("p", { class: "note" }, note), membersTable(ring), ...progress(ring)));
  }
}

/**
 * The point at this distance from the centre, after this share of a turn from the top.
 * @param {number} radius
 * @param {number} turn
 */
const point = (radius, turn) => [Math.sin(2 * Math.PI * turn), -Math.cos(2 * Math.PI * turn)]
  .map((offset) => (CENTER + radius * offset).toFixed(2));

/**
 * A path along the partitions that a member stores.
 * @param {number[][]} partitions
 * @param {number} position
 * @param {number} radius
 */
function arcs(partitions, position, radius) {
  /** @param {number} partition */
  const at = (partition) => point(radius, partition / partitions.length).join(" ");
  /** @param {number} partition */
  const isStored = (partition) => partitions[partition]?.includes(position);
  return partitions.map((_, partition) => !isStored(partition) ? ""
    : `${isStored(partition - 1) ? "" : `M${at(partition)}`}L${at(partition + 1)}`).join("");
}

/**
 * @param {Ring} ring
 * @param {number | null} marked
 */
function picture({ members, partitions, movement }, marked) {
  const step = Math.min(22, (OUTER - INNER) / members.length);
  const circles = members.map((member, position) => {
    const radius = OUTER - (position + 0.5) * step;
    const attributes = { class: `series-${position % COLOURS}${member.suspected ? " suspected" : ""}`,
      "stroke-width": 0.8 * step };
    return svgElement("g", attributes, svgElement("title", {}, member.name),
      svgElement("circle", { cx: CENTER, cy: CENTER, r: radius }),
      movement ? svgElement("path", { class: "next", d: arcs(movement.partitions, position, radius) }) : null,
      svgElement("path", { d: arcs(partitions, position, radius) }));
  });
  const ends = [INNER - 6, CENTER].map((radius) => point(radius, ((marked ?? 0) + 0.5) / partitions.length));
  const mark = marked === null ? [] : [svgElement("path", { class: "pointer", d: `M${ends.join("L")}` }),
    svgElement("text", { x: CENTER, y: CENTER + 4 }, `partition ${marked}`)];
  return svgElement("svg", { viewBox: `0 0 ${2 * CENTER} ${2 * CENTER}`, role: "img",
    "aria-label": "The partitions of each node. The table has their numbers." }, ...circles, ...mark);
}

/** @param {Ring} ring */
function membersTable({ members, partitions, movement }) {
  /** @type {(all: number[][], position: number) => string} */
  const stored = (all, position) => count(all.filter((replicas) => replicas.includes(position)).length);
  /** @param {Member} member */
  const stateOf = ({ name, part, suspected }) => suspected ? "does not respond"
    : movement?.joining.includes(name) ? "joining" : part;
  /** @type {(member: Member, position: number) => HTMLElement} */
  const row = (member, position) => element("tr", {},
    element("td", {}, element("span", { class: `swatch series-${position % COLOURS}` }), member.name),
    element("td", {}, stored(partitions, position), movement ? ` → ${stored(movement.partitions, position)}` : ""),
    element("td", member.suspected ? { class: "bad" } : {}, stateOf(member)));
  const head = ["Node", "Partitions", "State"].map((name) => element("th", { scope: "col" }, name));
  return element("table", {}, element("tr", {}, ...head), ...members.map(row));
}

/**
 * How far a change of the ring is, and who holds it up.
 * @param {Ring} ring
 */
function progress({ movement, waitsFor }) {
  if (!movement) return [];
  const waiting = waitsFor.length === 0 ? "" : ` The next step waits for ${waitsFor.join(", ")}.`;
  return [element("p", {}, `${plural(movement.moving, "partition moves", "partitions move")}: `
    + `${count(movement.copied)} of ${count(movement.needed)} copies have arrived.${waiting}`)];
}
