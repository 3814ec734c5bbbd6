// A pet shop, or with ROLE=bank its bank. With STORE, their state is in a key/value store.

import { readFileSync } from "node:fs";
import { createServer, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";

const HOST = process.env.HOST ?? "127.0.0.1";
const PORT = Number(process.env.PORT ?? 4001);
const ROLE = process.env.ROLE ?? "shop";
const BANK = process.env.BANK ?? "127.0.0.1:4003";
const STORE = process.env.STORE ?? "";
// Groups that share a store need different keys.
const GROUP = process.env.GROUP ?? "";
const KEY = encodeURIComponent(GROUP ? `${GROUP}-${ROLE}` : ROLE);

type Json = Record<string, unknown>;
type Reply = [status: number, body: Json];
type Animal = { name: string; species: string; price: number };
type Payment = { id: string; card: string; amount: number; status: string };
type Purchase = Payment & { user: string; animals: string[] };
type Customer = { name: string; tokens: string[]; basket: string[] };
type Shop = { animals: Animal[]; customers: Customer[]; purchases: Purchase[] };
type Bank = { cards: { card: string; balance: number }[]; payments: Payment[] };

const ANIMALS = [
  { name: "Rex", species: "dog", price: 12000 },
  { name: "Mimi", species: "cat", price: 8000 },
  { name: "Coco", species: "parrot", price: 25000 },
  { name: "Panpan", species: "rabbit", price: 3500 },
  { name: "Turbo", species: "turtle", price: 6000 },
  { name: "Bubble", species: "fish", price: 450 },
];
const NEW_SHOP: Shop = { animals: ANIMALS, customers: [], purchases: [] };
const NEW_BANK: Bank = { cards: [{ card: "4242", balance: 50000 }], payments: [] };
const NEW_STATE = JSON.stringify(ROLE === "bank" ? NEW_BANK : NEW_SHOP);

const memory = JSON.parse(NEW_STATE);

/** Applies a change as one step. It may run several times, so it must touch nothing but the state. */
async function update<State, Result>(change: (state: State) => Result): Promise<Result> {
  if (!STORE) return change(memory);
  const url = `http://${STORE}/kv/${KEY}`;
  while (true) {
    const read = await fetch(url, { signal: AbortSignal.timeout(10_000) });
    if (!read.ok && read.status !== 404) throw new Error(`store: ${read.status}`);
    const before = read.ok ? await read.text() : NEW_STATE;
    const version = read.headers.get("ETag");
    const headers: Record<string, string> = version ? { "If-Match": version } : { "If-None-Match": "*" };
    const state = JSON.parse(before);
    const result = change(state);
    const body = JSON.stringify(state);
    if (body === before) return result;
    const written = await fetch(url, { method: "PUT", headers, body, signal: AbortSignal.timeout(10_000) });
    if (written.ok) return result;
    // 412 means that somebody else has written meanwhile: begin again, from their state.
    if (written.status !== 412) throw new Error(`store: ${written.status}`);
  }
}

function isText(value: unknown): value is string {
  return typeof value === "string" && value !== "";
}

function isCents(value: unknown, minimum: number): value is number {
  return Number.isSafeInteger(value) && Number(value) >= minimum;
}

function pay(bank: Bank, { id, card, amount }: Json): Reply {
  if (!(isText(id) && isText(card) && isCents(amount, 1))) {
    return [400, { error: "expected id, card and a positive whole amount" }];
  }
  // Each id is decided once. A repetition gets the same answer, and moves no money.
  let payment = bank.payments.find((it) => it.id === id);
  if (!payment) {
    const account = bank.cards.find((it) => it.card === card && it.balance >= amount);
    if (account) account.balance -= amount;
    payment = { id, card, amount, status: account ? "paid" : "declined" };
    bank.payments.push(payment);
  }
  if (payment.card !== card || payment.amount !== amount) return [422, { error: "this id belongs to another payment" }];
  return [200, { status: payment.status }];
}

function routeBank(bank: Bank, route: string, body: Json): Reply {
  if (route === "POST /payments") return pay(bank, body);
  if (route === "POST /cards") {
    const { card, balance } = body;
    if (!(isText(card) && isCents(balance, 0))) return [400, { error: "expected card and balance" }];
    bank.cards = [...bank.cards.filter((it) => it.card !== card), { card, balance }];
    return [200, {}];
  }
  const account = bank.cards.find((it) => route === `GET /cards/${it.card}`);
  return account ? [200, { balance: account.balance }] : [404, { error: "not found" }];
}

/** The animals that are in no paid or pending purchase. */
function available(shop: Shop): Animal[] {
  const taken = shop.purchases.filter((it) => it.status !== "declined").flatMap((it) => it.animals);
  return shop.animals.filter((animal) => !taken.includes(animal.name));
}

function addAnimal(shop: Shop, { name, species, price }: Json): Reply {
  if (!(isText(name) && isText(species) && isCents(price, 1))) {
    return [400, { error: "expected name, species and price" }];
  }
  if (shop.animals.some((animal) => animal.name === name)) return [409, { error: "this name is taken" }];
  shop.animals.push({ name, species, price });
  return [200, {}];
}

function logIn(shop: Shop, { name }: Json): Reply {
  if (!isText(name)) return [400, { error: "expected name" }];
  const token = crypto.randomUUID();
  const customer = shop.customers.find((it) => it.name === name);
  if (customer) customer.tokens.push(token);
  else shop.customers.push({ name, tokens: [token], basket: [] });
  return [200, { token }];
}

/** Only records the purchase, which reserves its animals. The bank is called afterwards. */
function buy(shop: Shop, customer: Customer, { card }: Json): Reply {
  if (!isText(card)) return [400, { error: "expected card" }];
  const basket = customer.basket;
  customer.basket = [];
  const animals = available(shop).filter((animal) => basket.includes(animal.name));
  if (basket.length === 0 || animals.length < basket.length) {
    return [409, { error: "the basket is empty, or an animal is gone" }];
  }
  const id = crypto.randomUUID();
  const amount = animals.reduce((sum, animal) => sum + animal.price, 0);
  shop.purchases.push({ id, user: customer.name, animals: basket, card, amount, status: "pending" });
  return [200, { id }];
}

function routeCustomer(shop: Shop, route: string, body: Json, customer: Customer): Reply {
  if (route === "GET /basket") return [200, { animals: customer.basket }];
  if (route === "POST /basket") {
    const animal = available(shop).find((it) => it.name === body.animal);
    if (!animal) return [404, { error: "not found" }];
    if (!customer.basket.includes(animal.name)) customer.basket.push(animal.name);
    return [200, {}];
  }
  if (route === "POST /purchases") return buy(shop, customer, body);
  const purchase = shop.purchases.find((it) => route === `GET /purchases/${it.id}` && it.user === customer.name);
  return purchase ? [200, { status: purchase.status }] : [404, { error: "not found" }];
}

function routeShop(shop: Shop, route: string, body: Json, token: string): Reply {
  if (route === "GET /animals") return [200, { animals: available(shop) }];
  if (route === "POST /animals") return addAnimal(shop, body);
  if (route === "POST /login") return logIn(shop, body);
  if (!route.includes(" /basket") && !route.includes(" /purchases")) return [404, { error: "no such path" }];
  const customer = shop.customers.find((it) => it.tokens.includes(token));
  return customer ? routeCustomer(shop, route, body, customer) : [401, { error: "log in first" }];
}

/** Returns the bank's decision. Without one, the card may or may not have been charged. */
async function askBank({ id, card, amount }: Purchase): Promise<string> {
  try {
    const response = await fetch(`http://${BANK}/payments`, {
      method: "POST",
      headers: { "Content-Type": "application/json" },
      body: JSON.stringify({ id, card, amount }),
      signal: AbortSignal.timeout(2000),
    });
    const body = await response.text();
    return response.ok ? JSON.parse(body).status : "pending";
  } catch (error) {
    console.log(`bank: ${error}`);
    return "pending";
  }
}

/** The pending purchases are the outbox: each is sent to the bank until the bank has decided. */
async function settlePurchases(): Promise<void> {
  try {
    for (const purchase of await update((shop: Shop) => shop.purchases.filter((it) => it.status === "pending"))) {
      const decision = await askBank(purchase);
      if (decision !== "paid" && decision !== "declined") continue;
      await update((shop: Shop) => {
        const current = shop.purchases.find((it) => it.id === purchase.id);
        if (current) current.status = decision;
      });
    }
  } catch (error) {
    console.log(`store: ${error}`);
  }
  setTimeout(settlePurchases, 300);
}

async function handle(request: IncomingMessage): Promise<Reply> {
  let body: Json;
  try {
    body = { ...JSON.parse((await text(request)) || "{}") };
  } catch {
    return [400, { error: "expected a JSON object" }];
  }
  const route = `${request.method} ${request.url}`;
  if (ROLE === "bank") return update((bank: Bank) => routeBank(bank, route, body));
  const token = String(request.headers.authorization).replace("Bearer ", "");
  return update((shop: Shop) => routeShop(shop, route, body, token));
}

createServer(async (request, response) => {
  if (request.url === "/" && ROLE === "shop") {
    response.writeHead(200, { "Content-Type": "text/html" }).end(readFileSync("page.html", "utf8"));
    return;
  }
  const [status, body] = await handle(request).catch((error): Reply => [503, { error: String(error) }]);
  response.writeHead(status, { "Content-Type": "application/json" }).end(JSON.stringify(body));
}).listen(PORT, HOST);
console.log(`${ROLE}: http://${HOST}:${PORT}`);
if (ROLE === "shop") settlePurchases();
