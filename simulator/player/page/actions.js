// The actions that a reader can perform on a node, a link, a message or a client, as buttons in a dialog, so that they
// work with a keyboard and on a touch screen. lab/sim/src/scripted_action.rs defines them.

import { button, element } from "./elements.js";
import { messageName, roleName } from "./picture.js";
import { texts } from "./texts.js";
import { viewTexts } from "./view-texts.js";

/** A button that performs an action, such as `power-cut:1`. */
const actionButton = (name, target, perform, label = texts().actions[name]) =>
  button(label, () => perform(`${name}:${target}`), { "data-action": `${name}:${target}` });

const group = (title, ...buttons) => element("fieldset", {}, element("legend", {}, title), ...buttons);

const LINK_ACTIONS = ["cut", "slow", "lossy", "heal"];

function nodeActions(node, moment, perform, isPlain) {
  const isDown = ["down", "gone", "unused", "starting"].includes(node.state);
  const isPaused = node.state === "paused";
  // Only nodes with Raft have an election timeout. Those of the hash table have no disk either.
  const isDht = Boolean(node.look || node.store);
  const buttons = (...names) => names.map((name) => actionButton(name, node.id, perform));
  const timers = node.lab || isPlain ? [] : ["expire-timer", "delay-timer"];
  const ofRunningNode = isDht ? buttons("power-cut")
    : buttons("power-cut", isPaused ? "resume" : "pause", ...timers);
  const process = isDown
    ? [actionButton("restart", node.id, perform, node.state === "unused" ? texts().start : texts().actions.restart)]
    : ofRunningNode;
  const disk = isDown ? buttons("flip-bit")
    : buttons("torn-write", "fail-write", "delay-writes", "stall-disk", "fill-disk", "repair-disk", "flip-bit");
  const others = moment.nodes.filter((other) => other.id !== node.id && other.state !== "unused");
  const links = (target, title) => element("div", { class: "row" }, element("span", {}, title),
    ...LINK_ACTIONS.map((name) => actionButton(name, target, perform)));
  const singleLinks = others.map((other) => links(`${node.id}-${other.id}`, texts().linkTo(other.id)));
  const collapsedLinks = singleLinks.length < 8 ? singleLinks
    : [element("details", {}, element("summary", {}, texts().singleLinks), ...singleLinks)];
  return [group(texts().process, ...process), isDht || node.lab ? "" : group(texts().disk, ...disk),
    group(texts().link, links(node.id, texts().allLinks), ...collapsedLinks)];
}

function linkActions(from, to, perform) {
  const direction = (target, title) =>
    group(title, ...LINK_ACTIONS.map((name) => actionButton(name, target, perform)));
  return [direction(`${from}-${to}`, `${from} ↔ ${to}`), direction(`${from}to${to}`, `${from} → ${to}`),
    direction(`${to}to${from}`, `${to} → ${from}`)];
}

/** A client has one request at a time. Only a stale read needs no turn. Those of the hash table can ask at any time. */
const isWaiting = (client, system) => system !== "dht" && client.wants !== null;

function clientActions(client, moment, system, perform) {
  const names = { kv: ["write", "read", "stale-read"], queue: ["write", "read", "complete"] }[system]
    ?? ["write", "read"];
  const labels = { ...texts().actions, ...texts().systemActions[system] };
  const waits = isWaiting(moment.clients[client], system);
  const buttons = (name) => moment.nodes.filter(isUp).map((node) => Object.assign(
    actionButton(name, `${client}@${node.id}`, perform, `${texts().node} ${node.id}`),
    { disabled: waits && name !== "stale-read" }));
  return [waits ? element("p", { class: "soft" }, texts().clientWaits) : "",
    ...names.map((name) => group(labels[name], ...buttons(name)))];
}

const messageActions = (id, system, perform) =>
  [group("", ...(system === "lab" ? ["drop"] : ["deliver", "delay", "drop"]).map((name) =>
    actionButton(name, id, perform)))];

const gapActions = (pairs, perform) => [group("", button(texts().actions.heal,
  () => perform(pairs.map((pair) => `heal:${pair.join("-")}`).join())))];

/** Removes the actions that a figure does not offer, and the groups that are then empty. */
function keepOffered(dialog, offer) {
  for (const one of dialog.querySelectorAll("[data-action]")) if (!offer.has(one.dataset.action)) one.remove();
  for (const one of dialog.querySelectorAll("fieldset, .row, details")) if (!one.querySelector("button")) one.remove();
}

const tableRow = (name, value) =>
  element("tr", {}, element("th", { scope: "row" }, name), element("td", {}, `${value}`));

/** The state of a node, with the names of figure 2 of the Raft paper. */
function drawNodeState(node, moment, isPlain) {
  const hasRaft = !(node.look || node.store || node.lab);
  if (!isUp(node) || !hasRaft || isPlain) return element("p", { class: "soft" }, texts().states[node.state]);
  const timeLeft = node.stands === null ? null : Math.max(0, (node.stands - moment.at) / 1000);
  const state = element("table", { class: "state" }, element("tbody", {},
    tableRow(texts().role, roleName(node.role)), tableRow(texts().currentTerm, node.term),
    tableRow(texts().votedFor, node.vote ?? "–"), tableRow(texts().leader, node.leader ?? "–"),
    tableRow("commitIndex", node.commit), tableRow("lastApplied", node.applied),
    tableRow(texts().durable, node.durable),
    timeLeft === null ? "" : tableRow(texts().electionTimeout, `${timeLeft.toFixed(0)} ms`)));
  if (node.progress.length === 0) return state;
  const heads = [texts().node, "matchIndex", "nextIndex"].map((text) => element("th", { scope: "col" }, text));
  const peers = node.progress.map(({ id, matched, next }) => element("tr", {},
    element("th", { scope: "row" }, `${id}`), element("td", {}, `${matched}`), element("td", {}, `${next}`)));
  return element("div", { class: "states" }, state,
    element("table", { class: "state" }, element("thead", {}, element("tr", {}, ...heads)),
      element("tbody", {}, ...peers)));
}

const TITLES = {
  node: ([, id]) => `${texts().node} ${id}`,
  link: ([, from, to]) => `${texts().link} ${from} ↔ ${to}`,
  gap: () => viewTexts().gap,
  client: ([, id], { clients }) => `${texts().client} ${clients[id].name ?? id}`,
  message: ([, { from, to, kind }], _, isPlain) => `${from} → ${to}: ${messageName(kind, isPlain)}`,
};

/**
 * Opens the dialog with the state of a target and its actions. A target is `["node", 1]`, `["link", 1, 2]`,
 * `["gap", pairs of nodes]`, `["client", 0]` or `["message", message]`. `performAction` is called with the action that
 * the reader chooses; it is null if nothing can be changed. `isPlain` leaves out the variables of Raft and the texts of
 * the trace, and `offer` all actions that are not in it.
 */
export function openActions(dialog, target, moment, system, performAction, isPlain = false, offer = null) {
  const perform = (action) => { dialog.close(); performAction(action); };
  const [kind, first, second] = target;
  const node = kind === "node" ? moment.nodes.find(({ id }) => id === first) : null;
  const groups = performAction === null ? [] : {
    node: () => nodeActions(node, moment, perform, isPlain && !offer?.items),
    link: () => linkActions(first, second, perform),
    gap: () => gapActions(first, perform),
    client: () => clientActions(first, moment, system, perform),
    message: () => messageActions(first.id, system, perform),
  }[kind]();
  const { wants, told, caption } = kind === "client" ? moment.clients[first] : {};
  const text = isPlain ? caption && `${caption.call} → ${caption.result}`
    : kind === "message" ? first.text : wants ?? told?.text;
  const details = node ? drawNodeState(node, moment, isPlain) : text ? element("p", { class: "soft" }, text) : "";
  dialog.className = "actions";
  dialog.replaceChildren(element("h2", {}, TITLES[kind](target, moment, isPlain)), details, ...groups,
    button(texts().close, () => dialog.close(), { class: "close" }));
  if (offer) keepOffered(dialog, offer);
  dialog.showModal();
  // The focus is on the first action, not on the state above it.
  dialog.querySelector("fieldset button:enabled")?.focus();
}

// ---- faults that consist of several actions -------------------------------------------------------

const isUp = ({ state }) => state === "up" || state === "paused";

/** The leader of the latest term. */
const findLeader = ({ nodes }) => nodes.filter((node) => isUp(node) && node.role === "leader")
  .sort((one, other) => other.term - one.term)[0];

/** Cuts off a minority, which includes the leader, from the other nodes. */
function partition(moment) {
  const nodes = moment.nodes.filter(({ state }) => state !== "unused").map(({ id }) => id);
  const leader = findLeader(moment)?.id ?? nodes[0];
  const others = nodes.filter((id) => id !== leader);
  const minority = [leader, ...others.slice(0, Math.ceil(nodes.length / 2) - 2)];
  const majority = nodes.filter((id) => !minority.includes(id));
  return minority.flatMap((one) => majority.map((other) => `cut:${one}-${other}`));
}

function repairAll({ nodes }) {
  const repairs = { down: "restart", paused: "resume" };
  const used = nodes.filter(({ state }) => state !== "unused");
  return [...used.map(({ id }) => `heal:${id}`),
    ...used.filter(({ state }) => repairs[state]).map(({ id, state }) => `${repairs[state]}:${id}`),
    ...used.filter(({ state, look, store }) => state === "up" && !look && !store).map(({ id }) => `repair-disk:${id}`)];
}

/**
 * The faults that have a button and a key. `actions` returns the actions, none if there is nothing to do; a fault with
 * a `request` is planned by the cluster.
 */
export const FAULTS = {
  crashLeader: { key: "k", needsRaft: true,
    actions: (moment) => [findLeader(moment)].filter(Boolean).map(({ id }) => `power-cut:${id}`) },
  partition: { key: "p", actions: partition },
  splitVote: { key: "v", needsRaft: true, request: "split-vote" },
  repairAll: { key: "r", actions: repairAll },
};

/** The run with a fault after a step, as `{ scenario, at }`. It has no scenario if the fault is impossible there. */
export function planFault(name, request, moment) {
  const [fault, { step }] = [FAULTS[name], moment];
  if (fault.request) return request(fault.request, { step });
  const action = fault.actions(moment).join();
  return action === "" ? {} : request("action", { step, action });
}
