// The page of `archipel lab serve`: a client for the program, and the nodes of its cluster.

import { chat } from "./chat.js";
import { element } from "./elements.js";
import { nodes, showNodes } from "./nodes.js";
import { exchanges, isFrench, say } from "./parts.js";
import { queue } from "./queue.js";
import { requests } from "./requests.js";
import { shop } from "./shop.js";
import { store } from "./store.js";

const REFRESH_MS = 1000;

/** The clients, each with the labs for which the page opens with it. The last one is for all other programs. */
const CLIENTS = [
  { name: "queue", title: say("Queue", "File"), labs: /queue$/, make: queue },
  { name: "store", title: say("Store", "Base"), labs: /^(one-node|shards|primary-|quorums|raft-)/, make: store },
  { name: "chat", title: "Chat", labs: /^room$/, make: chat },
  { name: "shop", title: say("Shop and bank", "Boutique et banque"), labs: /^(shop|bank)$/, make: shop },
  { name: "requests", title: say("Any request", "Requête libre"), labs: /^/, make: requests },
];

/** @type {string} */
const lab = (await (await fetch("lab")).json()) ?? "";
const links = CLIENTS.map(({ name, title }) => element("a", { href: `#${name}` }, title));
const [heading, summary, place] = [element("h1"), element("p", { id: "summary" }), element("div", { id: "client" })];
/** @type {Map<string, import("./parts.js").Client>} */
const made = new Map();

/** The client that the address names. It is made once, so a chat stays connected while another one is shown. */
function chosenClient() {
  const named = CLIENTS.find(({ name }) => `#${name}` === location.hash);
  const { name, make } = named ?? CLIENTS.find(({ labs }) => labs.test(lab)) ?? CLIENTS[0];
  const client = made.get(name) ?? make();
  made.set(name, client);
  return { name, client };
}

function showClient() {
  const { name, client } = chosenClient();
  for (const link of links) link.ariaCurrent = link.hash === `#${name}` ? "page" : null;
  place.replaceChildren(...client.content);
}

async function refreshNodes() {
  try {
    const status = await (await fetch("/status", { signal: AbortSignal.timeout(5 * REFRESH_MS) })).json();
    document.title = heading.textContent = lab ? `${status.node} · ${lab}` : status.node;
    const [reached, all] = showNodes(status);
    summary.textContent = say(`${reached} of ${all} nodes reachable`, `Nœuds joignables : ${reached} sur ${all}`);
    summary.className = reached === all ? "healthy" : "wrong";
    document.body.classList.remove("outdated");
  } catch {
    summary.textContent = say("This node does not respond. Its log says why.",
      "Ce nœud ne répond pas. Son log dit pourquoi.");
    summary.className = "wrong";
    document.body.classList.add("outdated");
  }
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
document.body.append(
  element("header", {}, heading, element("nav", { class: "tabs" }, ...links), summary),
  element("main", {}, element("section", { class: "card" }, place, history, exchanges), nodes),
);
addEventListener("hashchange", showClient);
showClient();
repeat(refreshNodes);
repeat(() => chosenClient().client.refresh?.());
