// The page of `archipel lab serve`: a client for the program, and the nodes of its cluster.

import { chat } from "./chat.js";
import { fetchStatus, settings } from "./connection.js";
import { element } from "./elements.js";
import { noteEvent } from "./events.js";
import { nodes, showNodes } from "./nodes.js";
import { exchanges, isFrench, say } from "./parts.js";
import { queue } from "./queue.js";
import { requests } from "./requests.js";
import { shop } from "./shop.js";
import { store } from "./store.js";

const REFRESH_MS = 500;
const STORE_LABS = /^(one-node|shards|failover|primary-|quorums|raft-)/;

/** The clients, each with the labs for which the page opens with it. The last one is for all other programs. */
const CLIENTS = [
  { name: "queue", title: say("Queue", "File"), labs: /queue$/, make: queue },
  { name: "store", title: say("Store", "Base"), labs: STORE_LABS, make: store },
  { name: "chat", title: "Chat", labs: /^room$/, make: chat },
  { name: "shop", title: say("Shop and bank", "Boutique et banque"), labs: /^(shop|bank)$/, make: shop },
  { name: "requests", title: say("Any request", "Requête libre"), labs: /^/, make: requests },
];

const lab = settings.lab ?? "";
const fitting = CLIENTS.filter(({ labs }) => labs.test(lab));
// If the lab has a client of its own, those of other labs would only get errors.
const offered = fitting.length > 1 ? fitting : CLIENTS;
const links = offered.map(({ name, title }) => element("a", { href: `#${name}` }, title));
const [heading, summary, place] = [element("h1"), element("p", { id: "summary" }), element("div", { id: "client" })];
/** @type {Map<string, import("./parts.js").Client>} */
const made = new Map();

/** The client that the address names. It is made once, so a chat stays connected while another one is shown. */
function chosenClient() {
  const named = CLIENTS.find(({ name }) => `#${name}` === location.hash);
  const { name, make } = named ?? fitting[0];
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

/** @param {() => Promise<void> | undefined} refresh */
async function repeat(refresh) {
  try {
    await refresh();
  } finally {
    setTimeout(() => repeat(refresh), REFRESH_MS);
  }
}

document.documentElement.lang = isFrench ? "fr" : "en";
const history = element("h3", {}, say("Your requests", "Vos requêtes"));
const otherLanguage = element("a", { href: say("?lang=fr", "?lang=en") }, say("Français", "English"));
document.body.append(
  element("header", {}, heading, element("nav", { class: "tabs" }, ...links), summary, otherLanguage),
  element("main", {}, element("section", { class: "card" }, place, history, exchanges), nodes),
);
addEventListener("hashchange", showClient);
showClient();
repeat(refreshNodes);
repeat(() => chosenClient().client.refresh?.());
