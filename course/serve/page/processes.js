// A row for each process of `archipel lab up`: its state, its buttons, its error and its output.

import { settings } from "./connection.js";
import { areLinked, conditionOf, faultButton, isCut, isDown } from "./controls.js";
import { element } from "./elements.js";
import { say, showChildren } from "./parts.js";
import { drawState } from "./state.js";

/** @typedef {import("./controls.js").Process} Process */
/** @typedef {import("./controls.js").System} System */

export const STATES = {
  starting: say("starting", "démarre"),
  running: say("running", "en marche"),
  paused: say("paused", "en pause"),
  stuck: say("not responding", "ne répond pas"),
  stopped: say("killed", "tué"),
  crashed: say("crashed", "planté"),
};
/** `archipel lab serve` begins each line with the time in UTC and a level. */
const LOG_PREFIX = /^\d{4}-\S+Z +[A-Z]+ /;

export const processes = element("div", { id: "processes" });

/**
 * Shows the last lines, and follows them unless the reader has scrolled up.
 * @type {(view: HTMLElement, lines: string[]) => void}
 */
export function showOutput(view, lines) {
  const text = lines.map((line) => line.replace(LOG_PREFIX, "")).join("\n") || say("Nothing yet.", "Rien encore.");
  const isAtEnd = view.scrollTop + view.clientHeight >= view.scrollHeight - 8;
  if (text === view.textContent || !isAtEnd) return;
  view.textContent = text;
  view.scrollTop = view.scrollHeight;
}

/** @type {(process: Process, system: System, isIsolated: boolean) => HTMLButtonElement[]} */
function buttonsFor(process, system, isIsolated) {
  const nodes = [process.name];
  const power = isDown(process) ? faultButton(say("Restart", "Redémarrer"), "start", nodes)
    : faultButton(say("Kill", "Tuer"), "kill", nodes);
  const pause = process.state === "paused" ? faultButton(say("Resume", "Reprendre"), "start", nodes)
    : faultButton("Pause", "pause", nodes);
  pause.disabled = isDown(process);
  const links = isIsolated ? faultButton(say("Heal", "Rétablir"), "heal", nodes)
    : faultButton(say("Isolate", "Isoler"), "isolate", nodes);
  links.hidden = system.nodes.length === 1;
  return [power, pause, links];
}

/**
 * Adds a row, and returns the function that updates it.
 * @type {(first: Process) => (process: Process, system: System) => void}
 */
function addRow({ name, address }) {
  const [tags, buttons] = [element("span"), element("span", { class: "row" })];
  const shown = element("div", { class: "shown" });
  const [error, output] = [element("pre", { class: "error" }), element("pre", { class: "output", tabindex: 0 })];
  const ontoggle = () => output.scrollTo(0, output.scrollHeight);
  // The page of that project shows the outputs side by side.
  const details = element("details", { ontoggle, hidden: settings.page === "lines" },
    element("summary", {}, say("Output", "Sortie")), element("small", {}, address), output);
  const head = element("div", { class: "row head" }, element("b", {}, name), tags, buttons);
  processes.append(element("div", { id: `process-${name}`, role: "group", "aria-label": name },
    head, shown, details, error));

  return (process, system) => {
    const peers = system.nodes.filter((other) => areLinked(process, other));
    const isIsolated = peers.length > 0
      && peers.every((other) => isCut(system, name, other.name) && isCut(system, other.name, name));
    const condition = conditionOf(process);
    const state = element("span", { class: `tag ${condition}` }, STATES[condition]);
    showChildren(tags, isIsolated ? [state, element("span", { class: "tag bad" }, say("isolated", "isolé"))] : [state]);
    const focused = [...buttons.children].findIndex((it) => it.matches(":focus"));
    showChildren(buttons, buttonsFor(process, system, isIsolated));
    buttons.querySelectorAll("button")[focused]?.focus({ preventScroll: true });
    showChildren(shown, process.shown ? [drawState(process.shown, process.commands)] : []);
    const place = process.stuckAt && `${say("It is stuck at", "Il est bloqué à la ligne")} ${process.stuckAt}`;
    const problems = [place, process.error].filter(Boolean).join("\n\n");
    showChildren(error, problems ? [new Text(problems)] : []);
    showOutput(output, process.output);
  };
}

/** @type {ReturnType<typeof addRow>[] | undefined} */
let rows;

/** @param {System} system */
export function showProcesses(system) {
  rows ??= system.nodes.map(addRow);
  for (const [index, update] of rows.entries()) update(system.nodes[index], system);
}
