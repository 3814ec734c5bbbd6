// What the running system has stored. Each system has a panel of its own.

import { button, element } from "./elements.js";
import { problemOf } from "./panel-parts.js";

const PANELS = {
  kv: () => import("./panel-kv.js"),
  queue: () => import("./panel-queue.js"),
  store: () => import("./panel-store.js"),
  chat: () => import("./panel-chat.js"),
  shop: () => import("./panel-shop.js"),
  bank: () => import("./panel-shop.js"),
  market: () => import("./panel-shop.js"),
  dynamo: () => import("./panel-dynamo.js"),
};

const TITLES = { queue: "Queues", chat: "Rooms", shop: "Orders", market: "Orders", bank: "Payments" };

/** Shows the panel of the system in `section` and a link to it in `menu`, once a report says which one runs. */
export function openPanel(section, menu, context) {
  const openOrExplain = (system) => open(section, context, system).catch((error) => section.replaceChildren(
    element("p", { class: "bad" }, problemOf(error), " ", button("Try again", () => openOrExplain(system)))));
  let user = context.user;
  context.onReport(({ system }) => {
    if (!(system in PANELS)) return;
    // A login in another part of the page changes what the panel may show.
    if (section.dataset.isWaitingForLogin && context.user !== user) openOrExplain(system);
    user = context.user;
    if (section.dataset.system) return;
    section.dataset.system = system;
    menu.prepend(element("a", { href: `#${section.id}` }, `${TITLES[system] ?? "Keys"} ↓`));
    openOrExplain(system);
  });
}

async function open(section, context, system) {
  delete section.dataset.isWaitingForLogin;
  // Everybody may read the public rooms of a chat.
  if (system !== "chat" && await context.needsLogin() && !await context.logIn()) {
    section.dataset.isWaitingForLogin = "true";
    section.replaceChildren(element("p", {}, "Log in to see what this cluster has stored. ",
      button("Log in", () => open(section, context, system))));
    return;
  }
  const panel = await PANELS[system]();
  await panel.open(section, context, system);
}
