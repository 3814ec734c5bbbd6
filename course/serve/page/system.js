// The whole system of `archipel lab up`: its picture, its controls, and the choice of the node that gets the requests.

import { currentNode, moveTo, settings } from "./connection.js";
import { act, areLinked, askControls, faultButton, fragment, isCut, isDown, problem } from "./controls.js";
import { button, element } from "./elements.js";
import { events, noteEvent } from "./events.js";
import { describeDirections, drawPicture, noteChanges, shapeOf } from "./nodes.js";
import { say } from "./parts.js";
import { STATES, processes, showProcesses } from "./processes.js";
import { explainLogs, logNotes } from "./state.js";

/** @typedef {import("./controls.js").Process} Process */
/** @typedef {import("./controls.js").System} System */

/** The system as it was last drawn. @type {System | undefined} */
let shown;

/** The choice of the node that gets the requests. */
export const chooser = element("div", { id: "chooser", class: "row", role: "group", hidden: true });

const heal = faultButton(say("Heal all links", "Rétablir tous les liens"), "heal", []);
const changed = element("small", { id: "changed", hidden: true },
  say("Your program has changed.", "Votre programme a changé."));
const hint = element("small", {},
  say("Click a link to cut or heal it.", "Cliquez sur un lien pour le couper ou le rétablir."));
const picture = drawPicture((names) => {
  if (names.length === 1) return chooseNode(names[0]);
  const [one, other] = names;
  const isBroken = shown && (isCut(shown, one, other) || isCut(shown, other, one));
  act("/actions", { action: isBroken ? "heal" : "cut", nodes: names });
});

/**
 * The toolbar, and the card with the picture and the processes. `onRestart` is called when all processes are new.
 * @type {(onRestart: () => void) => [HTMLElement, HTMLElement]}
 */
export function drawSystem(onRestart) {
  const restart = async () => {
    if (!(await act("/restart"))) return;
    noteEvent(say("All processes restart, and keep their disks.", "Tous les processus redémarrent, avec leur disque."));
    onRestart();
  };
  // The clients begin again too: a chat would otherwise wait for the numbers after its last message.
  const beginAgain = async () => (await act("/begin-again")) && location.reload();
  const toolbar = element("div", { id: "toolbar", class: "row" }, heal,
    button(say("Restart with my program", "Relancer avec mon programme"), restart, { id: "restart" }), changed,
    button(say("Begin again with empty disks", "Repartir de zéro"), beginAgain, { id: "begin-again", class: "danger" }),
    button(say("Stop the system", "Arrêter le système"), () => act("/stop"), { id: "stop", class: "danger" }), problem);
  return [toolbar, element("section", { id: "system", class: "card" }, picture.stage, hint, processes, logNotes,
    element("h3", {}, say("What has happened", "Ce qui s'est passé")), events)];
}

/** @param {number} index */
function choose(index) {
  if (index >= settings.ports.length) return;
  moveTo(index);
  for (const [at, it] of chooser.querySelectorAll("button").entries()) it.ariaPressed = `${at === index}`;
}

/** Sends the next requests to this node. Only the page of `archipel lab up` has that choice. @param {string} name */
export function chooseNode(name) {
  const index = shown?.nodes.findIndex((node) => node.name === name) ?? -1;
  if (index >= 0) choose(index);
}

/** @param {Process[]} nodes */
function drawChooser(nodes) {
  chooser.ariaLabel = say("Send requests to", "Envoyer les requêtes à");
  const another = element("a", { href: location.search + fragment, target: "_blank" },
    say("Open a second page", "Ouvrir une deuxième page"));
  chooser.append(chooser.ariaLabel,
    ...nodes.map(({ name }, index) => button(name, () => choose(index), { id: `choose-${name}` })), another);
  chooser.hidden = nodes.length === 1;
  choose(0);
}

/**
 * Leaves a node that has just died, as a real client would. The learner can still choose it again.
 * @type {(before: Process[], now: Process[]) => void}
 */
function failOver(before, now) {
  const [{ index }, next] = [currentNode(), now.findIndex(({ state }) => state === "running")];
  if (!settings.hasFailover || !chooser.isConnected || next < 0 || isDown(before[index]) || !isDown(now[index])) return;
  noteEvent(say(`This page has moved from ${now[index].name} to ${now[next].name}.`,
    `Cette page a basculé de ${now[index].name} vers ${now[next].name}.`));
  choose(next);
}

/** @type {(before: System, now: System) => void} */
function noteCuts(before, now) {
  /** @type {(one: System, other: System) => string} */
  const onlyIn = (one, other) => {
    const links = one.cutLinks.filter(({ from, to }) => !isCut(other, from, to));
    return [...new Set(links.map(({ from, to }) => [from, to].sort().join(" – ")))].join(", ");
  };
  const [cut, healed] = [onlyIn(now, before), onlyIn(before, now)];
  if (cut) noteEvent(say(`Cut: ${cut}.`, `Coupé : ${cut}.`), "bad");
  if (healed) noteEvent(say(`Healed: ${healed}.`, `Rétabli : ${healed}.`));
}

/** @type {(process: Process) => import("./nodes.js").Shape} */
function shapeOfProcess(process) {
  const { name, state } = process;
  const shape = state === "running" ? shapeOf({ name, state: process.shown, isReachable: true, hears: null })
    : { name, kind: isDown(process) ? "down" : state, role: STATES[state], text: STATES[state] };
  return { ...shape, canBeChosen: true };
}

/** @param {System} system */
function show(system) {
  const { nodes } = system;
  for (const [index, node] of nodes.entries()) {
    // A paused or slow node keeps the state that it has shown last.
    if (node.processId && node.processId === shown?.nodes[index].processId) node.shown ??= shown.nodes[index].shown;
  }
  const shapes = nodes.map(shapeOfProcess);
  if (shown) noteCuts(shown, system);
  noteChanges(shapes);
  if (shown) failOver(shown.nodes, nodes);
  else drawChooser(nodes.filter(({ address }) => address));
  shown = system;
  picture.show(shapes, (first, second) => {
    const [one, other] = [nodes[first], nodes[second]];
    if (!areLinked(one, other)) return { kind: "absent", text: "" };
    return describeDirections(!isCut(system, one.name, other.name), !isCut(system, other.name, one.name));
  });
  showProcesses(system);
  explainLogs(nodes.map((node) => node.shown));
  [heal.disabled, changed.hidden] = [system.cutLinks.length === 0, !system.isProgramChanged];
  hint.hidden = heal.hidden = nodes.length === 1;
}

/** Fetches the state of the system, shows it, and returns it. Throws an error with a message for people. */
export async function refreshSystem() {
  const system = /** @type {System} */ (await askControls("/"));
  show(system);
  return system;
}
