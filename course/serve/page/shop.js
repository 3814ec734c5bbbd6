// A customer of the lab `shop`, and the books of the shop or of the bank, whichever this node runs.

import { button, element } from "./elements.js";
import { ask } from "./exchanges.js";
import { askQuietly, form, newId, say, table, toBody, toText } from "./parts.js";

/** @returns {import("./parts.js").Client} */
export function shop() {
  const purchases = table("purchases", [say("purchase", "achat"), say("status", "statut"), ""]);
  const cards = table("cards", [say("card", "carte"), say("balance", "solde")]);
  const heading = element("h2", {}, say("Shop", "Boutique"));
  const fields = [
    ["animal", "Animal", say("cat", "chat")],
    ["card", say("Card: ada, bob or eve", "Carte : ada, bob ou eve"), "ada"],
  ];
  /** A purchase whose outcome is unknown keeps its number, so that a second click does not buy twice. */
  let unanswered = { what: "", order: "" };
  const buy = form("order", fields, say("Buy for 10", "Acheter pour 10"), async ([animal, card]) => {
    const what = JSON.stringify([animal, card]);
    if (unanswered.what !== what) unanswered = { what, order: `${animal}-${newId().slice(0, 6)}` };
    const reply = await ask("order", { order: unanswered.order, animals: [animal], card });
    if (!("error" in reply)) unanswered = { what: "", order: "" };
    await refresh();
  });

  async function refresh() {
    const { orders, payments, balances, error } = await askQuietly("audit");
    if (error) return;
    buy.hidden = balances !== undefined;
    heading.textContent = buy.hidden ? say("Bank", "Banque") : say("Shop", "Boutique");
    cards.show(Object.entries(toBody(balances)).map(([card, balance]) => [card, toText(balance)]));
    purchases.show(Object.entries(toBody(orders ?? payments)).map(([order, status]) => {
      const cancel = button(say("Cancel", "Annuler"), () => ask("cancel", { order }));
      return [order, toText(status), status === "open" ? cancel : ""];
    }));
  }
  return { content: [heading, buy, cards.element, purchases.element], refresh };
}
