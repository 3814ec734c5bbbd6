// Lists what has happened to the cluster since the page was opened, for whoever was looking at their terminal.

import { element } from "./elements.js";
import { say } from "./parts.js";

const EVENTS_MAX = 8;

export const events = element("ol", { id: "events", class: "events", "aria-live": "polite" });

/** @type {(text: string, kind?: "good" | "bad" | "") => void} */
export function noteEvent(text, kind = "") {
  const time = element("time", {}, new Date().toLocaleTimeString(say("en-GB", "fr")));
  events.prepend(element("li", {}, time, element("span", { class: kind }, text)));
  events.children[EVENTS_MAX]?.remove();
}
