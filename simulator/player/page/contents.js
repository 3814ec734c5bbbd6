// Lists what a node has stored: keys, tasks, rooms, orders. Nodes may be behind, so the reader can choose the node.

import { element } from "./elements.js";
import { texts } from "./texts.js";

/** `chooseNode` is called with the id of the node that the reader chooses. */
export function drawContents(host, { contents, nodes }, chooseNode) {
  const isEmpty = contents.tables.length === 0;
  host.hidden = isEmpty;
  if (isEmpty) return;
  const options = nodes.filter(({ state }) => state !== "unused").map(({ id }) =>
    element("option", { value: id, selected: id === contents.node }, `${texts().node} ${id}`));
  const onchange = (event) => chooseNode(Number(event.target.value));
  const select = element("select", { "aria-label": texts().storedData, onchange }, ...options);
  const tables = contents.tables.map(({ title, columns, rows }) => {
    const cells = (tag, values) => values.map((value) => element(tag, tag === "th" ? { scope: "col" } : {}, value));
    const heads = columns.map(({ head }) => head);
    const body = rows.map((row) => element("tr", {}, ...cells("td", columns.map(({ name }) => row[name]))));
    return element("div", {}, element("h3", {}, title),
      rows.length === 0 ? element("p", { class: "soft" }, texts().noData)
        : element("table", {}, element("thead", {}, element("tr", {}, ...cells("th", heads))),
          element("tbody", {}, ...body)));
  });
  host.replaceChildren(element("h2", {}, texts().storedData, select), element("div", { class: "tables" }, ...tables));
}
