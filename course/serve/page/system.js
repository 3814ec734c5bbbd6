// The whole system of `archipel lab up`: its picture, its controls, and the choice of the node that gets the requests.

import { currentNode, moveTo, settings } from "./connection.js";
import { act, areLinked, askControls, conditionOf, faultButton, fragment, isCut, isDown } from "./controls.js";
import { showLanes } from "./diagram.js";
import { button, element } from "./elements.js";
import { events, noteEvent } from "./events.js";
import { forgetExchanges } from "./exchanges.js";
import { describeDirections, drawPicture, shapeOf } from "./nodes.js";
import { say, toBody } from "./parts.js";
import { STATES, processes, showProcesses } from "./processes.js";
import { explainLogs, logNotes } from "./state.js";

/** @typedef {import("./controls.js").Process} Process */
/** @typedef {import("./controls.js").System} System */

const NODE_COUNTS = [3, 5, 7];

/** The system as it was last drawn. @type {System | undefined} */
let shown;

/** The choice of the node that gets the requests. */
export const chooser = element("div", { id: "chooser", class: "row", role: "group", hidden: true });

const heal = faultButton(say("Heal all links", "Rétablir tous les liens"), "heal", []);
const split = button("", splitNetwork, { id: "split", class: "danger", hidden: true });
const nodeCount = element("select", {
  id: "node-count",
  hidden: true,
  "aria-label": say("Number of nodes", "Nombre de nœuds"),
  title: say("Changing the number erases the disks.", "Changer ce nombre efface les disques."),
  onchange: () => beginAgain("/nodes", { count: Number(nodeCount.value) }),
});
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
    if (await act("/restart")) onRestart();
  };
  const toolbar = element("div", { id: "toolbar", class: "row" }, changed,
    button(say("Restart with my program", "Relancer avec mon programme"), restart, { id: "restart" }),
    button(say("Begin again with empty disks", "Repartir de zéro"), () => beginAgain("/begin-again"),
      { id: "begin-again", class: "danger" }),
    button(say("Stop the system", "Arrêter le système"), () => act("/stop"), { id: "stop", class: "danger" }));
  const network = element("div", { id: "network" }, picture.stage, element("div", {}, nodeCount, split, heal, hint));
  return [toolbar, element("section", { id: "system", class: "card" }, network, processes, logNotes,
    element("h3", {}, say("What has happened, latest first", "Ce qui s'est passé, du plus récent au plus ancien")),
    events)];
}

/** The clients begin again too: a chat would otherwise wait for the numbers after its last message. */
function reloadEmpty() {
  forgetExchanges();
  location.reload();
}

/** @type {(path: string, fields?: object) => Promise<void>} */
async function beginAgain(path, fields) {
  if (await act(path, fields)) reloadEmpty();
  else nodeCount.value = `${settings.ports.length}`;
}

/** @param {number} count */
const minorityOf = (count) => Math.floor((count - 1) / 2);

/** @param {number} current */
function drawSizes(current) {
  for (const count of [...new Set([...NODE_COUNTS, current])].sort()) {
    const label = `${count} ${say("node", "nœud")}${count > 1 ? "s" : ""}`;
    nodeCount.append(element("option", { value: count, selected: count === current }, label));
  }
  nodeCount.hidden = false;
  const minority = minorityOf(current);
  const majority = current - minority;
  split.textContent = say(`Split ${minority} from ${majority}`, `Séparer en ${minority} et ${majority}`);
  // A single node has its button "Isolate".
  split.hidden = minority < 2;
}

/** Cuts off a minority: the leader, and its neighbours in the picture. */
function splitNetwork() {
  const nodes = shown?.nodes ?? [];
  const leader = Math.max(0, nodes.findIndex((node) => toBody(node.shown).role === "leader"));
  const side = [...nodes, ...nodes].slice(leader, leader + minorityOf(nodes.length));
  act("/split", { nodes: side.map(({ name }) => name) });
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

/** @type {(process: Process) => import("./nodes.js").Shape} */
function shapeOfProcess(process) {
  const { name } = process;
  const state = conditionOf(process);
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
  showLanes(shapes);
  if (!shown && system.isResizable) drawSizes(nodes.length);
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
  // Another number of nodes has other ports, and the page may only contact those with which it was loaded.
  const ports = system.nodes.flatMap(({ address }) => address.split(":").slice(1));
  if (`${ports}` === `${settings.ports}`) show(system);
  else reloadEmpty();
  return system;
}
