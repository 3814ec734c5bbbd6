// Moves messages along the links of the cluster's picture. A real message takes less than a millisecond, so this is
// a replay: after each poll, one dot crosses each link that has carried something.

import { svgElement } from "./elements.js";

/** @import { Report } from "./history.js" */

const FLIGHT_MS = 700;
/** How much of its way a message covers on a cut link. */
const HELD_SHARE = 0.42;
const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");

/** The number of messages on each link at the last poll. @type {Map<string, number> | null} */
let previousCounts = null;

/** @param {Report} report */
export function showFlights({ counts, rows }) {
  const previous = previousCounts;
  previousCounts = new Map(counts.map(([link, count]) => [`${link}`, count]));
  // A hidden page finishes no animations, so its dots would pile up.
  if (!previous || reducedMotion.matches || document.hidden) return;
  const nodes = /** @type {NodeListOf<SVGGElement>} */ (document.querySelectorAll("#stage .node"));
  const listed = rows.flatMap(({ message }) => message ?? []);
  const folded = rows.flatMap(({ fold = [] }) => fold.map(({ last }) => last));
  for (const [[from, to], count] of counts) {
    if (from === to || count === previous.get(`${[from, to]}`)) continue;
    const message = [...folded, ...listed].findLast((one) => one.from === from && one.to === to);
    if (!message || !nodes[from] || !nodes[to]) continue;
    const isListed = listed.includes(message);
    const dot = svgElement("g", { class: `flight ${message.fate} ${isListed ? "listed" : ""}`, "aria-hidden": "true" },
      svgElement("circle", { r: isListed ? 9 : 5 }), isListed ? svgElement("text", { y: -14 }, message.kind) : null);
    // Below the nodes, a dot seems to leave one and to enter the other.
    nodes[0].before(dot);
    fly(dot, nodes[from], nodes[to], message.fate === "held" ? HELD_SHARE : 1);
  }
}

/** @type {(dot: SVGElement, sender: SVGGElement, receiver: SVGGElement, share: number) => void} */
function fly(dot, sender, receiver, share) {
  const [start, end] = [sender, receiver].map((node) => node.transform.baseVal[0].matrix);
  const keyframes = [0, share].map((part) =>
    ({ transform: `translate(${start.e + part * (end.e - start.e)}px, ${start.f + part * (end.f - start.f)}px)` }));
  dot.animate(keyframes, { duration: FLIGHT_MS, fill: "forwards" }).onfinish = () => dot.remove();
}
