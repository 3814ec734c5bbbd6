// The leaderless store: the ring, the value of a key or its siblings, and which nodes have it.

import {
  PagedTable, accessTo, button, changeButton, detailHead, detailPane, duration, editForm, element, labelled, link,
  messageLine, plural, problemOf, showForm, textEditor, toolbar, twoColumns, valueView,
} from "./panel-parts.js";
import { RingView } from "./ring.js";
import { hrefOf, navigate, onSelection } from "./route.js";

const PAGE_KEYS = 25;
const KINDS = { key: "value", counter: "counter", set: "set", map: "map" };

/** The parameters of a key's URL. Each type has keys of its own. */
const selectionOf = (kind, key) => ({ type: KINDS[kind] ?? "value", key });

export function open(section, context) {
  const key = element("input", { name: "key", required: true, autocomplete: "off", spellcheck: "false",
    placeholder: "Key", "aria-label": "Key" });
  const kind = element("select", { name: "kind", "aria-label": "Type" },
    ...Object.entries(KINDS).map(([value, label]) => element("option", { value }, label)));
  const detail = detailPane("Select a key to see its value and its replicas. Read a new key to write it.");
  const ringView = new RingView(context);
  const form = element("form", { class: "row", onsubmit: (event) => {
    event.preventDefault();
    navigate(hrefOf("data", selectionOf(kind.value, key.value)));
  } }, key, kind, element("button", { class: "main" }, "Read"));
  const keys = new PagedTable({
    columns: ["Key", "Type"], limit: PAGE_KEYS, empty: "There are no keys.",
    load: async (cursor) => {
      const parameters = new URLSearchParams({ limit: PAGE_KEYS, ...(cursor !== null && { cursor }) });
      const page = await context.request("GET", `/keys?${parameters}`);
      return { items: page.keys.map((item) => selectionOf(item.kind, item.key)), after: page.cursor };
    },
    row: (item) => [link(item.key, item), element("span", { class: "tag" }, item.type)],
  });
  const changed = () => keys.reload();
  section.replaceChildren(twoColumns([toolbar("Keys", button("Refresh", changed)), form, keys.element], detail,
    element("div", { class: "card" }, element("h2", {}, "Ring"), ringView.element)));
  onSelection(detail, (parameters) => {
    const chosen = Object.keys(KINDS).find((name) => KINDS[name] === parameters.get("type")) ?? "key";
    detail.replaceChildren();
    ringView.mark(null);
    if (parameters.get("key")) showKey({ detail, ringView, changed }, context, chosen, parameters.get("key"));
  });
  return changed();
}

async function showKey(panel, context, kind, key) {
  const path = `/${kind}/${encodeURIComponent(key)}`;
  const again = () => Promise.all([panel.changed(), showKey(panel, context, kind, key)]);
  const [message, content, controls] = [messageLine(), element("div"), detailHead(key, {}, button("Refresh", again))];
  panel.detail.replaceChildren(controls, message, content);
  let [found, ring] = [null, null];
  try {
    found = await context.request("GET", path, undefined, { verbatim: ["value", "fields"] })
      .catch((error) => (error.status === 404 ? null : Promise.reject(error)));
    const ringKind = kind === "key" ? "register" : kind;
    ring = await context.request("GET", `/ring?key=${encodeURIComponent(key)}&kind=${ringKind}`);
  } catch (error) {
    content.append(element("p", { class: "bad" }, problemOf(error)));
    return;
  }
  if (!content.isConnected) return;
  panel.ringView.mark(ring.partition);
  const owners = ring.partitions[ring.partition].map((position) => ring.members[position].name);
  const value = found ? valueOf(kind, found) : element("p", {}, `There is no ${KINDS[kind]} with this name.`);
  const nodes = element("div", {}, nodesTable(owners, found?.nodes ?? [], ring));
  content.append(value, element("h3", {}, `Replicas of partition ${ring.partition}`), nodes);
  // The first read is over when a majority has responded. A second one waits for all nodes that store the key.
  context.request("GET", `${path}?r=${ring.replicas}`).then((all) => {
    nodes.replaceChildren(nodesTable(owners, all.nodes, ring));
  }).catch(() => {});
  if (!(await accessTo(context, key)).write) return;
  if (kind === "key") {
    controls.append(button("Edit", () => showForm(panel.detail, key, writeForm(context, path, key, found, again))));
  }
  if (found) {
    controls.append(changeButton(context, "Delete", {
      question: () => `Delete ${JSON.stringify(key)}? What other clients write at the same time remains.`,
      send: () => context.request("DELETE", path, { context: found.context }),
      message, done: again, isDestructive: true,
    }));
  }
}

function valueOf(kind, found) {
  if (found.siblings) {
    return element("div", {}, element("p", {}, `${plural(found.siblings.length, "client has", "clients have")} written `
      + "this key at the same time. The next write replaces all of these values:"),
    ...found.siblings.map(({ value, valueBase64 }) => valueView(value, valueBase64)));
  }
  if (kind === "set") return valueView(JSON.stringify(found.elements));
  if (kind === "map") return valueView(found.fields);
  return valueView(String(found.value), found.valueBase64);
}

/** The nodes that should have the key, and what those that responded have. */
function nodesTable(owners, nodes, { members }) {
  const names = [...new Set([...owners, ...nodes.map((node) => node.name)])];
  const row = (name) => {
    const node = nodes.find((other) => other.name === name);
    const isSuspected = members.find((member) => member.name === name)?.suspected;
    const version = !node ? isSuspected ? "does not respond" : "has not responded yet"
      : node.versionAgeMs === null ? "has no version" : `has a version of ${duration(node.versionAgeMs)} ago`;
    return element("tr", {}, element("td", {}, name),
      element("td", {}, owners.includes(name) ? "stores this key" : "hinted handoff"),
      element("td", {}, version));
  };
  return element("table", {}, ...names.map(row));
}

function writeForm(context, path, key, found, done) {
  // The text of a binary value is an approximation, and writing it back would change the bytes.
  const value = textEditor(found?.valueBase64 === undefined ? found?.value ?? "" : "", 8);
  return editForm(context, "Write", [labelled("Value", value.field), value.note], {
    question: () => `Write the key ${JSON.stringify(key)}?`,
    send: () => context.request("PUT", path, { value: value.read(), context: found?.context ?? null }), done,
  });
}
