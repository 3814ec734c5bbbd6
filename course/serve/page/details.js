// What a click on a row of the diagram shows: the body of a message, and the receiver's state before and after it.

import { element } from "./elements.js";
import { nameOf } from "./history.js";
import { say } from "./parts.js";
import { FATES, describeRoute } from "./rows.js";

/** @import { HistoryRow, Message } from "./history.js" */

/** @type {(title: string, text: string) => HTMLElement} */
const block = (title, text) => element("div", {}, element("small", {}, title), element("pre", {}, text));

/** @param {Message} message */
function describeJourney({ fate, sentAt, arrivedAt }) {
  if (fate === "sent" && arrivedAt === null) return say("no arrival recorded", "aucune arrivée constatée");
  if (fate === "sent" || sentAt === null || arrivedAt === null) return FATES[fate];
  const seconds = ((arrivedAt - sentAt) / 1e6).toLocaleString(say("en", "fr"), { maximumFractionDigits: 1 });
  return say(`arrived after ${seconds} s`, `arrivé après ${seconds} s`);
}

/** @param {Message} message */
function drawStates({ to, before, after, arrivedAt, fate }) {
  if (to === null || arrivedAt === null || fate === "held") return [];
  const name = nameOf(to);
  if (before === null || after === null) {
    return [element("small", {}, say(`The state of ${name} at this moment is unknown.`,
      `L'état de ${name} à cet instant est inconnu.`))];
  }
  if (before === after) return [block(say(`${name} before and after`, `${name} avant et après`), before)];
  return [block(say(`${name} before`, `${name} avant`), before), block(say(`${name} after`, `${name} après`), after)];
}

/** @param {Message} message */
const drawTitle = (message) => [
  element("b", {}, `${describeRoute(message)}  ${message.kind}`), " ", element("small", {}, describeJourney(message)),
];

/** @param {Message} message */
const drawContent = (message) => [
  element("pre", { class: "body" }, message.body), element("div", { class: "states" }, ...drawStates(message)),
];

/**
 * A fold shows the last message of each group.
 * @type {(row: HistoryRow) => HTMLElement[]}
 */
export function drawDetails({ message, fold = [], state }) {
  if (message) return [element("p", {}, ...drawTitle(message)), ...drawContent(message)];
  if (state) {
    const title = say(`${nameOf(state.process)} changed its state. No message is known to have caused this.`,
      `${nameOf(state.process)} a changé d'état. Aucun message connu n'en est la cause.`);
    return [block(title, state.change)];
  }
  return fold.map(({ count, last }) =>
    element("details", {}, element("summary", {}, `${count} × `, ...drawTitle(last)), ...drawContent(last)));
}
