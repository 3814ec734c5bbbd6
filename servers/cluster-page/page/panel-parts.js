// What the panels have in common: lists that are read page by page, values, and requests that change something.

import { DEPTH_CHANGES, jsonTokens } from "./context.js";
import { element as plainElement } from "./elements.js";
import { markedName, markedValue, visible } from "./marks.js";
import { currentRoute, hrefOf, navigate, onRoute } from "./route.js";

export { svgElement } from "./elements.js";

/** How many characters of a value are shown at first, and how many more with each click. */
const TEXT_LENGTH = 2000;
/** How many characters of a value are shown in a row of a table. */
const SHORT_LENGTH = 80;
/** How many requests are sent at once to fill a page, where most of what a node searches does not match. */
const REQUESTS_MAX = 10;

/** How often a node is asked what the user may do, if it does not respond. */
const ACCESS_ATTEMPTS = 5;

/** JSON that is nested deeper is shown as it is, because its indentation would be longer than its content. */
const DEPTH_MAX = 32;

const numberFormat = new Intl.NumberFormat("en");

/** Like the functions of elements.js, for texts that users have stored: their control characters become visible. */
export const element = (tag, attributes = {}, ...children) =>
  plainElement(tag, attributes, ...children.map((child) => typeof child === "string" ? visible(child) : child));

export const button = (label, onclick, attributes = {}) =>
  element("button", { type: "button", onclick, ...attributes }, label);

export const count = (number) => numberFormat.format(number);

export const plural = (number, one, many = `${one}s`) => `${count(number)} ${number === 1 ? one : many}`;

export function size(bytes) {
  if (bytes < 1024) return plural(bytes, "byte");
  const isLarge = bytes >= 1 << 20;
  const units = Number((bytes / (isLarge ? 1 << 20 : 1024)).toPrecision(3));
  return `${numberFormat.format(units)} ${isLarge ? "MiB" : "KiB"}`;
}

/** A duration in milliseconds with one unit: "12 s". */
export function duration(ms) {
  for (const [unit, length] of [["d", 86_400_000], ["h", 3_600_000], ["min", 60_000], ["s", 1000]]) {
    if (ms >= length) return `${numberFormat.format(Math.floor(ms / length))} ${unit}`;
  }
  return `${Math.round(ms)} ms`;
}

export const time = (ms) => element("time", { datetime: new Date(ms).toISOString() }, new Date(ms).toLocaleString());

/** How long ago something was. The exact time appears under the pointer. */
export function ago(ms) {
  const date = new Date(ms);
  return element("time", { datetime: date.toISOString(), title: date.toLocaleString() },
    `${duration(Math.max(0, Date.now() - ms))} ago`);
}

/** What went wrong, for people. */
export function problemOf(error) {
  if (error.name === "TimeoutError") return "The node has not responded in time. Try again.";
  if (error instanceof TypeError) return "The node does not respond. Try again, or open the page of another node.";
  if (error.code === "mismatch") return `${visible(error.message)} Open the key again to see its current value.`;
  return visible(error.message);
}

const bytesOf = (base64) => Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));

/** The first bytes as rows of 16: position, numbers and letters. */
function hexRows(bytes) {
  const rows = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const row = [...bytes.subarray(at, at + 16)];
    const numbers = row.map((byte) => byte.toString(16).padStart(2, "0")).join(" ").padEnd(47);
    const letters = row.map((byte) => byte > 31 && byte < 127 ? String.fromCharCode(byte) : "·").join("");
    rows.push(`${at.toString(16).padStart(6, "0")}  ${numbers}  ${letters}`);
  }
  return rows.join("\n");
}

/** JSON objects and lists with indentation, other texts as they are. Only the white space between tokens changes. */
function readable(text) {
  if (!/^\s*[[{]/.test(text) || text.length > 1 << 17) return text;
  try {
    JSON.parse(text);
  } catch {
    return text;
  }
  let [pretty, depth, previous] = ["", 0, ""];
  for (const token of jsonTokens(text)) {
    const [isFirst, isEnd] = [DEPTH_CHANGES.get(previous) === 1, DEPTH_CHANGES.get(token) === -1];
    depth += Number(isFirst) - Number(isEnd);
    if (depth > DEPTH_MAX) return text;
    if (previous === "," || isFirst !== isEnd) pretty += `\n${"  ".repeat(depth)}`;
    pretty += token === ":" ? ": " : token;
    previous = token;
  }
  return pretty;
}

/**
 * A field in which `text` is edited, and a function that returns the result. A browser turns all line ends in a field
 * into LF. So CRLF is restored if all lines ended with it, and otherwise each CR is a sign that the text does not have.
 */
export function textEditor(text, rows) {
  const field = element("textarea", { name: "value", rows, spellcheck: "false" });
  const editor = (shown, read, note) => {
    field.value = shown;
    return { field, read, note: note ? element("p", { class: "note" }, note) : null };
  };
  if (!text.includes("\r")) return editor(text, () => field.value);
  if (!/[\r\n]/.test(text.replaceAll("\r\n", ""))) {
    return editor(text, () => field.value.replaceAll("\n", "\r\n"), "Lines end with CRLF.");
  }
  let sign = "⟨CR⟩";
  for (let number = 1; text.includes(sign); number += 1) sign = `⟨CR${number}⟩`;
  return editor(text.replaceAll("\r", sign), () => field.value.replaceAll(sign, "\r"),
    `${sign} stands for a carriage return.`);
}

/** A value: text, or bytes that are not text. A long one is cut, with a button that shows more. */
export function valueView(text, base64) {
  const bytes = base64 === undefined ? null : bytesOf(base64);
  const whole = bytes ? hexRows(bytes.subarray(0, 1 << 16)) : readable(text);
  const content = element("pre", { class: "value", tabindex: 0 });
  const length = bytes ? size(bytes.length) : plural(text.length, "character");
  const more = button(`Show more of ${length}`, () => show(shown * 10));
  let shown = 0;
  const show = (end) => {
    shown = end;
    content.replaceChildren(markedValue(whole.slice(0, end)));
    more.hidden = end >= whole.length;
  };
  show(TEXT_LENGTH);
  const part = bytes?.length > 1 << 16 ? `, of which you see the first ${size(1 << 16)}` : "";
  const note = bytes ? element("p", { class: "note" }, `Binary, ${size(bytes.length)}${part}`) : null;
  return element("div", {}, note, whole === "" ? element("p", { class: "note" }, "empty") : content, more);
}

/** The beginning of a value in one line. */
export function shortValue(text, base64) {
  if (base64 !== undefined) return element("span", { class: "note" }, `binary, ${size(bytesOf(base64).length)}`);
  const line = text.slice(0, SHORT_LENGTH).replace(/\n\s*(?=\S)/g, " ");
  return element("span", { class: "short" }, markedValue(text.length > SHORT_LENGTH ? `${line}…` : line));
}

export const facts = (pairs) => element("dl", { class: "facts" },
  ...pairs.filter(([, value]) => value !== null && value !== undefined)
    .map(([name, value]) => element("div", {}, element("dt", {}, name), element("dd", {}, value))));

/** The head of a table. A name that begins with # is that of a column of numbers. */
export const headOf = (...columns) => columns.map((name) =>
  element("th", { scope: "col", class: name.startsWith("#") && "number" }, name.replace(/^#/, "")));

/**
 * A table that is read page by page. `load(after)` returns `{ items, after }`, where `after` is null on the last page.
 * Several requests are sent for a page until it has `limit` items. `row(item)` returns the cells of a row. With
 * `details(item)`, the first cell is a button that shows more below the row. `columns` are as for `headOf`.
 */
export class PagedTable {
  #options;
  #body = element("tbody");
  #message = element("p", { class: "note", role: "status" });
  #more;
  #after = null;
  #generation = 0;
  pages = 0;

  constructor(options) {
    this.#options = options;
    this.#more = button("More", () => this.#read(this.#after), { hidden: true });
    const head = element("tr", {}, ...headOf(...options.columns));
    this.element = element("div", {}, element("div", { class: "scroll" },
      element("table", {}, element("thead", {}, head), this.#body)), this.#message, this.#more);
  }

  /** Reads the first page again. */
  async reload() {
    await this.#read(null);
  }

  async #read(after) {
    this.#generation += 1;
    const generation = this.#generation;
    const items = [];
    let next = after;
    try {
      for (let requests = 0; requests < REQUESTS_MAX; requests += 1) {
        const page = await this.#options.load(next);
        if (generation !== this.#generation) return;
        items.push(...page.items);
        next = page.after;
        if (next === null || items.length >= (this.#options.limit ?? 1)) break;
      }
    } catch (error) {
      if (generation === this.#generation) this.#fail(error);
      return;
    }
    const rows = items.map((item) => this.#row(item));
    if (after === null) this.#replaceRows(rows);
    else this.#body.append(...rows);
    this.pages = after === null ? 1 : this.pages + 1;
    this.#after = next;
    this.#more.hidden = next === null;
    const isEmpty = this.#body.childElementCount === 0;
    this.#more.textContent = isEmpty ? "Search further" : "More";
    this.#message.className = "note";
    this.#message.textContent = !isEmpty ? "" : next === null ? this.#options.empty : "Nothing found so far.";
  }

  /** Replaces all rows. The focus stays where it is. */
  #replaceRows(rows) {
    const focused = this.#body.contains(document.activeElement) ? document.activeElement.textContent : null;
    this.#body.replaceChildren(...rows);
    for (const control of this.#body.querySelectorAll("a, button")) {
      if (control.textContent === focused) control.focus({ preventScroll: true });
    }
  }

  #row(item) {
    const cells = this.#options.row(item);
    const row = element("tr");
    if (this.#options.details) cells[0] = this.#toggle(cells[0], row, item);
    row.append(...cells.map((cell, index) =>
      element("td", { class: this.#options.columns[index].startsWith("#") && "number" }, cell ?? "")));
    return row;
  }

  /** A button that shows and hides the details of a row. */
  #toggle(label, row, item) {
    let details = null;
    const toggle = button(label, () => {
      details ??= element("tr", { class: "details" },
        element("td", { colspan: this.#options.columns.length }, this.#options.details(item)));
      const isOpen = details.isConnected;
      if (isOpen) details.remove();
      else row.after(details);
      toggle.setAttribute("aria-expanded", String(!isOpen));
    }, { class: "link", "aria-expanded": "false" });
    return toggle;
  }

  #fail(error) {
    // A list that the user may not read is not read again by itself.
    if (error.status === 401 || error.status === 403) this.pages = 0;
    if (this.#after === null) this.#body.replaceChildren();
    this.#more.hidden = this.#after === null;
    this.#message.className = "bad";
    this.#message.textContent = problemOf(error);
  }
}

/** A field for a search, which begins as soon as the user pauses. */
export function searchField(label, placeholder, search) {
  let timer;
  const input = element("input", { type: "search", placeholder, autocomplete: "off", spellcheck: "false",
    "aria-label": label, oninput: () => {
      clearTimeout(timer);
      timer = setTimeout(() => search(input.value), 250);
    } });
  const form = element("form", { role: "search", onsubmit: (event) => {
    event.preventDefault();
    clearTimeout(timer);
    search(input.value);
  } }, input);
  return form;
}

/** Enters `text` into a field of `searchField`, and searches for it. */
export function searchFor(form, text) {
  form.querySelector("input").value = text;
  form.requestSubmit();
}

/** What the user may do with a key or a queue; with any of them if `name` is undefined. */
export async function accessTo(context, name) {
  const query = name === undefined ? "" : `?name=${encodeURIComponent(name)}`;
  for (let attempt = 0; attempt < ACCESS_ATTEMPTS; attempt += 1) {
    try {
      return await context.request("GET", `/access${query}`, undefined, { quiet: true });
    } catch (error) {
      if (error.status === 401 || error.status === 403) break;
      // A node that has just started refuses all requests for a moment.
      await new Promise((done) => setTimeout(done, 1000));
    }
  }
  return { user: null, root: false, read: false, write: false };
}

/**
 * A button that changes something: it asks once and sends the request. Then it calls `done` with the response, or shows
 * in `message` why the request was refused.
 */
export function changeButton(context, label, { question, send, message, done, isDestructive = false }) {
  const control = button(label, async () => {
    if (!await context.confirm(question(), label, isDestructive)) return;
    control.disabled = true;
    message.className = "note";
    message.textContent = "";
    try {
      await done(await send());
    } catch (error) {
      message.className = "bad";
      message.textContent = problemOf(error);
    } finally {
      control.disabled = false;
    }
  }, { class: isDestructive && "danger" });
  return control;
}

export const messageLine = () => element("p", { class: "note", role: "status" });

export const labelled = (label, field) => element("label", {}, `${label} `, field);

/** A form that changes something: it asks once, calls `send` and then `done`, or shows why that was refused. */
export function editForm(context, label, fields, { question, send, done, cancel = () => navigate(location.hash) }) {
  const message = messageLine();
  const onsubmit = async (event) => {
    event.preventDefault();
    if (!await context.confirm(question(), label)) return;
    try {
      await done(await send());
    } catch (error) {
      message.className = "bad";
      message.textContent = problemOf(error);
    }
  };
  return element("form", { class: "edit", onsubmit }, ...fields, message,
    element("div", { class: "row" }, element("button", { class: "main" }, label), button("Cancel", () => cancel())));
}

/** Shows a form in place of the details. `back` is as for `detailHead`. */
export function showForm(detail, title, form, back = {}) {
  detail.replaceChildren(detailHead(title, back), form);
  form.querySelector(":is(input, textarea):enabled")?.focus();
}

/** Calls `refresh` every `ms` milliseconds while `owner` is in the visible data view, and never twice at a time. */
export function repeat(owner, ms, refresh) {
  const next = async () => {
    if (!owner.isConnected) return;
    if (!document.hidden && currentRoute().view === "data") await refresh();
    setTimeout(next, ms);
  };
  setTimeout(next, ms);
}

/** A heading with buttons at its right. */
export const toolbar = (title, ...controls) =>
  element("div", { class: "toolbar" }, element("h2", {}, title), ...controls);

/** The place for what is selected. `hint` is shown while it is empty. */
export const detailPane = (hint) => element("div", { class: "card detail", "data-hint": hint });

/** The heading of the details. On a phone they replace the list, and a link leads `back` to that selection. */
export const detailHead = (name, back, ...controls) => element("div", { class: "toolbar" },
  element("h2", {}, anchor(hrefOf("data", back), { class: "back", "aria-label": "Back" }, "←"), markedName(name)),
  ...controls);

/** A list on the left, with further cards below it, and what is selected on the right. */
export const twoColumns = (list, detail, ...cards) => element("div", { class: "panel" },
  element("div", { class: "list" }, element("div", { class: "card" }, ...list), ...cards), detail);

/** A link within the page. A click on the link to the current URL shows its content anew. */
function anchor(href, attributes, ...content) {
  const onclick = (event) => {
    if (event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    navigate(href);
    if (matchMedia("(max-width: 800px)").matches) scrollTo(0, 0);
  };
  return element("a", { href, onclick, ...attributes }, ...content);
}

/** Marks a link if the URL has all its parameters. */
function markIfCurrent(link) {
  const { parameters } = currentRoute();
  const own = new URLSearchParams(link.hash.slice("#data?".length));
  link.ariaCurrent = [...own].every(([name, value]) => parameters.get(name) === value) ? "true" : null;
  return link;
}
onRoute(() => document.querySelectorAll("a.link").forEach(markIfCurrent));

/** A name in a list, as a link to its details. */
export const link = (name, selection) =>
  markIfCurrent(anchor(hrefOf("data", selection), { class: "link" }, markedName(name)));

/** The parameter for a key, which may be any bytes. */
const keyParameter = ({ key, keyBase64 }) => (keyBase64 === undefined ? { key } : { keyBase64 });
export const keyQuery = (item) => String(new URLSearchParams(keyParameter(item)));
export const keyLink = (item, scope = {}) => link(item.key, { ...scope, ...keyParameter(item) });

/** The key that the parameters of a URL name, or null. */
export function keyIn(parameters) {
  const keyBase64 = parameters.get("keyBase64");
  if (keyBase64 === null) return parameters.has("key") ? { key: parameters.get("key") } : null;
  try {
    return { key: new TextDecoder().decode(bytesOf(keyBase64)), keyBase64 };
  } catch {
    // The node explains what is wrong with it.
    return { key: keyBase64, keyBase64 };
  }
}
