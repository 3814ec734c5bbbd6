// Requests to the controls of `archipel lab up`, which `cli/src/lab/up/server.rs` lists.

import { button, element } from "./elements.js";
import { reportUse } from "./labels.js";
import { say } from "./parts.js";

/**
 * @typedef {object} Process A node, a producer or a worker. Only a node has an address.
 * @property {string} name
 * @property {string} address
 * @property {"starting" | "running" | "paused" | "stopped" | "crashed"} state
 * @property {number | null} processId
 * @property {boolean} isInternal
 * @property {string[]} output
 * @property {string} [error]
 * @property {unknown} [shown]
 * @property {Record<number, string>} [commands] Those of the entries in its log, by their indexes.
 * @property {string} [stuckAt] Is set if it does not respond, and has its lines once they are known.
 */
/**
 * @typedef {{ from: string, to: string }} Cut
 * @typedef {{ nodes: Process[], cutLinks: Cut[], isProgramChanged: boolean, isResizable: boolean,
 *   codeLanguage: string | null }} System
 */

const FRAGMENT = /^#up=\d+-([\w-]+)$/;
const STORAGE_KEY = "archipel-lab-up";

/** Takes the token out of the address, so that nobody copies or projects it. Without storage, it has to stay there. */
function takeFragment() {
  try {
    if (FRAGMENT.test(location.hash)) {
      sessionStorage.setItem(STORAGE_KEY, location.hash);
      history.replaceState(null, "", location.pathname + location.search);
    }
    return sessionStorage.getItem(STORAGE_KEY) ?? "";
  } catch {
    return location.hash;
  }
}

/** The end of an address that gives another window the controls too. */
export const fragment = takeFragment();
// An address that differs only in its fragment does not load the page again.
addEventListener("hashchange", () => FRAGMENT.test(location.hash) && location.reload());

/**
 * Keeps a value across reloads of this tab, for as long as this system runs.
 * @type {(name: string, value: unknown) => void}
 */
export function remember(name, value) {
  try {
    if (fragment) sessionStorage.setItem(`${STORAGE_KEY}-${name}`, JSON.stringify({ fragment, value }));
  } catch {
    // Without storage, the value lasts until the next reload.
  }
}

/** @type {<Value>(name: string, fallback: Value) => Value} */
export function recall(name, fallback) {
  try {
    const stored = JSON.parse(sessionStorage.getItem(`${STORAGE_KEY}-${name}`) ?? "{}");
    return stored.fragment === fragment ? stored.value : fallback;
  } catch {
    return fallback;
  }
}

/** Why the last action has failed. */
export const problem = element("pre", { id: "problem", class: "error", role: "alert" });
/** Fires `change` after each action. */
export const actions = new EventTarget();

/**
 * Sends a `POST` if there is a body. Throws an error with a message for people.
 * @type {(path: string, body?: string) => Promise<unknown>}
 */
export async function askControls(path, body) {
  const headers = { Authorization: `Bearer ${FRAGMENT.exec(fragment)?.[1]}` };
  const response = await fetch(path, { method: body === undefined ? "GET" : "POST", headers, body }).catch(() => null);
  if (!response) {
    throw new Error(say("The system has stopped. Press “Run my system” in the book, or repeat your command “lab up”.",
      "Le système est arrêté. Cliquez sur « Lancer mon système » dans le livre, ou relancez votre « lab up »."));
  }
  if (response.status === 401) {
    throw new Error(say("Open the whole address that “archipel lab up” has printed: it changes at each start.",
      "Ouvrez l'adresse complète affichée par « archipel lab up » : elle change à chaque lancement."));
  }
  const content = await response.json();
  if (!response.ok) throw new Error(content.error);
  return content;
}

/**
 * Carries out the action of the control with this label. Returns false and shows the reason if that fails.
 * @type {(label: string, path: string, fields?: object) => Promise<boolean>}
 */
export async function act(label, path, fields = {}) {
  document.body.ariaBusy = "true";
  problem.textContent = await askControls(path, JSON.stringify(fields)).then(() => "", (error) => error.message);
  document.body.ariaBusy = "false";
  actions.dispatchEvent(new Event("change"));
  if (!problem.textContent) reportUse(label);
  return !problem.textContent;
}

/**
 * A button for an action of `archipel fault`.
 * @type {(label: string, action: string, nodes: string[]) => HTMLButtonElement}
 */
export function faultButton(label, action, nodes) {
  return button(label, () => act(label, "/actions", { action, nodes }));
}

/** @type {(process: Process) => boolean} */
export const isDown = ({ state }) => state === "stopped" || state === "crashed";

/** @type {(process: Process) => Process["state"] | "stuck"} */
export const conditionOf = ({ state, stuckAt }) => (state === "running" && stuckAt !== undefined ? "stuck" : state);

/** @type {(system: System, from: string, to: string) => boolean} */
export const isCut = ({ cutLinks }, from, to) => cutLinks.some((link) => link.from === from && link.to === to);

/**
 * The producer and the workers talk only to their queue.
 * @type {(one: Process, other: Process) => boolean}
 */
export const areLinked = (one, other) => one !== other && Boolean(one.address || other.address);
