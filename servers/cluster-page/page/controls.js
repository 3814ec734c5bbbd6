// Faults that a learner causes on a cluster of `archipel up`: stopping, pausing and starting nodes, and cutting links.
// `up` serves these controls on a port of its own. Its address is in the address of the page: #up=PORT-TOKEN.

import { openClients } from "./clients.js";
import { button, element } from "./elements.js";
import { hrefOf, navigate } from "./route.js";

const ACCESS_KEY = "archipel-up";
const POLL_INTERVAL_MS = 500;
/** How long `up` may take to send its state, and to act. Before the first link is cut, all nodes restart. */
const [STATE_TIMEOUT_MS, ACTION_TIMEOUT_MS] = [5000, 60000];
const EVENTS_SHOWN = 5;
/** The actions that end a fault. */
const REPAIRS = ["restart", "resume", "heal"];

/** Takes the port and the token out of the address of the page, so that nobody copies them with it. */
function findAccess() {
  const found = /^#up=(\d+-[\w-]+)$/.exec(location.hash);
  if (found) {
    sessionStorage.setItem(ACCESS_KEY, found[1]);
    history.replaceState(null, "", location.pathname + location.search);
  }
  const stored = sessionStorage.getItem(ACCESS_KEY);
  if (!stored) return null;
  const [, port, token] = /^(\d+)-(.*)$/.exec(stored);
  return { port, token };
}

/** Sends a request to `up`. Throws an error with a message for people. */
async function ask({ port, token }, method, path, body) {
  const headers = { Authorization: `Bearer ${token}` };
  if (body !== undefined) headers["Content-Type"] = "application/json";
  const signal = AbortSignal.timeout(method === "GET" ? STATE_TIMEOUT_MS : ACTION_TIMEOUT_MS);
  const response = await fetch(`http://localhost:${port}${path}`, { method, headers, cache: "no-store",
    body: body === undefined ? undefined : JSON.stringify(body), signal });
  const content = await response.json();
  if (response.ok) return content;
  const error = new Error(content.error);
  error.isForeign = response.status === 401;
  throw error;
}

const list = (names) => names.join(" and ");

/** The node and link actions that make sense now: label, action, question. */
function actionsFor({ nodes, cutLinks }, selection) {
  const isCut = (from, to) => cutLinks.some((link) => link.from === from && link.to === to);
  if (selection.length === 2) {
    const [one, two] = selection;
    const [there, back] = [isCut(one, two), isCut(two, one)];
    const cut = (from, to) => ({ label: `Cut ${from} → ${to}`, action: "cut", nodes: [from, to], oneWay: true,
      question: `Nothing that ${from} sends to ${to} will arrive.` });
    return [
      !(there && back) && { label: "Cut the link", action: "cut", nodes: selection,
        question: `${one} and ${two} will not reach each other any more.` },
      !there && !back && cut(one, two), !there && !back && cut(two, one),
      !there && !back && { label: "Reset connections", action: "reset", nodes: selection,
        question: `The connections between ${one} and ${two} will be closed. The nodes open new ones.` },
      (there || back) && { label: "Heal the link", action: "heal", nodes: selection,
        question: `${one} and ${two} will reach each other again.` },
    ].filter(Boolean);
  }
  const node = nodes.find(({ name }) => name === selection[0]);
  if (!node) return [];
  const { name, state } = node;
  const about = { nodes: [name] };
  if (state === "stopped") {
    return [{ label: "Restart", action: "restart", ...about,
      question: `${name} will start with the data that it had.` }];
  }
  const others = nodes.filter((other) => other.name !== name).map((other) => other.name);
  const isIsolated = others.length > 0 && others.every((other) => isCut(name, other) && isCut(other, name));
  const hasCutLink = others.some((other) => isCut(name, other) || isCut(other, name));
  return [
    state === "paused" && { label: "Resume", action: "resume", ...about, question: `${name} will continue.` },
    { label: "Stop", action: "stop", ...about,
      question: `${name} will finish its work and stop. It stays stopped until you restart it.` },
    { label: "Kill", action: "kill", ...about,
      question: `${name} will end at once, but keep its unflushed data. It stays stopped until you restart it.` },
    state === "running" && { label: "Pause", action: "pause", ...about,
      question: `${name} will neither respond nor end until you resume it.` },
    others.length > 0 && !isIsolated && { label: "Isolate", action: "isolate", ...about,
      question: `${name} will not reach the other nodes any more. Clients still reach it.` },
    hasCutLink && { label: "Heal its links", action: "heal", ...about,
      question: `${name} will reach all other nodes again.` },
  ].filter(Boolean);
}

/** True if the nodes have the names and addresses that `archipel up` gives them. */
const looksLikeUp = ({ nodes }) =>
  nodes.every(({ name, address }) => /^node\d$/.test(name) && address.startsWith("127.0.0.1:"));

/** Says where the controls are, on a page that was opened without their token. */
function showHint(section, context) {
  const hint = element("p", { class: "note" }, "If ", element("code", {}, "archipel up"),
    " runs this cluster, open the address that it prints: there you can stop nodes and cut links.");
  section.replaceChildren(element("h2", {}, "Inject faults"), element("p", {}, "This page can inject faults only ",
    "into a local cluster that ", element("code", {}, "archipel up"), " has started."), hint);
  context.onReport((report) => { hint.hidden = !looksLikeUp(report); });
}

/** Why the controls do not respond, and what to do. */
function explainSilence({ port }, hasResponded) {
  const code = (text) => element("code", {}, text);
  const start = [code("archipel up"), ` does not respond at localhost:${port}, so this page cannot cause faults. `,
    "If it was started again, open the address that it prints now."];
  return hasResponded ? start : [...start, " If it runs in a container, start it with ",
    code("--controls 0.0.0.0:3000"), ", and publish this port and those of the nodes under the same numbers. ",
    code("archipel fault"), " works inside the container without that."];
}

/** The end of an address that gives the page of another node the controls too; empty without them. */
export function accessFragment() {
  const stored = sessionStorage.getItem(ACCESS_KEY);
  return stored ? `#up=${stored}` : "";
}

/**
 * Shows the controls in `section` and the clients in `clients`, if the cluster has them. `showInPicture` adds the state
 * of `archipel up` to the picture of the nodes.
 */
export function openControls(section, clients, showInPicture, context) {
  // An address that differs only in its fragment does not load the page again.
  addEventListener("hashchange", () => { if (location.hash.startsWith("#up=")) location.reload(); });
  const access = findAccess();
  if (!access) {
    showHint(section, context);
    return;
  }
  const [choices, events] = [element("div", { class: "choices" }), element("ol", { class: "events" })];
  const problem = element("p", { class: "bad", role: "alert" });
  let [state, selection, drawn, isLost] = [null, [], "", false];

  async function act({ label, question, action, nodes, oneWay }) {
    const restarts = !state.forwardsLinks && ["cut", "isolate", "reset"].includes(action);
    const addition = restarts ? " Before that, the nodes restart one after the other. That is needed only once." : "";
    if (!await context.confirm(question + addition, label, !REPAIRS.includes(action))) return;
    await run(() => ask(access, "POST", "/actions", { action, nodes, oneWay }));
  }

  /** Sends a request that changes something, and shows the new state or the error. */
  async function run(request) {
    try {
      const now = await request();
      problem.textContent = "";
      show(now);
    } catch (error) {
      problem.textContent = error.message;
    }
  }

  function choose(names) {
    selection = names;
    navigate(hrefOf("faults"));
    show(state);
  }

  function drawChoices() {
    const actions = actionsFor(state, selection);
    const node = state.nodes.find(({ name }) => name === selection[0]);
    const title = selection.length === 2 ? `Link between ${list(selection)}` : node && `${node.name}: ${node.state}`;
    const heal = { label: "Heal all links", action: "heal", nodes: [],
      question: "All nodes will reach each other again." };
    const hint = state.nodes.length > 1 ? "Select a node to stop, pause or isolate it, or a link to cut it."
      : "Select the node to stop or pause it.";
    const buttons = actions.map((it) =>
      button(it.label, () => act(it), { class: !REPAIRS.includes(it.action) && "danger" }));
    if (state.cutLinks.length > 0) buttons.push(button(heal.label, () => act(heal)));
    const targets = state.nodes.flatMap(({ name }, index) =>
      [[name], ...state.nodes.slice(index + 1).map((other) => [name, other.name])]);
    const options = targets.sort((one, other) => one.length - other.length).map((names) => element("option",
      { value: names.join(" "), selected: names.join() === selection.join() }, names.join(" – ")));
    const hadFocus = choices.querySelector("select:focus") !== null;
    const target = element("select", { "aria-label": "Node or link",
      onchange: () => choose(target.value.split(" ").filter(Boolean)) },
    element("option", { value: "" }, "Node or link …"), ...options);
    choices.replaceChildren(element("div", { class: "toolbar" }, element("h2", {}, "Inject faults"), target),
      element("p", { class: !title && "note" }, title ?? hint), element("p", { class: "row" }, ...buttons));
    if (hadFocus) target.focus();
  }

  function drawEvents() {
    const time = (atMs) => new Date(atMs).toLocaleTimeString("en-GB");
    const last = state.events.slice(-EVENTS_SHOWN).reverse();
    const row = ({ atMs, text }) => element("li", {}, element("time", {}, time(atMs)), " ", text);
    if (events.dataset.last !== String(last[0]?.number)) events.replaceChildren(...last.map(row));
    events.dataset.last = last[0]?.number;
  }

  function show(now) {
    state = now;
    choices.hidden = clients.hidden = false;
    showInPicture({ faults: state, selection, choose });
    // Drawing takes the focus away, so only changes are drawn.
    const key = JSON.stringify([state.nodes.map((node) => node.state), state.cutLinks, selection]);
    if (key !== drawn) drawChoices();
    drawn = key;
    drawEvents();
    showClients(state.clients);
  }

  async function refresh() {
    try {
      show(await ask(access, "GET", "/"));
      if (isLost) problem.textContent = "";
      isLost = false;
    } catch (error) {
      choices.hidden = clients.hidden = true;
      showInPicture(null);
      if (error.isForeign) {
        sessionStorage.removeItem(ACCESS_KEY);
        problem.textContent = error.message;
        return;
      }
      if (!isLost) problem.replaceChildren(...explainSilence(access, state !== null));
      isLost = true;
    }
    setTimeout(refresh, POLL_INTERVAL_MS);
  }

  const showClients = openClients(clients, {
    start: () => run(() => ask(access, "POST", "/clients", { authorization: context.authorization.Authorization })),
    stop: () => run(() => ask(access, "DELETE", "/clients")),
    confirm: (question, label) => context.confirm(question, label),
  });
  clients.hidden = true;
  section.replaceChildren(problem, choices, events);
  refresh();
}
