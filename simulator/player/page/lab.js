// The parts of the page for `archipel lab play`: the verdict, the details of a step, and the states that nodes show.
// Everything here comes from somebody's program, so it only ever becomes text.

import { element } from "./elements.js";
import { formatTime } from "./events.js";
import { drawText } from "./sequence.js";
import { texts } from "./texts.js";

/**
 * Marks the parts between backticks as code. A backtick that has no partner is part of the text.
 * @type {(text: string) => import("./sequence.js").RichText}
 */
const withCode = (text) =>
  text.split(/`([^`\n]+)`/).map((part, index) => (index % 2 ? { text: part, kind: "code" } : part));

/**
 * A node of the lab. `before` is its previous state if the current step has changed it, and null otherwise.
 * @typedef {{ name: string, state: string, lab: { shown: unknown, before: unknown } }} LabNode
 */

/** True if the page shows a run of the lab. */
export const showsLab = () => location.search === "?lab";

/**
 * The fields of a state, each with its value as JSON. A state that is no object is one field.
 * @param {unknown} state
 * @returns {Map<string, string>}
 */
function fields(state) {
  if (state === null) return new Map();
  const entries = typeof state === "object" && !Array.isArray(state) ? Object.entries(state) : [["", state]];
  return new Map(entries.map(([name, value]) => [`${name}`, JSON.stringify(value)]));
}

/**
 * JSON has no spaces, so a long value needs other places at which a line may end: after its commas.
 * @param {string} json
 */
const withBreaks = (json) => json.split(/(?<=,)/).flatMap((part) => [part, element("wbr", {})]);

/**
 * Draws a table with a row for each node and a column for each field, and marks what the step has changed.
 * @param {HTMLElement} host
 * @param {LabNode[]} nodes
 */
export function drawShownStates(host, nodes) {
  const title = element("h2", {}, texts().shownStates);
  const names = [...new Set(nodes.flatMap(({ lab }) => [...fields(lab.shown).keys()]))];
  if (names.length === 0) {
    host.replaceChildren(title, element("p", { class: "soft" }, texts().noShownState));
    return;
  }
  const rows = nodes.map(({ name, lab }) => {
    const [now, before] = [fields(lab.shown), fields(lab.before ?? lab.shown)];
    const cells = names.map((field) => {
      const hasChanged = now.get(field) !== before.get(field);
      return element("td", {}, element(hasChanged ? "mark" : "span", {}, ...withBreaks(now.get(field) ?? "")));
    });
    return element("tr", {}, element("th", { scope: "row" }, name), ...cells);
  });
  const heads = [texts().node, ...names].map((name) => element("th", { scope: "col" }, name));
  host.replaceChildren(title, element("table", { class: "shown" },
    element("thead", {}, element("tr", {}, ...heads)), element("tbody", {}, ...rows)));
}

/**
 * Shows the first line of a failure. Its story repeats the messages of the diagram, so it opens only on a click.
 * @param {HTMLElement} host
 * @param {string | null} failure
 */
export function drawFoldedVerdict(host, failure) {
  if (host.dataset.drawn === (failure ?? "")) return;
  host.dataset.drawn = failure ?? "";
  if (!failure) {
    host.replaceChildren();
    return;
  }
  const [summary, ...story] = failure.split("\n");
  host.replaceChildren(story.length === 0 ? element("p", {}, ...drawText(withCode(summary)))
    : element("details", {}, element("summary", {}, ...drawText(withCode(summary.replace(/\s?:$/, "")))),
      element("pre", { tabindex: 0 }, story.join("\n").replace(/^\n+/, ""))));
}

/**
 * Draws the details of a step: each different message that it handles or sends, and what its node has logged.
 * @param {HTMLElement} host
 * @param {{ at: number, says: string, exchanged: { from: string, to: string, body: string }[],
 *   stderr: string[] }} moment
 */
export function drawStep(host, { at, says, exchanged, stderr }) {
  /** @type {Map<string, string[]>} */
  const routesByBody = new Map();
  for (const { from, to, body } of exchanged) {
    routesByBody.set(body, [...(routesByBody.get(body) ?? []), `${from} → ${to}`]);
  }
  const messages = [...routesByBody].map(([body, routes]) =>
    element("figure", {}, element("figcaption", {}, routes.join(", ")), element("pre", {}, ...withBreaks(body))));
  host.replaceChildren(element("h2", {}, texts().now, element("small", {}, formatTime(at))),
    ...(messages.length > 0 ? messages : [element("p", {}, says)]));
  if (stderr.length === 0) return;
  host.append(element("figure", { id: "stderr" }, element("figcaption", {}, texts().standardError),
    element("pre", { tabindex: 0 }, stderr.join("\n"))));
}

/**
 * A row at which a message leaves has that `message`: its type, and the text by which sentences refer to it.
 * @typedef {import("./sequence.js").Row & { text: string, state?: string | null,
 *   message?: { kind: string, text: string } }} RecordedRow
 */

/**
 * Prepares the diagram of a run. A change of state goes into its node's lane, and a sentence names a message that is an
 * arrow of the same step by its type alone.
 * @param {Omit<import("./sequence.js").Diagram, "rows"> & { rows: RecordedRow[] }} diagram
 */
export function prepareDiagram(diagram) {
  const { rows, arrows } = diagram;
  /** @param {RecordedRow} note */
  const shorten = (note) => {
    let { text } = note;
    for (const { start, end } of arrows) {
      if (rows[start]?.step !== note.step && rows[end]?.step !== note.step) continue;
      const message = rows[start]?.message;
      if (message?.kind) text = text.split(message.text).join(message.kind);
    }
    return { ...note, text: withCode(text) };
  };
  /** @param {RecordedRow} row */
  const prepare = (row) => {
    if (row.lane === null) return shorten(row);
    return { ...row, changes: row.state ? [{ lane: row.lane, lines: [row.state] }] : [] };
  };
  return { ...diagram, rows: rows.map(prepare) };
}
