// Steady clients of `archipel up`: one for each node, and what each of their requests has experienced.

import { button, element } from "./elements.js";

/** The height of a bar in pixels: short for fast requests, and full from this many milliseconds on. */
const [BAR_MIN, BAR_MAX, SLOW_MS] = [5, 30, 2000];

const seconds = (ms) => ms < 1000 ? `${ms} ms` : `${(ms / 1000).toFixed(1)} s`;

function describe({ request, state, reason, lastedMs }) {
  const lasted = seconds(lastedMs);
  if (state === "done") return `${request} done in ${lasted}`;
  if (state === "waiting") return `${request} waiting for ${lasted}`;
  const result = state === "unknown" ? "has an unknown outcome" : "refused";
  return `${request} ${result} after ${lasted}: ${reason}`;
}

function describeInterruption({ startedAtMs, lastedMs, isOver }) {
  const time = new Date(startedAtMs).toLocaleTimeString("en-GB");
  return isOver ? `Interrupted for ${seconds(lastedMs)} at ${time}` : `Interrupted for ${seconds(lastedMs)} so far`;
}

const bar = (request) => {
  const height = BAR_MIN + (BAR_MAX - BAR_MIN) * Math.min(1, Math.sqrt(request.lastedMs / SLOW_MS));
  const drawn = element("i", { class: request.state, title: describe(request) });
  drawn.style.height = `${Math.round(height)}px`;
  return drawn;
};

function drawClient({ node, experience: { requests, interruptions } }) {
  const bars = requests.map(bar);
  const last = requests.at(-1);
  const interruption = interruptions.at(-1);
  const text = interruption ? describeInterruption(interruption) : "Not interrupted";
  return element("tr", {}, element("th", { scope: "row" }, node),
    element("td", { class: "bars", "aria-hidden": "true" }, ...bars),
    element("td", { class: `last ${last?.state ?? ""}` }, last ? describe(last) : ""),
    element("td", { class: interruption && !interruption.isOver ? "bad" : "" }, text));
}

/** Adds the clients to `section`. Returns a function that shows what they have experienced; null if none runs. */
export function openClients(section, { start, stop, confirm }) {
  const rows = element("tbody");
  const about = element("small", {}, "See what clients experience while you break the cluster.");
  const sign = (state, text) => element("span", {}, element("i", { class: state }), text);
  const legend = element("p", { class: "soft legend" }, "Each bar is a request. A high one took long.",
    sign("done", "done"), sign("waiting", "waiting"), sign("refused", "refused"), sign("unknown", "unknown outcome"));
  const toggle = button("", async () => {
    if (isRunning) return stop();
    const question = "One client for each node will send it four requests a second. The clients use keys of their " +
      "own, and remove them when you stop them.";
    if (!await confirm(question, "Start clients")) return undefined;
    return start();
  });
  let isRunning = false;
  const table = element("table", {}, rows);
  section.replaceChildren(element("div", { class: "toolbar" }, element("h2", {}, "Clients ", about), toggle), table,
    legend);
  return (clients) => {
    isRunning = clients !== null;
    toggle.textContent = isRunning ? "Stop clients" : "Start clients";
    table.hidden = legend.hidden = !isRunning;
    rows.replaceChildren(...(clients ?? []).map(drawClient));
  };
}
