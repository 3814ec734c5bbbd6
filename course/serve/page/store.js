// A client for the labs whose programs answer `read`, `write` and `cas`. Keys and values are strings.

import { settings } from "./connection.js";
import { button, element } from "./elements.js";
import { ask, send } from "./exchanges.js";
import { LABELS, reportUse } from "./labels.js";
import { form, say } from "./parts.js";

const WRITE_INTERVAL_MS = 250;
const BARS_MAX = 120;

/** A client that writes 1, 2, 3 and so on to one key, and draws the outcome of each write. */
function steadyWriter() {
  const bars = element("div", { id: "writes", "aria-hidden": "true" });
  const [confirmed, failed] = ["good", "bad"].map((kind) => element("b", { class: kind }, "0"));
  const labels = [LABELS.keepWriting, say("Stop writing", "Arrêter d'écrire")];
  let [isOn, isRunning, value] = [false, false, 0];

  async function run() {
    isRunning = true;
    while (isOn) {
      value += 1;
      const bar = bars.appendChild(element("i"));
      if (bars.children.length > BARS_MAX) bars.firstChild?.remove();
      const count = "error" in (await send("write", { key: "counter", value: `${value}` })) ? failed : confirmed;
      bar.className = count.className;
      count.textContent = `${Number(count.textContent) + 1}`;
      await new Promise((resolve) => setTimeout(resolve, WRITE_INTERVAL_MS));
    }
    isRunning = false;
  }

  const toggle = button(labels[0], () => {
    isOn = !isOn;
    toggle.textContent = labels[Number(isOn)];
    if (isOn) reportUse(LABELS.keepWriting);
    if (!isRunning) run();
  }, { id: "keep-writing", class: "button push" });
  const counts = element("small", { id: "write-counts" }, say("Writes to “counter”: ", "Écritures de « counter » : "),
    confirmed, say(" confirmed, ", " confirmées, "), failed, say(" not confirmed", " non confirmées"));
  return { toggle, chart: element("div", { id: "steady-writes" }, bars, counts) };
}

/** @returns {import("./parts.js").Client} */
export function store() {
  /** @type {(label: string, type: string, fields: Record<string, string>) => Promise<void>} */
  async function request(label, type, fields) {
    await ask(type, fields, true);
    reportUse(label);
  }

  const fields = [
    ["key", say("Key", "Clé"), say("colour", "couleur")],
    ["value", say("Value", "Valeur"), say("blue", "bleu")],
  ];
  const write = form("write", fields, LABELS.write, ([key, value]) => request(LABELS.write, "write", { key, value }));
  const [keyInput] = write.querySelectorAll("input");
  const read = button(LABELS.read, () => {
    if (keyInput.reportValidity()) request(LABELS.read, "read", { key: keyInput.value.trim() });
  }, { id: "read", class: "button" });
  const { toggle, chart } = steadyWriter();
  write.append(read, toggle);

  const change = [["from", say("Expected", "Attendue")], ["to", say("New value", "Nouvelle valeur")]];
  const cas = form("cas", change, say("Send", "Envoyer"), ([from, to]) => {
    if (keyInput.reportValidity()) ask("cas", { key: keyInput.value.trim(), from, to });
  });
  const hasCas = settings.page !== "registers" && !settings.isProject;
  const more = element("details", { hidden: !hasCas }, element("summary", {}, "Compare-and-set"), cas);
  const isRaft = settings.page === "raft";
  const title = isRaft ? say("Raft database", "Base Raft") : say("Key/value store", "Base clé-valeur");
  return { content: [element("h2", {}, title), write, chart, more] };
}
