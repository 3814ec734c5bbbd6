// Lists what has happened to the cluster: the events that `archipel lab up` has recorded, and those of this page.

import { button, element } from "./elements.js";
import { say } from "./parts.js";

/** @typedef {{ atMs: number, text: string, tone: string, onclick?: () => void }} ListedEvent */

const OWN_EVENTS_MAX = 8;
export const CLOCK = new Intl.DateTimeFormat(say("en-GB", "fr"), { timeStyle: "medium" });

export const events = element("ol", { id: "events", class: "events", "aria-live": "polite", tabindex: 0 });

/** @type {ListedEvent[]} */
let own = [];
/** @type {ListedEvent[]} */
let recorded = [];
/** The items of the list by their events. They are kept, so that a screen reader announces only new ones. */
const items = /** @type {Map<string, HTMLElement>} */ (new Map());

/** @param {ListedEvent} event */
function drawItem({ atMs, text, tone, onclick }) {
  return element("li", {}, element("time", {}, CLOCK.format(atMs)),
    onclick ? button(text, onclick, { class: tone }) : element("span", { class: tone }, text));
}

function show() {
  const sorted = [...recorded, ...own].sort((one, other) => one.atMs - other.atMs);
  const wanted = new Map(sorted.map((event) => [`${event.atMs} ${event.text}`, event]));
  for (const [key, item] of items) {
    if (wanted.has(key)) continue;
    item.remove();
    items.delete(key);
  }
  /** @type {HTMLElement | null} */
  let earlier = null;
  for (const [key, event] of wanted) {
    earlier = items.get(key) ?? /** @type {HTMLElement} */ (events.insertBefore(drawItem(event), earlier));
    items.set(key, earlier);
  }
}

/** @type {(text: string, tone?: "good" | "bad" | "") => void} */
export function noteEvent(text, tone = "") {
  own = [...own, { atMs: Date.now(), text, tone }].slice(-OWN_EVENTS_MAX);
  show();
}

/** @param {ListedEvent[]} all */
export function showRecordedEvents(all) {
  recorded = all;
  show();
}
