// The views `queue`, `chat` and `shop`: what a system contains, on the node that has applied the most.

import { chip, countdown, drawRequests, panel } from "./board-parts.js";
import { element } from "./elements.js";
import { freshestNode, storedRows } from "./moment.js";
import { clientName, nameOf } from "./names.js";
import { viewTexts } from "./view-texts.js";

/** @import { Content } from "./board-parts.js" */
/** @import { Moment } from "./moment.js" */

const CARDS_SHOWN = 4;

/**
 * @param {string} className
 * @param {string} title
 * @param {Content[]} lines
 */
const card = (className, title, ...lines) => chip(`stacked ${className}`, element("b", {}, title),
  ...lines.filter(Boolean).map((line) => element("span", {}, line)));

/** @param {HTMLElement[]} panels */
const columns = (...panels) => element("div", { class: "columns" }, ...panels);

/**
 * The tasks and tokens that workers have been given, with their numbers as the tables have them.
 * @param {Moment} moment
 */
const listDeliveries = ({ history }) => history.requests.flatMap(({ client, end }) =>
  (end?.taken ?? []).map(({ id, name, token }) => ({ client, name, token: `${token}`, id: `${id}` })));

/** @type {(moment: Moment, width: number, hidden: Set<string>) => HTMLElement[]} */
export function drawQueue(moment, _width, hidden) {
  const words = viewTexts();
  /** @type {(text: string, token: string) => string} */
  const withToken = (text, token) => [text, hidden.has("tokens") ? "" : words.token(token)].filter(Boolean).join(", ");
  const node = freshestNode(moment);
  const [tasks, deliveries] = [storedRows(moment, node, "tasks"), listDeliveries(moment)];
  /** @param {Record<string, string>} row */
  const drawTask = ({ task: id, payload: name, state, deliveries: token, failures, msLeft }) => {
    const worker = deliveries.find((one) => one.id === id && one.token === token);
    const lease = state === "reserved" ? [withToken(worker ? clientName(worker.client) : "", token)] : [];
    if (state === "reserved" && hidden.has("leases")) return card(state, words.task(nameOf(name)), ...lease);
    const end = moment.history.stored[node.id - 1].since + Number(msLeft) * 1000;
    return card(state, words.task(nameOf(name)), ...lease, words.taskStates[state], msLeft && countdown(end),
      token === "0" ? "" : words.failures(failures));
  };
  const stages = [["ready", "delayed"], ["reserved"], ["done", "buried", "expired"]].map((states, stage) =>
    panel(stage === 1 && hidden.has("leases") ? words.inProgress : words.taskStages[stage],
      ...tasks.filter((row) => states.includes(row.state)).slice(-CARDS_SHOWN).map(drawTask)));
  const workers = deliveries.slice(-CARDS_SHOWN).map(({ client, name, token, id }) => {
    const isValid = tasks.some((row) => row.task === id && row.state === "reserved" && row.deliveries === token);
    return element("p", { class: "line" },
      element("span", {}, element("b", {}, clientName(client)), ` ${withToken(words.task(nameOf(name)), token)}`),
      isValid ? chip("done", words.holdsLease) : chip("refused", words.leaseEnded));
  });
  const leases = hidden.has("leases") ? [] : [panel(hidden.has("tokens") ? words.leases : words.workers, ...workers)];
  return [columns(...stages), ...leases, drawRequests(moment, 2)];
}

/** @param {Moment} moment */
export function drawChat(moment) {
  const words = viewTexts();
  const [messages, present] = ["messages", "online"].map((table) => storedRows(moment, freshestNode(moment), table));
  const rooms = [...new Set([...messages, ...present].map(({ room }) => room))].map((room) => {
    const lines = messages.filter((row) => row.room === room).slice(-CARDS_SHOWN).map(({ number, message }) =>
      element("p", { class: "line" }, element("b", {}, words.messageNumber(number)), chip("bubble", nameOf(message))));
    const users = present.filter((row) => row.room === room).map(({ user }) => user);
    const online = users.length > 0 ? element("small", {}, words.online(users.join(", "))) : "";
    return panel(words.room(nameOf(room)), ...lines, online);
  });
  return [...(rooms.length > 0 ? rooms : [panel(words.noRooms)]), drawRequests(moment, 3)];
}

/** @param {Moment} moment */
export function drawShop(moment) {
  const words = viewTexts();
  const [purchases, outbox, payments] =
    ["orders", "outbox", "payments"].map((table) => storedRows(moment, freshestNode(moment), table));
  const inShop = purchases.slice(0, CARDS_SHOWN).map(({ order, amount, stage }) =>
    card(stage, words.purchase(order), amount, words.paymentStates[stage]));
  const inOutbox = outbox.slice(0, CARDS_SHOWN).map(({ order: id }) => {
    const isCancelling = purchases.some((row) => row.order === id && row.stage === "cancelling");
    return card("held", words.toBank, isCancelling ? words.cancelPayment(id) : words.makePayment(id));
  });
  const inBank = payments.slice(0, CARDS_SHOWN).map(({ key, amount, result }) =>
    card(result, words.payment(Number(key)), result === "paid" ? amount : "", words.paymentStates[result]));
  return [columns(panel(words.shop, ...inShop), panel(words.outbox, ...inOutbox),
    panel(words.bank, ...inBank)), drawRequests(moment, 3)];
}
