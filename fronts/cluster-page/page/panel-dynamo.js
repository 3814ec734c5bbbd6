// The store without a leader: the ring, the value of a key or its siblings, and which nodes have it.

import {
  accessTo, changeButton, duration, element, messageLine, plural, problemOf, textEditor, valueView,
} from "./panel-parts.js";
import { RingView } from "./ring.js";

const KINDS = { key: "value", counter: "counter", set: "set", map: "map" };

export function open(section, context) {
  const key = element("input", { name: "key", required: true, autocomplete: "off", spellcheck: "false" });
  const kind = element("select", { name: "kind" },
    ...Object.entries(KINDS).map(([value, label]) => element("option", { value }, label)));
  const detail = element("div", { class: "detail", role: "status" });
  const ringView = new RingView(context);
  const read = () => showKey({ detail, ringView }, context, kind.value, key.value);
  const form = element("form", { onsubmit: (event) => {
    event.preventDefault();
    read();
  } }, element("label", {}, "Key ", key), " ", element("label", {}, "Kind ", kind), " ",
  element("button", { class: "main" }, "Read"));
  section.replaceChildren(element("h2", {}, "Ring"), ringView.element, element("h2", {}, "Keys"),
    element("p", { class: "note" }, "Name the key that you want to see. ", element("code", {}, "archipel dynamo list"),
      " lists all of them."), form, detail);
}

async function showKey({ detail, ringView }, context, kind, key) {
  const path = `/${kind}/${encodeURIComponent(key)}`;
  const [message, controls] = [messageLine(), element("div", { class: "controls" })];
  let found;
  try {
    found = await context.request("GET", path, undefined, { verbatim: ["value", "fields"] });
  } catch (error) {
    if (error.status !== 404) {
      detail.replaceChildren(element("p", { class: "bad" }, problemOf(error)));
      return;
    }
    found = null;
  }
  const ringKind = kind === "key" ? "register" : kind;
  const ring = await context.request("GET", `/ring?key=${encodeURIComponent(key)}&kind=${ringKind}`);
  ringView.mark(ring.partition);
  const owners = ring.partitions[ring.partition].map((position) => ring.members[position].name);
  const value = found ? valueOf(kind, found) : element("p", {}, `There is no ${KINDS[kind]} with this name.`);
  const nodes = element("div", {}, nodesTable(owners, found?.nodes ?? [], ring));
  detail.replaceChildren(element("h2", {}, key), value, controls, message, element("h2", {}, "Nodes"), nodes);
  // The first read is over when a majority has responded. A second one waits for all nodes that store the key.
  context.request("GET", `${path}?r=${ring.replicas}`).then((all) => {
    nodes.replaceChildren(nodesTable(owners, all.nodes, ring));
  }).catch(() => {});
  if (!(await accessTo(context, key)).write) return;
  const again = () => showKey({ detail, ringView }, context, kind, key);
  if (kind === "key") controls.append(writeForm(context, path, key, found, again, message));
  if (found) {
    controls.append(changeButton(context, "Delete", {
      question: () => `Delete ${JSON.stringify(key)}? What other clients write at the same time remains.`,
      send: () => context.request("DELETE", path, { context: found.context }), message, done: again,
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
      element("td", {}, owners.includes(name) ? "stores this key" : "stands in for another node"),
      element("td", {}, version));
  };
  return element("table", {}, ...names.map(row));
}

function writeForm(context, path, key, found, done, message) {
  // The text of a binary value is an approximation, and writing it back would change the bytes.
  const value = textEditor(found?.valueBase64 === undefined ? found?.value ?? "" : "", 3);
  return element("form", { class: "edit", onsubmit: async (event) => {
    event.preventDefault();
    if (!await context.confirm(`Write the key ${JSON.stringify(key)}?`, "Write")) return;
    try {
      await context.request("PUT", path, { value: value.read(), context: found?.context ?? null });
      await done();
    } catch (error) {
      message.className = "bad";
      message.textContent = problemOf(error);
    }
  } }, element("label", {}, "New value ", value.field), value.note, element("button", {}, "Write"));
}
