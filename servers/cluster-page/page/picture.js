// The picture of the cluster. It is drawn like that of `archipel play`: the colour of a node is its role, and a line
// between two nodes is their connection. On a cluster of `archipel up`, nodes and links can be chosen for a fault.

import { svgElement } from "./elements.js";

const WIDTH = 480, RADIUS = 32;
/** The longest name that fits into a node. */
const NAME_LENGTH_MAX = 7;

/** Names that fit into a node: what all names begin with is left out. */
function shortNames(nodes) {
  const names = nodes.map(({ name }) => name);
  if (names.every(({ length }) => length <= NAME_LENGTH_MAX)) return names;
  const isShared = (length) => names.every((name) => name.slice(0, length) === names[0].slice(0, length));
  let shared = 0;
  while (shared < Math.min(...names.map(({ length }) => length)) - 1 && isShared(shared + 1)) shared += 1;
  return names.map((name) => {
    const rest = name.slice(shared);
    return rest.length < NAME_LENGTH_MAX ? `…${rest}` : `${rest.slice(0, NAME_LENGTH_MAX - 1)}…`;
  });
}

/** Where the nodes are: on a ring. */
const pointsOf = (nodes) => nodes.map((_, index) => {
  const angle = (index / nodes.length) * 2 * Math.PI - Math.PI / 2;
  const radius = nodes.length <= 3 ? 85 : 20 * Math.max(6, nodes.length);
  return nodes.length === 1 ? [WIDTH / 2, 60]
    : [WIDTH / 2 + 175 * Math.cos(angle), 40 + radius * (1 + Math.sin(angle))];
});

export class Picture {
  #svg = svgElement("svg", { role: "group", "aria-label": "Nodes and links" });
  #choose;
  #layout;
  #nodes;
  #links;

  /** `choose` is called with the name of a node, or with the names of the two nodes of a link. */
  constructor(host, choose) {
    this.#choose = choose;
    host.append(this.#svg);
  }

  /**
   * Shows a scene: its `nodes`, and `link(one, other)` for two of their positions. `selection` has the chosen names.
   * The shapes are changed in place, so they keep the focus.
   */
  show({ nodes, link, nameLink = (one, other) => `Link between ${one} and ${other}` }, selection) {
    const layout = JSON.stringify(nodes.map(({ name, canBeChosen }) => [name, canBeChosen]));
    if (layout !== this.#layout) this.#place(nodes);
    this.#layout = layout;
    const describe = ({ group, title }, kind, text) => {
      group.setAttribute("class", kind);
      group.setAttribute("aria-label", text);
      if (group.dataset.names) group.setAttribute("aria-pressed", String(group.dataset.names === selection.join(" ")));
      title.textContent = text;
    };
    nodes.forEach(({ name, kind, role, term, termName = "term", text }, index) => {
      const shapes = this.#nodes[index];
      describe(shapes, `node ${kind}`, `${name}: ${text}`);
      shapes.term.textContent = term === undefined ? "" : `${termName} ${term}`;
      shapes.role.textContent = role;
    });
    for (const shapes of this.#links) {
      const { one, other, degrees } = shapes;
      const { kind, text, sign = "", isReversed } = link(one, other);
      describe(shapes, `connection ${kind}`, `${nameLink(nodes[one].name, nodes[other].name)}: ${text}`);
      // An arrow points in the direction that still works.
      shapes.sign.textContent = sign;
      shapes.sign.setAttribute("transform", `rotate(${sign === "→" ? degrees + (isReversed ? 180 : 0) : 0})`);
    }
  }

  #place(nodes) {
    const [points, names] = [pointsOf(nodes), shortNames(nodes)];
    const height = Math.max(...points.map(([, y]) => y)) + RADIUS + 30;
    this.#svg.setAttribute("viewBox", `0 0 ${WIDTH} ${height}`);
    this.#nodes = nodes.map((node, index) => {
      const term = svgElement("text", { class: "term", y: 18 });
      const role = svgElement("text", { class: "role", y: RADIUS + 21 });
      return { term, role, ...this.#part([node], points[index], svgElement("circle", { class: "body", r: RADIUS }),
        svgElement("text", { class: "name", y: 3 }, names[index]), term, role) };
    });
    const pairs = nodes.flatMap((_, one) => [...nodes.keys()].slice(one + 1).map((other) => [one, other]));
    this.#links = pairs.map(([one, other]) => {
      const [[x1, y1], [x2, y2]] = [points[one], points[other]];
      const [x, y] = [(x2 - x1) / 2, (y2 - y1) / 2];
      const line = (name) => svgElement("line", { class: name, x1: -x, y1: -y, x2: x, y2: y });
      const sign = svgElement("text", { class: "fault-sign" });
      return { one, other, sign, degrees: (Math.atan2(y, x) * 180) / Math.PI,
        ...this.#part([nodes[one], nodes[other]], [x1 + x, y1 + y], line("target"), line("line"), sign) };
    });
    this.#svg.replaceChildren(...[...this.#links, ...this.#nodes].map(({ group }) => group));
  }

  /** The shapes of a node or a link around a point. They are a button if all of `nodes` can be chosen. */
  #part(nodes, [x, y], ...shapes) {
    const names = nodes.map(({ name }) => name);
    const onkeydown = (event) => {
      if (event.key !== "Enter" && event.key !== " ") return;
      event.preventDefault();
      this.#choose(names);
    };
    const behaviour = nodes.every(({ canBeChosen }) => canBeChosen)
      ? { role: "button", tabindex: 0, "data-names": names.join(" "), onclick: () => this.#choose(names), onkeydown }
      : { role: "img" };
    const title = svgElement("title");
    return { title, group: svgElement("g", { transform: `translate(${x} ${y})`, ...behaviour }, title, ...shapes) };
  }
}
