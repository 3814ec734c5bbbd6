// The ring of the store without a leader. Each member has a circle, which is filled where it stores a partition.

import { svgElement } from "./elements.js";
import { count, element, plural, repeat } from "./panel-parts.js";

const REFRESH_MS = 2000;
/** The radii between which the circles are, and half the width of the picture. */
const INNER = 46, OUTER = 112, CENTER = 120;
/** How many colours the members have. */
const COLOURS = 7;

export class RingView {
  element = element("div", { class: "ring" });
  #context;
  #ring = null;
  #shown = "";
  #marked = null;

  constructor(context) {
    this.#context = context;
    this.#refresh();
    repeat(REFRESH_MS, () => this.#refresh());
  }

  /** Points at a partition. */
  mark(partition) {
    this.#marked = partition;
    if (this.#ring) this.#draw();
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
    const note = `Each key is in one of ${ring.partitions.length} partitions, and each partition is on `
      + `${plural(ring.replicas, "node")}. The outer circle belongs to the first node in the table.`;
    this.element.replaceChildren(picture(ring, this.#marked), element("div", {},
      element("p", { class: "note" }, note), membersTable(ring), ...progress(ring)));
  }
}

/** The point at this distance from the centre, after this share of a turn from the top. */
const point = (radius, turn) => [Math.sin(2 * Math.PI * turn), -Math.cos(2 * Math.PI * turn)]
  .map((offset) => (CENTER + radius * offset).toFixed(2));

/** A path along the partitions that a member stores. */
function arcs(partitions, position, radius) {
  const at = (partition) => point(radius, partition / partitions.length).join(" ");
  const isStored = (partition) => partitions[partition]?.includes(position);
  return partitions.map((_, partition) => !isStored(partition) ? ""
    : `${isStored(partition - 1) ? "" : `M${at(partition)}`}L${at(partition + 1)}`).join("");
}

function picture({ members, partitions, movement }, marked) {
  const step = Math.min(22, (OUTER - INNER) / members.length);
  const circles = members.map((member, position) => {
    const radius = OUTER - (position + 0.5) * step;
    const attributes = { class: `member-${position % COLOURS}${member.suspected ? " suspected" : ""}`,
      "stroke-width": 0.8 * step };
    return svgElement("g", attributes, svgElement("title", {}, member.name),
      svgElement("circle", { cx: CENTER, cy: CENTER, r: radius }),
      movement ? svgElement("path", { class: "next", d: arcs(movement.partitions, position, radius) }) : null,
      svgElement("path", { d: arcs(partitions, position, radius) }));
  });
  const ends = [INNER - 6, CENTER].map((radius) => point(radius, (marked + 0.5) / partitions.length));
  const mark = marked === null ? [] : [svgElement("path", { class: "mark", d: `M${ends.join("L")}` }),
    svgElement("text", { x: CENTER, y: CENTER + 4 }, `partition ${marked}`)];
  return svgElement("svg", { viewBox: `0 0 ${2 * CENTER} ${2 * CENTER}`, role: "img",
    "aria-label": "The partitions of each node. The table has their numbers." }, ...circles, ...mark);
}

function membersTable({ members, partitions, movement }) {
  const stored = (all, position) => count(all.filter((replicas) => replicas.includes(position)).length);
  const stateOf = ({ name, part, suspected }) => suspected ? "does not respond"
    : movement?.joining.includes(name) ? "joining" : part;
  const row = (member, position) => element("tr", {},
    element("td", {}, element("span", { class: `swatch member-${position % COLOURS}` }), member.name),
    element("td", {}, stored(partitions, position), movement ? ` → ${stored(movement.partitions, position)}` : ""),
    element("td", member.suspected ? { class: "bad" } : {}, stateOf(member)));
  const head = ["node", "partitions", "state"].map((name) => element("th", { scope: "col" }, name));
  return element("table", {}, element("tr", {}, ...head), ...members.map(row));
}

/** How far a change of the ring is, and who holds it up. */
function progress({ movement, waitsFor }) {
  if (!movement) return [];
  const waiting = waitsFor.length === 0 ? "" : ` The next step waits for ${waitsFor.join(", ")}.`;
  return [element("p", {}, `${plural(movement.moving, "partition moves", "partitions move")}: `
    + `${count(movement.copied)} of ${count(movement.needed)} copies have arrived.${waiting}`)];
}
