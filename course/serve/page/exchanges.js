// "Your requests": the last requests of this page with their replies, the latest first.

import { currentNode, nodePrefix, settings } from "./connection.js";
import { askControls, recall, remember } from "./controls.js";
import { button, element } from "./elements.js";
import { NO_RESPONSE, askQuietly, say, toBody, toText } from "./parts.js";

/** @import { Body } from "./parts.js" */
/**
 * @typedef {object} Exchange
 * @property {string} request
 * @property {string} reply
 * @property {"pending" | "good" | "bad"} outcome
 * @property {boolean} [isInWords] Otherwise, the request and the reply are JSON.
 * @property {number} [tag]
 */

const EXCHANGES_MAX = 30;
const KEY_DOES_NOT_EXIST = 20;
const CONFIRMED = say("confirmed", "confirmée");
const LOST = say("confirmed, then lost", "confirmée, puis perdue");

export const exchanges = element("ol", { id: "exchanges", "aria-live": "polite", tabindex: 0 });

/** @type {Exchange[]} */
let listed = recall("exchanges", []);
/** @type {(tag: number) => void} */
let follow = () => {};

/** @param {Exchange} exchange */
function drawExchange({ request, reply, outcome, isInWords, tag }) {
  const [node = ""] = /^n\d+ /.exec(request) ?? [];
  const asked = element("span", {}, element("b", {}, node), request.slice(node.length));
  const content = [asked, " ", element("span", { class: outcome }, reply)];
  const attributes = { class: isInWords ? "in-words" : "in-json" };
  if (tag === undefined || !settings.hasControls) return element("li", attributes, element("div", {}, ...content));
  const title = say("Highlight its messages in the diagram", "Surligner ses messages dans le diagramme");
  const choice = button("", () => {
    chooseExchange(choice);
    follow(tag);
  }, { title });
  choice.append(...content);
  return element("li", attributes, choice);
}

exchanges.append(...listed.map(drawExchange));

/** @param {(tag: number) => void} onFollow Gets the tag of the request that the learner has clicked. */
export function makeExchangesFollowable(onFollow) {
  follow = onFollow;
}

/** @param {HTMLElement | null} chosen */
export function chooseExchange(chosen) {
  for (const choice of exchanges.querySelectorAll("button")) choice.ariaPressed = `${choice === chosen}`;
}

/** Keeps the list from returning after the next reload. */
export const forgetExchanges = () => remember("exchanges", []);

/** A `msg_id` by which the page finds its request in the history. */
export const newTag = () => crypto.getRandomValues(new Uint32Array(1))[0];

/** @param {Exchange} exchange */
function add(exchange) {
  listed = [exchange, ...listed].slice(0, EXCHANGES_MAX);
  exchanges.prepend(drawExchange(exchange));
  exchanges.children[EXCHANGES_MAX]?.remove();
}

/** @type {(exchange: Exchange, reply: string, outcome: "good" | "bad") => void} */
function settle(exchange, reply, outcome) {
  Object.assign(exchange, { reply, outcome });
  exchanges.children[listed.indexOf(exchange)]?.replaceWith(drawExchange(exchange));
  remember("exchanges", listed.filter((one) => one.outcome !== "pending"));
}

/**
 * Lists a request, and returns the function that adds its reply. A store's reads and writes are put into words.
 * @type {(request: Body, tag?: number, isInWords?: boolean) => (reply: Body) => void}
 */
function noteRequest(request, tag, isInWords = false) {
  const { type, key, value } = request;
  const words = type === "read" ? `${say("read", "lire")} ${toText(key)}` : `${toText(key)} = ${toText(value)}`;
  /** @type {Exchange} */
  const exchange =
    { request: nodePrefix() + (isInWords ? words : toText(request)), reply: "…", outcome: "pending", isInWords, tag };
  add(exchange);
  return (reply) => {
    const isMissing = isInWords && (reply.programCode ?? reply.code) === KEY_DOES_NOT_EXIST;
    if (isMissing) settle(exchange, say("does not exist", "n'existe pas"), "bad");
    else if ("error" in reply || reply.type === "error") settle(exchange, toText(reply.error ?? reply), "bad");
    else if (!isInWords) settle(exchange, toText(reply), "good");
    else settle(exchange, type === "read" ? toText(reply.value) : CONFIRMED, "good");
  };
}

/** @type {(request: Body, reply: Body, tag?: number) => void} */
export const noteExchange = (request, reply, tag) => noteRequest(request, tag)(reply);

export const hasConfirmedWrite = () => listed.some(({ reply }) => reply === CONFIRMED);

/** @param {number[]} tags Those of the confirmed writes that are lost. */
export function markLostExchanges(tags) {
  for (const exchange of listed) {
    const { isInWords, outcome, tag = -1 } = exchange;
    if (isInWords && outcome === "good" && tags.includes(tag)) settle(exchange, LOST, "bad");
  }
}

/**
 * Like `askQuietly`, but a project's store gets the request through `archipel lab up`, which records it.
 * @type {(type: string, fields: Body) => Promise<Body>}
 */
export function send(type, fields) {
  if (!settings.isProject) return askQuietly(type, fields);
  const request = JSON.stringify({ type, ...fields });
  return askControls(`/store/${currentNode().index}`, request).then(toBody, () => NO_RESPONSE);
}

/**
 * Sends a request, and lists it with its reply.
 * @type {(type: string, fields?: Body, isInWords?: boolean) => Promise<Body>}
 */
export async function ask(type, fields = {}, isInWords = false) {
  const tag = newTag();
  const noteReply = noteRequest({ type, ...fields }, tag, isInWords);
  const reply = await send(type, { ...fields, msg_id: tag });
  noteReply(reply);
  return reply;
}
