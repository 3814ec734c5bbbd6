// The consumers of a work queue, at all nodes.

import { markedName } from "./marks.js";
import { PagedTable, count, duration, element, plural } from "./panel-parts.js";

/**
 * The response to `GET /consumers`.
 * @typedef {{ node: string, protocol: string, address: string | null, user: string | null, queues: string[],
 *   types: string[], waiting: number, delivered: number, idleMs: number }} Consumer
 * @typedef {{ consumers: Consumer[], unreachable: string[] }} Consumers
 */

/** @param {string[]} names */
const nameList = (names) => names.flatMap((name, index) => [index === 0 ? "" : ", ", markedName(name)]);

/** @param {Consumer} consumer */
const row = ({ node, protocol, address, user, queues, types, waiting, delivered, idleMs }) => [
  element("span", {}, user ? `${user}@` : "", address ?? "unknown", element("br"),
    element("small", {}, `${protocol === "http" ? "HTTP" : protocol} at ${node}`)),
  element("span", {}, ...nameList(queues), element("br"),
    element("small", {}, ...(types.length === 0 ? ["all types"] : nameList(types)))),
  waiting > 0 ? element("span", { class: "tag good" }, `${count(waiting)} waiting`)
    : element("span", { class: "note" }, `asked ${duration(idleMs)} ago`),
  count(delivered),
];

/**
 * A card with the consumers of all queues, and a function that reads them again.
 * @param {{ request: (method: string, path: string, body: undefined, options: object) => Promise<Consumers> }} context
 */
export function consumersCard(context) {
  const note = element("p", { class: "note" });
  const table = new PagedTable({
    columns: ["Client", "Queues", "State", "#Delivered"],
    empty: "No worker has asked for a task in the last minute.",
    load: async () => {
      const { consumers, unreachable } = await context.request("GET", "/consumers", undefined, { quiet: true });
      const waiting = consumers.reduce((sum, consumer) => sum + consumer.waiting, 0);
      note.textContent = [
        waiting > 0 ? `${plural(waiting, "worker waits", "workers wait")} for a task.` : "",
        unreachable.length > 0 ? `The consumers at ${unreachable.join(", ")} are missing: no response.` : "",
      ].join(" ").trim();
      return { items: consumers, after: null };
    },
    row,
  });
  const card = element("div", { class: "card consumers" }, element("h2", {}, "Consumers"), table.element, note);
  return { card, reload: () => table.reload() };
}
