// What the running system has stored. Each system has a panel of its own.

import { button, element } from "./elements.js";
import { problemOf } from "./panel-parts.js";
import { currentRoute, onRoute } from "./route.js";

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

/** Shows the panel of the system in `section`, once its view is open and a report says which system runs. */
export function openPanel(section, context) {
  const openOrExplain = (system) => open(section, context, system).catch((error) => section.replaceChildren(
    element("p", { class: "card bad" }, problemOf(error), " ", button("Try again", () => openOrExplain(system)))));
  const update = () => {
    const system = context.report?.system;
    if (!system || currentRoute().view !== "data") return;
    // A login in another part of the page changes what the panel may show.
    const isOtherUser = "user" in section.dataset && section.dataset.user !== String(context.user);
    if (!section.dataset.system || isOtherUser) openOrExplain(system);
    section.dataset.system = system;
  };
  context.onReport(update);
  onRoute(update);
}

async function open(section, context, system) {
  if (!(system in PANELS)) {
    section.replaceChildren(element("p", { class: "card note" }, `This page cannot show the data of ${system}.`));
    return;
  }
  // Everybody may read the public rooms of a chat.
  delete section.dataset.user;
  const isRefused = system !== "chat" && await context.needsLogin() && !await context.logIn();
  section.dataset.user = context.user;
  if (isRefused) {
    section.replaceChildren(element("p", { class: "card" }, "Sign in to see what this cluster has stored. ",
      button("Sign in", () => open(section, context, system), { class: "main" })));
    return;
  }
  const panel = await PANELS[system]();
  await panel.open(section, context, system);
}
