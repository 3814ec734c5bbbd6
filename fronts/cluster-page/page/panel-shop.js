// The shop and its bank: orders with their state and payment, animals, payments and cards.

import { PagedTable, button, count, element, twoColumns } from "./panel-parts.js";

const PAGE = 50;

const amount = (cents) => `${count((cents - cents % 100) / 100)}.${String(cents % 100).padStart(2, "0")}`;
const ORDER_STATES = {
  basket: "in the basket", held: "being paid", cancelling: "being cancelled", paid: "paid",
  declined: "declined by the bank", cancelled: "cancelled",
};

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
  const refresh = element("p", {}, button("Refresh", () => table.reload()));
  return element("div", {}, element("h2", {}, title), refresh, table.element);
}

const stateOf = (state) =>
  element("span", { class: state === "paid" ? "tag good" : "tag" }, ORDER_STATES[state] ?? state);

const LISTS = {
  orders: {
    title: "Orders", path: "/orders", name: "orders", id: "number",
    columns: ["Order", "State", "Amount", "Animals", "Card", "Payment"], empty: "Nobody has ordered anything.",
    row: (order) => [count(order.number), stateOf(order.state), amount(order.amount), count(order.animals.length),
      order.lastFour ? `… ${order.lastFour}` : "", order.payment],
  },
  animals: {
    title: "Animals for sale", path: "/animals", name: "animals", id: "id", columns: ["Animal", "Species", "Price"],
    empty: "No animal is for sale.", row: (animal) => [animal.name, animal.species, amount(animal.price)],
  },
  payments: {
    title: "Payments", path: "/payments", name: "payments", id: "number",
    columns: ["Payment", "State", "Amount", "Card"], empty: "Nothing was paid.",
    row: (payment) => [payment.number, stateOf(payment.state), amount(payment.amount), payment.card.slice(0, 8)],
  },
  cards: {
    title: "Accounts", path: "/cards", name: "cards", id: "card", columns: ["Card", "Number", "Balance", "Opened with"],
    empty: "Nobody has an account.",
    row: (card) => [card.card.slice(0, 8), `… ${card.lastFour}`, amount(card.balance), amount(card.opened)],
  },
};

export function open(section, context, system) {
  const lists = (...names) => names.map((name) => listOf(context, LISTS[name]));
  const shop = system === "bank" ? [] : lists("orders", "animals");
  const bank = system === "shop" ? [] : lists("payments", "cards");
  section.replaceChildren(element("div", { class: "panel" }, ...[shop, bank].filter((side) => side.length > 0)
    .map((side) => element("div", {}, ...side))));
}
