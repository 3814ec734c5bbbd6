// The Redis store: the keys of all its databases with their types and sizes, and values of every type.

import { markedName } from "./marks.js";
import {
  PagedTable, accessTo, button, changeButton, count, detailHead, detailPane, duration, element, facts, keyIn, keyLink,
  keyQuery, messageLine, plural, problemOf, searchField, searchFor, showForm, size, toolbar, twoColumns, valueView,
} from "./panel-parts.js";
import { Prefixes } from "./prefixes.js";
import { hrefOf, navigate, onSelection } from "./route.js";
import { TYPES, expiryForm, itemForm, newKeyForm } from "./store-editor.js";

const PAGE_KEYS = 50;
const PAGE_ITEMS = 50;
const DATABASES = 16;
/** How many keys are read to find prefixes. */
const SAMPLE_KEYS = 1000;

const COLUMNS = {
  list: ["Position", "Value"], hash: ["Field", "Value"], set: ["Member"], zset: ["Score", "Member"],
  stream: ["Entry", "Fields"],
};

const lengthOf = ({ type, length }) => type === "string" ? size(length) : plural(length, "item");
const expiryOf = ({ expiresInMs }) => expiresInMs === null ? "" : duration(expiresInMs);
const typeTag = (type) => element("span", { class: `tag series-${Object.keys(TYPES).indexOf(type)}` }, TYPES[type]);

const isPattern = (text) => /[*?[\\]/.test(text);
/** Text without special characters finds the keys that begin with it. */
const patternOf = (text) => isPattern(text) ? text : `${text}*`;
/** The part of a URL that names a database. */
const within = (database) => ({ db: database || null });

export async function open(section, context) {
  let [text, database, exactKey] = ["", null, null];
  const reload = () => Promise.all([keys.reload(), prefixes.show(isPattern(text) ? "" : text)]);
  const listPath = (more) => `/entries?${new URLSearchParams(
    { database, pattern: patternOf(text), ...(type.value && { type: type.value }), ...more })}`;
  const sample = async () => {
    const page = await context.request("GET", listPath({ limit: SAMPLE_KEYS }), undefined, { quiet: true });
    const keys = page.keys.filter(({ keyBase64 }) => keyBase64 === undefined).map(({ key }) => key);
    // The search would take such a prefix for a pattern.
    return { keys: keys.filter((key) => !isPattern(key)), isComplete: page.after === null && !keys.some(isPattern) };
  };
  const prefixes = new Prefixes(sample, (chosen) => searchFor(search, chosen));
  const type = element("select", { "aria-label": "Type", onchange: reload }, element("option", { value: "" },
    "All types"), ...Object.entries(TYPES).map(([value, label]) => element("option", { value }, label)));
  const databases = element("select", { name: "database", "aria-label": "Database",
    onchange: () => navigate(hrefOf("data", within(databases.selectedIndex))) },
  ...Array.from({ length: DATABASES }, (_, value) => element("option", { value }, `db${value}`)));
  const detail = detailPane("Select a key to see its value.");
  const keys = new PagedTable({
    columns: ["Key", "Type", "#Size", "#TTL"], limit: PAGE_KEYS,
    empty: "No key that you may read matches this.",
    load: async (after) => {
      const page = await context.request("GET", listPath({ limit: PAGE_KEYS, ...(after !== null && { after }) }));
      page.databases?.forEach((total, number) => {
        databases.options[number].textContent = `db${number} (${total === 0 ? "empty" : plural(total, "key")})`;
      });
      const exact = after === null ? await findExact(context, database, text, type.value) : [];
      if (after === null) exactKey = exact[0]?.key;
      // The store lists keys by their hashes. A list that is complete can be sorted.
      if (after === null && page.after === null) page.keys.sort((one, other) => (one.key < other.key ? -1 : 1));
      return { items: [...exact, ...page.keys.filter(({ key }) => key !== exactKey)], after: page.after };
    },
    row: (item) => [keyLink(item, within(database)), typeTag(item.type), lengthOf(item), expiryOf(item)],
  });
  const search = searchField("Find keys", "Prefix or pattern, such as user:*", (entered) => {
    text = entered;
    reload();
  });
  const controls = toolbar("Keys", button("Refresh", reload));
  const filters = element("div", { class: "row" }, databases, search, type);
  section.replaceChildren(twoColumns([controls, filters, prefixes.element, keys.element], detail));
  onSelection(detail, (parameters) => {
    const chosen = Math.max(0, [...databases.options].findIndex(({ value }) => value === parameters.get("db")));
    const item = keyIn(parameters);
    if (chosen !== database) {
      databases.selectedIndex = database = chosen;
      reload();
    }
    detail.replaceChildren();
    if (item) showKey(detail, context, database, item, reload);
  });
  if (!(await accessTo(context)).write) return;
  const create = (key, item) =>
    context.request("PUT", `/entry?${keyQuery({ key })}&database=${database}&expect=absent`, item);
  controls.append(button("New key", () => showForm(detail, "New key", newKeyForm(context, create, (key) => {
    reload();
    navigate(hrefOf("data", { ...within(database), key }));
  }), within(database)), { class: "main" }));
}

/** The key with exactly this name comes first, because finding it among a million others takes a while. */
async function findExact(context, database, key, type) {
  if (key === "") return [];
  try {
    const path = `/entry?${keyQuery({ key })}&database=${database}&limit=1`;
    const found = await context.request("GET", path, undefined, { quiet: true });
    return type === "" || found.type === type ? [found] : [];
  } catch {
    return [];
  }
}

async function showKey(detail, context, database, item, changed) {
  const query = `${keyQuery(item)}&database=${database}`;
  const read = (after) =>
    context.request("GET", `/entry?${query}&limit=${PAGE_ITEMS}${after === null ? "" : `&after=${after}`}`);
  const again = () => showKey(detail, context, database, item, changed);
  const [message, content] = [messageLine(), element("div")];
  const controls = detailHead(item.key, within(database), button("Refresh", again));
  detail.replaceChildren(controls, message, content);
  const found = await read(null).catch((error) => { message.textContent = problemOf(error); });
  if (!found) return;
  const access = await accessTo(context, item.key);
  const target = {
    name: item.key, type: found.type, done: () => Promise.all([changed(), again()]),
    send: (method, path, body) => context.request(method, `${path}?${query}&expect=${found.revision}`, body),
  };
  const edit = (form) => showForm(detail, item.key, form, within(database));
  const editButton = (part, label = "Edit") => button(label, () => edit(itemForm(context, target, part)));
  const removeButton = (part) => changeButton(context, "Remove", {
    question: () => `Remove this item from ${JSON.stringify(item.key)}?`, isDestructive: true, message,
    send: () => target.send("DELETE", "/entry", { type: found.type, ...identityOf(found.type, part) }),
    done: target.done,
  });
  const actions = (part) => !access.write || !isWhole(part) ? "" : element("div", { class: "actions" },
    ["set", "stream"].includes(found.type) ? null : editButton(part), removeButton(part));
  content.append(facts([["Type", typeTag(found.type)], ["Size", lengthOf(found)], ["Database", database],
    ["TTL", expiryOf(found) || "none"]]), valueOf(found, read, actions));
  if (!access.write) return;
  if (found.type !== "string") controls.append(editButton(null, "Add item"));
  else if (found.after === null && isWhole(found.items[0] ?? {})) controls.append(editButton(found.items[0] ?? {}));
  controls.append(button("Set TTL", () => edit(expiryForm(context, target, found.expiresInMs))),
    changeButton(context, "Delete", {
      question: () => `Delete the key ${JSON.stringify(item.key)} with ${lengthOf(found)}?`, isDestructive: true,
      send: () => target.send("DELETE", "/entry"), message, done: target.done,
    }));
}

/** False if an item is binary or was cut, so that writing back its text would change it. */
const isWhole = (item) => !Object.keys(item).some((name) => /(Base64|Bytes)$/.test(name));

const identityOf = (type, { position, field, id, value }) =>
  ({ list: { position }, hash: { field }, stream: { id } })[type] ?? { value };

/** The value of a key, whose first part is `found`. `actions` returns the buttons of an item. */
function valueOf(found, read, actions) {
  if (found.type === "string" && found.after === null) return partOf(found.items[0] ?? { value: "" }, "value");
  const cells = (item) => {
    switch (found.type) {
      case "list": return [count(item.position), partOf(item, "value")];
      case "hash": return [fieldOf(item), partOf(item, "value")];
      case "zset": return [item.score, partOf(item, "value")];
      case "stream": return [item.id, facts(item.fields.map((field) => [fieldOf(field), partOf(field, "value")]))];
      default: return [partOf(item, "value")];
    }
  };
  const items = new PagedTable({
    columns: [...(COLUMNS[found.type] ?? ["Value"]), ""], empty: "Nothing is stored here.",
    load: async (after) => {
      const page = after === null ? found : await read(after);
      return { items: page.items.map((item, index) => ({ ...item, position: Number(after) + index })),
        after: page.after };
    },
    row: (item) => [...cells(item), found.type === "string" ? "" : actions(item)],
  });
  items.reload();
  return items.element;
}

const fieldOf = (item) =>
  (item.fieldBase64 === undefined && item.fieldBytes === undefined ? markedName(item.field) : partOf(item, "field"));

/** A text or binary field of an item. Only the beginning of a long one has been read. */
function partOf(item, name) {
  const whole = item[`${name}Bytes`];
  const view = valueView(item[name], item[`${name}Base64`]);
  if (whole !== undefined) view.append(element("p", { class: "note" }, `The beginning of ${size(whole)}`));
  return view;
}
