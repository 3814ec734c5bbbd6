// The leaderless store: which nodes store a key (its replicas), and what each of them has. Another node that has
// a value keeps it for a replica that it cannot reach (a hint).

import { element, svgElement } from "./elements.js";
import { nameOf } from "./names.js";
import { texts } from "./texts.js";

/** The state of a node for the key that the picture shows. */
const shownKey = ({ store }) => store.keys[store.shown];

const join = (values) => values.map((value) => nameOf(`${value}`)).join(" | ");

/** What a node is for a key: a replica, or another node that keeps a hint. */
function partOf(id, { replicas, isHint, keptFor }) {
  if (replicas.includes(id)) return texts().replica;
  return isHint ? texts().keepsFor(keptFor.join(", ")) : "";
}

/** Draws the key in the middle of the ring, with a line to each of its replicas. */
export function drawPlacement(host, nodes, nodePoints, [x, y]) {
  const node = nodes.find(({ store }) => store);
  if (!node) return host.replaceChildren();
  const { name, replicas } = shownKey(node);
  const lines = replicas.filter((id) => nodePoints.has(id)).map((id) => {
    const [x2, y2] = nodePoints.get(id);
    return svgElement("line", { x1: x, y1: y, x2, y2 });
  });
  return host.replaceChildren(...lines, svgElement("rect", { x: x - 32, y: y - 13, width: 64, height: 26, rx: 13 }),
    svgElement("text", { x, y: y + 5 }, nameOf(name)));
}

/** What a node has for the key that the picture shows: the classes of its shape, its values, and its part in words. */
export function describeStoreNode(node) {
  if (node.state !== "up" || !node.store) return { classes: "", values: "", part: texts().states[node.state] };
  const key = shownKey(node);
  const isReplica = key.replicas.includes(node.id);
  const classes = [isReplica ? "replica" : "", key.values.length > 1 ? "siblings" : "", key.isHint ? "hint" : ""];
  return { classes: classes.filter(Boolean).join(" "), values: join(key.values), part: partOf(node.id, key) };
}

/** Lists what each node has for each key. */
export function drawReplicas(host, nodes) {
  const known = nodes.filter(({ store }) => store);
  const cell = (node, index) => {
    if (node.state !== "up") return element("td", {}, "");
    const { replicas, values } = node.store.keys[index];
    const isReplica = replicas.includes(node.id);
    const title = partOf(node.id, node.store.keys[index]);
    const classes = `entry ${isReplica ? "applied" : "not-durable"} ${values.length > 0 ? "committed term-1" : ""}`;
    const text = join(values) || "–";
    return element("td", {}, isReplica || values.length > 0 ? element("span", { class: classes, title }, text) : "");
  };
  const row = ({ name }, index) => element("tr", {}, element("th", { scope: "row" }, name),
    ...known.map((node) => cell(node, index)));
  const heads = [texts().key, ...known.map(({ id }) => `${texts().node} ${id}`)];
  const head = element("tr", {}, ...heads.map((text) => element("th", { scope: "col" }, text)));
  const keys = known[0]?.store.keys ?? [];
  host.replaceChildren(element("h2", {}, texts().replicas),
    element("table", {}, element("thead", {}, head), element("tbody", {}, ...keys.map(row))),
    element("p", { class: "soft" }, texts().replicasLegend));
}
