// Forms that change a key of the Redis store: its string, an item of its value, or its time to live.

import { editForm, element, labelled, textEditor } from "./panel-parts.js";

/**
 * An item of a value, as `GET /entry` returns it, with its position in a list.
 * @typedef {{ value?: string, field?: string, score?: string, position?: number }} Item
 * A key that is changed. `send` makes a request that fails if somebody else has written the key since it was read.
 * @typedef {{ name: string, type: string, send: (method: string, path: string, body: object) => Promise<unknown>,
 *   done: () => unknown }} Target
 * @typedef {{ confirm: (question: string, label: string) => Promise<boolean> }} Context
 */

/** @type {Record<string, string>} */
export const TYPES = {
  string: "string", list: "list", hash: "hash", set: "set", zset: "sorted set", stream: "stream",
};

/**
 * The fields for an item of this type, and a function that reads them. What identifies an existing item is fixed.
 * @param {string} type
 * @param {Item | null} item
 */
function itemFields(type, item) {
  const value = textEditor(item?.value ?? "", type === "string" ? 10 : 4);
  const field = element("input", { name: "field", value: item?.field, disabled: item !== null, autocomplete: "off" });
  const score = element("input", { name: "score", value: item?.score ?? "0", required: true, autocomplete: "off" });
  const [hasField, hasScore] = [type === "hash" || type === "stream", type === "zset"];
  value.field.disabled = hasScore && item !== null;
  const fields = [
    hasField ? labelled("Field", field) : null,
    hasScore ? labelled("Score", score) : null,
    labelled(hasScore || type === "set" ? "Member" : "Value", value.field),
    value.note,
  ];
  const read = () => ({
    type,
    value: value.read(),
    field: hasField ? (item?.field ?? field.value) : undefined,
    score: hasScore ? score.value.trim() : undefined,
    position: type === "list" ? item?.position : undefined,
  });
  return { fields: fields.filter((part) => part !== null), read };
}

/**
 * A form for a string or an item; `item` is null for a new one.
 * @param {Context} context
 * @param {Target} target
 * @param {Item | null} item
 */
export function itemForm(context, { name, type, send, done }, item) {
  const { fields, read } = itemFields(type, item);
  return editForm(context, "Write", fields, {
    question: () => `Write the key ${JSON.stringify(name)}?`,
    send: () => send("PUT", "/entry", read()),
    done,
    cancel: done,
  });
}

/**
 * A form for the time to live.
 * @param {Context} context
 * @param {Target} target
 * @param {number | null} expiresInMs
 */
export function expiryForm(context, { name, send, done }, expiresInMs) {
  const value = expiresInMs === null ? "" : Math.ceil(expiresInMs / 1000);
  const seconds = element("input", { name: "seconds", type: "number", min: 1, placeholder: "none", value });
  return editForm(context, "Write", [labelled("Time to live in seconds", seconds)], {
    question: () => `Let ${JSON.stringify(name)} expire ${seconds.value ? `in ${seconds.value} s` : "never"}?`,
    send: () => send("POST", "/entry/expire", { ttlSeconds: seconds.value ? Number(seconds.value) : null }),
    done,
    cancel: done,
  });
}

/**
 * A form for a new key with its first item.
 * @param {Context} context
 * @param {(key: string, item: object) => Promise<unknown>} create
 * @param {(key: string) => unknown} done
 */
export function newKeyForm(context, create, done) {
  const key = element("input", { name: "key", required: true, autocomplete: "off" });
  const holder = element("div", { class: "edit" });
  let item = itemFields("string", null);
  const onchange = () => {
    item = itemFields(type.value, null);
    holder.replaceChildren(...item.fields);
  };
  const options = Object.entries(TYPES).map(([value, label]) => element("option", { value }, label));
  const type = element("select", { name: "type", onchange }, ...options);
  holder.append(...item.fields);
  return editForm(context, "Write", [labelled("Key", key), labelled("Type", type), holder], {
    question: () => `Write the key ${JSON.stringify(key.value)}?`,
    send: () => create(key.value, item.read()),
    done: () => done(key.value),
  });
}
