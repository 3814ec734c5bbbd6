// What the clients of this page share: the language, forms, tables, and requests to the program.

import { currentNode, settings } from "./connection.js";
import { element } from "./elements.js";

/** @typedef {Record<string, unknown>} Body */
/**
 * @typedef {object} Client
 * @property {Node[]} content
 * @property {() => Promise<void>} [refresh] Is called again and again.
 * @property {(system: import("./controls.js").System) => void} [showSystem] Gets each state of `archipel lab up`.
 * @property {() => void} [onRestart] Is called when that has restarted all processes.
 */

/** @import { WindowWithHeader } from "../../../simulator/player/page/header.js" */
export const header = /** @type {WindowWithHeader} */ (window).archipelHeader;
// English is also what a node has by default, so in that case the browser decides.
export const isFrench = header.language(settings.language === "fr" ? "fr" : navigator.language) === "fr";

/** @type {(english: string, french: string) => string} */
export const say = (english, french) => (isFrench ? french : english);

export const ROLES = new Map([
  ["leader", "leader"],
  ["candidate", say("candidate", "candidat")],
  ["follower", say("follower", "suiveur")],
  ["primary", say("primary", "primaire")],
  ["backup", say("backup", "secondaire")],
]);

/** A node that runs gives up a request after 5 seconds. */
const REQUEST_TIMEOUT_MS = 10_000;
const TEXT_LENGTH_MAX = 400;
export const NO_RESPONSE = {
  error: say("The node does not respond. The outcome is unknown.", "Le nœud ne répond pas. Le résultat est inconnu."),
};

/** @type {(value: unknown) => string} */
export function toText(value) {
  // With spaces, a long line can be broken between its fields.
  const toJson = () => JSON.stringify(value, null, 1)?.replace(/(,)?\n */g, (_, comma) => (comma ? ", " : "")) ?? "";
  const text = typeof value === "string" ? value : toJson();
  return text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX)}…` : text;
}

/** @type {(value: unknown) => Body} */
export const toBody = (value) => (typeof value === "object" && value !== null ? { ...value } : {});

/** A link to the page of the book that has led here; null if none has. @param {string} className */
export function linkToBook(className) {
  const href = document.querySelector(".trail a")?.getAttribute("href");
  return href ? element("a", { href, class: className }, say("Back to the book", "Retour au livre")) : null;
}

/**
 * Sends a request, and returns the body of its reply. After a failure, that has the field `error`.
 * @type {(type: string, fields?: Body) => Promise<Body>}
 */
export async function askQuietly(type, fields = {}) {
  try {
    const { origin, signal: departure } = currentNode();
    // A learner who turns to the other side of a partition still wants the reply from this one.
    const signal = settings.hasControls ? AbortSignal.timeout(REQUEST_TIMEOUT_MS) : departure;
    const body = JSON.stringify(fields);
    const response = await fetch(`${origin}/${encodeURIComponent(type)}`, { method: "POST", body, signal });
    return await response.json();
  } catch {
    return NO_RESPONSE;
  }
}

/**
 * A form with a text field for each pair of a name and a label.
 * @type {(id: string, fields: string[][], action: string, submit: (values: string[]) => unknown) => HTMLFormElement}
 */
export function form(id, fields, action, submit) {
  const inputs = fields.map(([name, , value = ""]) => element("input", { name, value, required: true }));
  const labels = inputs.map((input, index) => element("label", {}, fields[index][1], input));
  /** @param {Event} event */
  const onsubmit = (event) => {
    event.preventDefault();
    submit(inputs.map((input) => input.value.trim()));
  };
  const send = element("button", { class: "button" }, action);
  return element("form", { id, onsubmit, autocomplete: "off" }, ...labels, send);
}

/**
 * A menu that closes when one of its items is chosen.
 * @type {(title: string, ...items: Node[]) => HTMLDetailsElement}
 */
export function menu(title, ...items) {
  const summary = element("summary", { class: "button quiet" }, title);
  /** @param {Event} event */
  const onclick = ({ target }) => {
    if (!(target instanceof Element && target.closest("button, a"))) return;
    whole.open = false;
    summary.focus({ preventScroll: true });
  };
  const whole = element("details", { class: "menu" }, summary, element("div", { onclick }, ...items));
  return whole;
}

/**
 * Replaces the children, unless they are the same: they would lose the focus and the selection.
 * @type {(parent: Element, next: Node[]) => void}
 */
export function showChildren(parent, next) {
  const old = parent.childNodes;
  const isSame = next.length === old.length && next.every((child, index) => child.isEqualNode(old[index]));
  if (!isSame) parent.replaceChildren(...next);
}

/**
 * Gives an element the colour of a number. Consecutive numbers get distant hues, and none gets the red of errors.
 * @type {(target: HTMLElement, number: number) => HTMLElement}
 */
export function tint(target, number) {
  target.style.setProperty("--hue", `${30 + ((number * 97) % 280)}`);
  return target;
}

/**
 * The name of a user or a worker, in the same colour in every window.
 * @type {(name: string) => HTMLElement}
 */
export function nameTag(name) {
  const sum = [...name].reduce((sum, letter) => sum + letter.charCodeAt(0), 0);
  return tint(element("bdi", { class: "tag person" }, name), sum);
}

/**
 * A table whose rows can be replaced. It is hidden while it has none.
 * @type {(id: string, titles: string[]) => { element: HTMLElement, show: (rows: (Node | string)[][]) => void }}
 */
export function table(id, titles) {
  const body = element("tbody");
  const head = element("thead", {}, element("tr", {}, ...titles.map((title) => element("th", {}, title))));
  const whole = element("table", { id, hidden: true }, head, body);
  /** @param {(Node | string)[][]} rows */
  const show = (rows) => {
    showChildren(body, rows.map((cells) => element("tr", {}, ...cells.map((cell) => element("td", {}, cell)))));
    whole.hidden = rows.length === 0;
  };
  return { element: whole, show };
}

/** A name that no other window makes. `crypto.randomUUID` needs HTTPS or localhost. */
export const newId = () => Array.from(crypto.getRandomValues(new Uint32Array(2)), (part) => part.toString(36)).join("");
