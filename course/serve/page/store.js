// A client for the labs whose programs answer `read`, `write` and `cas`. Keys and values are strings.

import { nodePrefix, settings } from "./connection.js";
import { button, element } from "./elements.js";
import { ask } from "./exchanges.js";
import { askQuietly, form, say, toText } from "./parts.js";

const WRITE_INTERVAL_MS = 250;
const BARS_MAX = 120;

/** A client that writes 1, 2, 3 and so on to one key, and draws the outcome of each write. */
function steadyWriter() {
  const bars = element("div", { id: "writes", "aria-hidden": "true" });
  const [confirmed, failed] = ["good", "bad"].map((kind) => element("b", { class: kind }, "0"));
  const labels = [say("Keep writing", "Écrire en continu"), say("Stop writing", "Arrêter d'écrire")];
  let [isOn, isRunning, value] = [false, false, 0];

  async function run() {
    isRunning = true;
    while (isOn) {
      value += 1;
      const bar = bars.appendChild(element("i"));
      if (bars.children.length > BARS_MAX) bars.firstChild?.remove();
      const count = "error" in (await askQuietly("write", { key: "counter", value: `${value}` })) ? failed : confirmed;
      bar.className = count.className;
      count.textContent = `${Number(count.textContent) + 1}`;
      await new Promise((resolve) => setTimeout(resolve, WRITE_INTERVAL_MS));
    }
    isRunning = false;
  }

  const toggle = button(labels[0], () => {
    isOn = !isOn;
    toggle.textContent = labels[Number(isOn)];
    if (!isRunning) run();
  }, { id: "keep-writing" });
  const counts = element("div", { id: "write-counts", class: "row" },
    element("span", {}, confirmed, say("confirmed", "confirmées")),
    element("span", {}, failed, say("not confirmed", "non confirmées")), toggle);
  const advice = say("Each bar is a write to the key “counter”. Kill a node while the writes continue.",
    "Chaque barre est une écriture de la clé « counter ». Tuez un nœud pendant ce temps.");
  return element("div", { class: "panel" }, counts, bars, element("small", {}, advice));
}

/** @returns {import("./parts.js").Client} */
export function store() {
  const result = element("p", { id: "result", role: "status" });
  let sentCount = 0;

  /** @type {(type: string, fields: Record<string, string>) => Promise<void>} */
  async function send(type, fields) {
    [result.className, result.textContent] = ["soft", "…"];
    sentCount += 1;
    const [number, node] = [sentCount, element("small", {}, nodePrefix())];
    const { error, value = fields.value ?? fields.to } = await ask(type, fields);
    if (number < sentCount) return;
    result.className = error ? "bad" : "good";
    result.replaceChildren(node, error ? toText(error) : `${fields.key} = ${toText(value)}`);
  }

  const key = ["key", say("Key", "Clé"), say("colour", "couleur")];
  const value = ["value", say("Value", "Valeur"), say("blue", "bleu")];
  const change = [["from", say("Expected", "Attendue")], ["to", say("New value", "Nouvelle valeur")]];
  const cas = form("cas", [key, ...change], "Compare-and-set", ([key, from, to]) => send("cas", { key, from, to }));
  cas.hidden = settings.page === "registers";
  const isRaft = settings.page === "raft";
  const content = [
    element("h2", {}, isRaft ? say("Raft database", "Base Raft") : say("Key/value store", "Base clé-valeur")),
    form("write", [key, value], say("Write", "Écrire"), ([key, value]) => send("write", { key, value })),
    form("read", [key], say("Read", "Lire"), ([key]) => send("read", { key })),
    cas,
    result,
    steadyWriter(),
  ];
  // Whoever has written a key usually wants to read the same one.
  const keys = content.flatMap((part) => part.querySelector("input") ?? []);
  for (const typed of keys) {
    typed.addEventListener("input", () => {
      for (const other of keys.filter((it) => it !== typed)) other.value = typed.value;
    });
  }
  return { content };
}
