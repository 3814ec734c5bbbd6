// The replicated store: its keys with their types and sizes, and values of every type.

import {
  PagedTable, accessTo, button, changeButton, count, duration, element, facts, link, messageLine, plural, searchField,
  searchFor, size, twoColumns, valueView,
} from "./panel-parts.js";
import { Prefixes } from "./prefixes.js";

const PAGE_KEYS = 50;
const PAGE_ITEMS = 50;
/** How many keys are read to find prefixes. */
const SAMPLE_KEYS = 1000;

const TYPES = { string: "string", list: "list", hash: "hash", set: "set", zset: "sorted set", stream: "stream" };
const COLUMNS = {
  string: ["Value"], list: ["Position", "Value"], hash: ["Field", "Value"], set: ["Member"], zset: ["Score", "Member"],
  stream: ["Entry", "Fields"],
};

const lengthOf = ({ type, length }) => type === "string" ? size(length) : plural(length, "item");
const expiryOf = ({ expiresInMs }) => expiresInMs === null ? "" : duration(expiresInMs);

const isPattern = (text) => /[*?[\\]/.test(text);
/** Text without special characters finds the keys that begin with it. */
const patternOf = (text) => isPattern(text) ? text : `${text}*`;

export async function open(section, context) {
  let [text, pattern] = ["", "*"];
  const reload = () => Promise.all([keys.reload(), prefixes.show(isPattern(text) ? "" : text)]);
  const sample = async () => {
    const parameters = new URLSearchParams({ pattern, limit: SAMPLE_KEYS, ...(type.value && { type: type.value }) });
    const page = await context.request("GET", `/entries?${parameters}`, undefined, { quiet: true });
    const keys = page.keys.filter(({ keyBase64 }) => keyBase64 === undefined).map(({ key }) => key);
    // The search would take such a prefix for a pattern.
    return { keys: keys.filter((key) => !isPattern(key)), isComplete: page.after === null && !keys.some(isPattern) };
  };
  const prefixes = new Prefixes(sample, (chosen) => searchFor(search, chosen));
  const type = element("select", { onchange: reload }, element("option", { value: "" }, "all types"),
    ...Object.entries(TYPES).map(([value, label]) => element("option", { value }, label)));
  let exactKey = null;
  const total = element("p", { class: "note" });
  const detail = element("div", { class: "detail" });
  const keys = new PagedTable({
    columns: ["Key", "Type", "Size", "Expires in"], limit: PAGE_KEYS,
    empty: "No key that you may read matches this.",
    load: async (after) => {
      const parameters = new URLSearchParams({ pattern, limit: PAGE_KEYS });
      if (after !== null) parameters.set("after", after);
      if (type.value) parameters.set("type", type.value);
      const page = await context.request("GET", `/entries?${parameters}`);
      total.textContent = page.countsAll ? `${plural(page.total, "key")} in the store` : "";
      const exact = after === null ? await findExact(context, text, type.value) : [];
      exactKey = exact[0]?.key ?? exactKey;
      return { items: [...exact, ...page.keys.filter(({ key }) => key !== exactKey)], after: page.after };
    },
    row: (item) => [link(item.key, () => showKey(detail, context, item, reload)), TYPES[item.type],
      lengthOf(item), expiryOf(item)],
  });
  const search = searchField("Find", "user: or *:profile", (entered) => {
    [text, pattern, exactKey] = [entered, patternOf(entered), null];
    reload();
  });
  const refresh = element("p", {}, element("label", {}, "Type ", type), " ", button("Refresh", reload));
  section.replaceChildren(twoColumns("Keys", [search, prefixes.element, refresh, total, keys.element], detail));
  await reload();
}

/** The key with exactly this name comes first, because finding it among a million others takes a while. */
async function findExact(context, key, type) {
  if (key === "") return [];
  try {
    const path = `/entry?key=${encodeURIComponent(key)}&limit=1`;
    const found = await context.request("GET", path, undefined, { quiet: true });
    return type === "" || found.type === type ? [found] : [];
  } catch {
    return [];
  }
}

async function showKey(detail, context, listed, changed) {
  const { key, keyBase64 } = listed;
  const query = keyBase64 === undefined ? `key=${encodeURIComponent(key)}`
    : `keyBase64=${encodeURIComponent(keyBase64)}`;
  const [message, about, controls] = [messageLine(), element("div"), element("p")];
  let position = 0;
  let found = listed;
  const part = (item) => {
    position += 1;
    switch (listed.type) {
      case "list": return [count(position - 1), partOf(item, "value")];
      case "hash": return [partOf(item, "field"), partOf(item, "value")];
      case "zset": return [item.score, partOf(item, "value")];
      case "stream": return [item.id, facts(item.fields.map((field) => [field.field, partOf(field, "value")]))];
      default: return [partOf(item, "value")];
    }
  };
  const items = new PagedTable({
    columns: COLUMNS[listed.type], empty: "Nothing is stored here.",
    load: async (after) => {
      if (after === null) position = 0;
      const next = after === null ? "" : `&after=${after}`;
      found = await context.request("GET", `/entry?${query}&limit=${PAGE_ITEMS}${next}`);
      about.replaceChildren(facts([["Type", TYPES[found.type]], ["Size", lengthOf(found)],
        ["Expires in", expiryOf(found) || "never"]]));
      return { items: found.items, after: found.after };
    },
    row: part,
  });
  const again = () => showKey(detail, context, found, changed);
  detail.replaceChildren(element("h2", {}, key), about, controls, message, items.element);
  controls.append(button("Refresh", again));
  await items.reload();
  if (keyBase64 !== undefined || !(await accessTo(context, key)).write) return;
  controls.append(" ", changeButton(context, "Delete", {
    question: () => `Delete the key ${JSON.stringify(key)} with ${lengthOf(found)}?`,
    send: () => context.request("DELETE", `/key/${encodeURIComponent(key)}`),
    message,
    done: () => {
      detail.replaceChildren(element("p", { class: "note", role: "status" }, `${key} is deleted.`));
      changed();
    },
  }));
}

/** A text or binary field of an item. Only the beginning of a long one has been read. */
function partOf(item, name) {
  const whole = item[`${name}Bytes`];
  const view = valueView(item[name], item[`${name}Base64`]);
  if (whole !== undefined) view.append(element("p", { class: "note" }, `The beginning of ${size(whole)}`));
  return view;
}
