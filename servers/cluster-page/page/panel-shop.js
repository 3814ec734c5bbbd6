// The shop and its bank: orders with their state and payment, animals, payments and cards.

import {
  PagedTable, button, count, detailHead, detailPane, element, facts, headOf, link, messageLine, problemOf, toolbar,
  twoColumns,
} from "./panel-parts.js";
import { onSelection } from "./route.js";

const PAGE = 50;

const amount = (cents) => `${count((cents - cents % 100) / 100)}.${String(cents % 100).padStart(2, "0")}`;
const ORDER_STATES = {
  basket: "in the basket", held: "being paid", cancelling: "being cancelled", paid: "paid",
  declined: "declined by the bank", cancelled: "cancelled",
};
const STATE_COLOURS = { paid: "good", declined: "bad" };

/** A list of the shop or the bank. These routes end a page by its length. */
function listOf(context, { title, path, name, id, columns, empty, row }) {
  const table = new PagedTable({
    columns, empty,
    load: async (after) => {
      const next = after === null ? "" : `&after=${encodeURIComponent(after)}`;
      // Customers choose the numbers of their orders, which can be too large for JavaScript's numbers.
      const page = await context.request("GET", `${path}?limit=${PAGE}${next}`, undefined, { verbatim: ["number"] });
      const items = page[name];
      return { items, after: items.length === PAGE ? String(items.at(-1)[id]) : null };
    },
    row,
  });
  table.reload();
  return [toolbar(title, button("Refresh", () => table.reload())), table.element];
}

const stateOf = (state) =>
  element("span", { class: `tag ${STATE_COLOURS[state] ?? ""}` }, ORDER_STATES[state] ?? state);

const LISTS = {
  orders: {
    title: "Orders", path: "/orders", name: "orders", id: "number",
    columns: ["Order", "State", "#Amount", "#Animals", "Card"], empty: "Nobody has ordered anything.",
    row: (order) => [link(order.number, { order: order.number }), stateOf(order.state), amount(order.amount),
      count(order.animals.length), order.lastFour ? `… ${order.lastFour}` : ""],
  },
  animals: {
    title: "Animals for sale", path: "/animals", name: "animals", id: "id", columns: ["Animal", "Species", "#Price"],
    empty: "No animal is for sale.", row: (animal) => [animal.name, animal.species, amount(animal.price)],
  },
  payments: {
    title: "Payments", path: "/payments", name: "payments", id: "number",
    columns: ["Payment", "State", "#Amount", "Card"], empty: "Nothing was paid.",
    row: (payment) => [payment.number, stateOf(payment.state), amount(payment.amount), payment.card.slice(0, 8)],
  },
  cards: {
    title: "Accounts", path: "/cards", name: "cards", id: "card",
    columns: ["Card", "Number", "#Balance", "#Opened with"], empty: "Nobody has an account.",
    row: (card) => [card.card.slice(0, 8), `… ${card.lastFour}`, amount(card.balance), amount(card.opened)],
  },
};

export function open(section, context, system) {
  const card = (name) => element("div", { class: "card" }, ...listOf(context, LISTS[name]));
  if (system === "bank") {
    section.replaceChildren(element("div", { class: "panel" }, card("payments"), card("cards")));
    return;
  }
  const detail = detailPane("Select an order to see its animals and its payment.");
  const others = system === "shop" ? ["animals"] : ["animals", "payments", "cards"];
  section.replaceChildren(twoColumns(listOf(context, LISTS.orders), detail, ...others.map(card)));
  onSelection(detail, (parameters) => {
    detail.replaceChildren();
    if (parameters.has("order")) showOrder(detail, context, parameters.get("order"));
  });
}

async function showOrder(detail, context, number) {
  const [message, content] = [messageLine(), element("div")];
  const refresh = button("Refresh", () => showOrder(detail, context, number));
  detail.replaceChildren(detailHead(`Order ${number}`, {}, refresh), message, content);
  try {
    // Only the list has the number of the payment, and only the order itself has the names of the animals.
    const path = /^[1-9]\d*$/.test(number) && `/orders?limit=1&after=${BigInt(number) - 1n}`;
    const order = path && (await context.request("GET", path, undefined, { verbatim: ["number"] })).orders[0];
    if (order?.number !== number) throw new Error(`There is no order ${number} that you may see.`);
    const whole = await context.request("GET", `/orders/${number}`, undefined, { quiet: true }).catch(() => null);
    const rows = whole?.animals.map(({ name, species, price }) => [name, species, amount(price)])
      ?? order.animals.map((id) => [`number ${id}`]);
    const columns = headOf("Animal", "Species", "Price").slice(0, whole ? 3 : 1);
    content.append(facts([["State", stateOf(order.state)], ["Amount", amount(order.amount)],
      ["Card", order.lastFour && `… ${order.lastFour}`], ["Payment", order.payment]]),
    element("table", {}, element("tr", {}, ...columns),
      ...rows.map((cells) => element("tr", {}, ...cells.map((cell) => element("td", {}, cell))))));
  } catch (error) {
    message.textContent = problemOf(error);
  }
}
