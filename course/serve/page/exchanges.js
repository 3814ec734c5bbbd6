// "Your requests": the last requests of this page with their replies, the latest first.

import { nodePrefix, settings } from "./connection.js";
import { recall, remember } from "./controls.js";
import { button, element } from "./elements.js";
import { askQuietly, say, toText } from "./parts.js";

/** @import { Body } from "./parts.js" */
/** @typedef {{ request: string, reply: string, isError: boolean, tag?: number }} Exchange */

const EXCHANGES_MAX = 30;

export const exchanges = element("ol", { id: "exchanges", "aria-live": "polite", tabindex: 0 });

/** @type {Exchange[]} */
let listed = recall("exchanges", []);
/** @type {(tag: number) => void} */
let follow = () => {};

/** @param {Exchange} exchange */
function drawExchange({ request, reply, isError, tag }) {
  const content = [`→ ${request}`, element("div", { class: isError ? "bad" : "good" }, `← ${reply}`)];
  if (tag === undefined || !settings.hasControls) return element("li", {}, ...content);
  const title = say("Highlight its messages in the diagram", "Surligner ses messages dans le diagramme");
  const choice = button("", () => {
    chooseExchange(choice);
    follow(tag);
  }, { title });
  choice.append(...content);
  return element("li", {}, choice);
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

/** @type {(request: Body, reply: Body, tag?: number, prefix?: string) => void} */
export function noteExchange(request, reply, tag, prefix = nodePrefix()) {
  const isError = "error" in reply || reply.type === "error";
  const exchange = { request: prefix + toText(request), reply: toText(reply.error ?? reply), isError, tag };
  listed = [exchange, ...listed].slice(0, EXCHANGES_MAX);
  remember("exchanges", listed);
  exchanges.prepend(drawExchange(exchange));
  exchanges.children[EXCHANGES_MAX]?.remove();
}

/**
 * Like `askQuietly`, and lists the request with its reply.
 * @type {(type: string, fields?: Body) => Promise<Body>}
 */
export async function ask(type, fields = {}) {
  const prefix = nodePrefix();
  const tag = newTag();
  const reply = await askQuietly(type, { ...fields, msg_id: tag });
  noteExchange({ type, ...fields }, reply, tag, prefix);
  return reply;
}
