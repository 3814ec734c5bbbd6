// The page of `archipel lab serve` and `archipel lab up`: a client for the program, and the nodes of its cluster.

import { chat } from "./chat.js";
import { fetchStatus, settings } from "./connection.js";
import { actions, conditionOf, problem } from "./controls.js";
import { drawDemo } from "./demo.js";
import { drawDiagram, refreshDiagram } from "./diagram.js";
import { element } from "./elements.js";
import { noteEvent } from "./events.js";
import { exchanges } from "./exchanges.js";
import { drawNodes, showNodes } from "./nodes.js";
import { header, isFrench, linkToBook, say, showChildren } from "./parts.js";
import { lines, ownPages } from "./project.js";
import { queue } from "./queue.js";
import { noClients, requests } from "./requests.js";
import { shop } from "./shop.js";
import { logLegend } from "./state.js";
import { store } from "./store.js";
import { chooser, drawSystemControls, network, refreshSystem } from "./system.js";

const REFRESH_MS = 500;

/** The clients of labs, each with the values of a manifest's `page` that choose it. */
const OF_LABS = [
  { name: "queue", title: say("Queue", "File"), pages: ["queue"], make: queue },
  { name: "store", title: say("Store", "Base"), pages: ["registers", "store", "raft"], make: store },
  { name: "chat", title: "Chat", pages: ["chat"], make: chat },
  { name: "shop", title: say("Shop and bank", "Boutique et banque"), pages: ["shop"], make: shop },
  { name: "requests", title: say("Any request", "Requête libre"), pages: ["requests"], make: requests },
];
const OF_PROJECTS = [
  { name: "lines", pages: ["lines"], make: lines },
  { name: "own", pages: ["served", "file"], make: ownPages },
  { name: "store", pages: ["replicas"], make: store },
];
const NO_CLIENTS = { name: "none", make: noClients };
/** The heading under `archipel lab up`, by a manifest's `page`. Other systems get the name of their lab. */
const SYSTEMS = [
  { title: say("Your queue", "Votre file"), pages: ["queue", "lines"] },
  { title: say("Your store", "Votre base"), pages: ["registers", "store", "raft", "replicas"] },
  { title: say("Your chat", "Votre chat"), pages: ["chat"] },
];

const lab = settings.lab ?? "";
const ofProject = OF_PROJECTS.find(({ pages }) => pages.includes(settings.page));
const fitting = OF_LABS.filter(({ name, pages }) => name === "requests" || pages.includes(settings.page));
const hasClients = settings.requests?.length !== 0;
// If it is known what the program handles, the clients of other labs would only get errors.
const offered = fitting.length > 1 || settings.requests ? fitting : OF_LABS;
const links = offered.map(({ name, title }) => element("a", { href: `#${name}` }, title));
const [heading, summary, place] = [element("h1"), element("p", { id: "summary" }), element("div", { id: "client" })];
/** @type {Map<string, import("./parts.js").Client>} */
const made = new Map();

/** The client that the address names. It is made once, so a chat stays connected while another one is shown. */
function chosenClient() {
  const named = OF_LABS.find(({ name }) => `#${name}` === location.hash);
  const { name, make } = ofProject ?? named ?? (hasClients ? fitting[0] : NO_CLIENTS);
  const client = made.get(name) ?? make();
  made.set(name, client);
  return { name, client };
}

function showClient() {
  const { name, client } = chosenClient();
  for (const link of links) link.ariaCurrent = link.hash === `#${name}` ? "page" : null;
  place.replaceChildren(...client.content);
}

/** The node that has responded last. */
let node = "";

async function refreshNodes() {
  const status = await fetchStatus();
  document.body.classList.toggle("outdated", !status);
  if (!status) {
    summary.textContent = say("This node does not respond. The page keeps trying.",
      "Ce nœud ne répond pas. La page continue d'essayer.");
    summary.className = "wrong";
    return;
  }
  const [reached, all] = showNodes(status);
  if (node && node !== status.node) {
    noteEvent(say(`This page has moved from ${node} to ${status.node}.`,
      `Cette page a basculé de ${node} vers ${status.node}.`));
  }
  node = status.node;
  document.title = heading.textContent = lab ? `${node} · ${lab}` : node;
  summary.textContent = say(`${reached} of ${all} nodes reachable`, `Nœuds joignables : ${reached} sur ${all}`);
  summary.className = reached === all ? "healthy" : "wrong";
}

const silence = element("p", { id: "silence", class: "error", role: "alert" });

async function refreshProcesses() {
  const system = await refreshSystem().catch((error) =>
    showChildren(silence, [new Text(`${error.message} `), linkToBook("") ?? new Text()]));
  document.body.classList.toggle("outdated", !system);
  if (!system) return;
  silence.textContent = "";
  chosenClient().client.showSystem?.(system);
  const running = system.nodes.filter((node) => conditionOf(node) === "running").length;
  const all = system.nodes.length;
  summary.textContent = say(`${running} of ${all} processes running`, `En marche : ${running} sur ${all}`);
  summary.className = running === all ? "healthy" : "wrong";
}

/**
 * Calls `refresh` again and again, and sooner after an action of the controls.
 * @param {() => Promise<void> | undefined} refresh
 */
async function repeat(refresh) {
  let wake = () => {};
  actions.addEventListener("change", () => wake());
  while (true) {
    await refresh()?.catch(reportError);
    await new Promise((resolve) => {
      wake = () => resolve(null);
      setTimeout(resolve, REFRESH_MS);
    });
  }
}

document.documentElement.lang = isFrench ? "fr" : "en";
const history = element("h3", {}, say("Your requests", "Vos requêtes"));
const tabs = element("nav", { class: "tabs", "aria-label": "Clients" }, ...(ofProject || !hasClients ? [] : links));
if (settings.hasControls) {
  const hasChooser = ofProject ? ofProject.name === "store" : hasClients;
  const menus = drawSystemControls(() => chosenClient().client.onRestart?.());
  const trail = [{ title: say(`Running ${lab}`, `${lab} en marche`) }];
  const clients = element("section", { id: "clients" }, hasChooser ? chooser : null, place, history, exchanges);
  const side = element("div", { id: "side" }, element("div", { id: "title" }, heading, tabs), drawDemo(), clients,
    logLegend);
  document.title = lab;
  heading.textContent = SYSTEMS.find(({ pages }) => pages.includes(settings.page))?.title ?? lab;
  document.body.append(header.draw({ trail, tools: [summary], menus }), silence, problem,
    element("main", { id: "up", "data-page": settings.page }, side, drawDiagram(network)));
  repeat(refreshDiagram);
} else {
  const clients = element("section", { id: "clients", class: "card" }, place, history, exchanges);
  document.body.append(header.draw({ trail: [{ title: "lab serve" }], tools: [summary] }),
    element("main", { id: "served" }, element("div", { id: "title" }, heading, tabs), clients, drawNodes()));
}
addEventListener("hashchange", showClient);
showClient();
repeat(settings.hasControls ? refreshProcesses : refreshNodes);
repeat(() => chosenClient().client.refresh?.());
