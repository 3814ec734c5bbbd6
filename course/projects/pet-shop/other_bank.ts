// A bank that uses each freedom of the protocol. A payment with an unknown card is pending until that exists.

import { createServer } from "node:http";
import { text } from "node:stream/consumers";

type Json = Record<string, unknown>;
type Reply = [status: number, body: Json | string];

// The statuses of the responses to the first payment, to the second, and so on. The last one has the decision.
const STATUSES = [[503, 500, 202, 201], [200, 504, 202], [599, 500, 299], [200]];

const cards = new Map([["4242", 50000]]);
const payments = new Map<string, { card: string; amount: number; isPaid: boolean; statuses: number[] }>();

function pay({ id, card, amount }: Json): Reply {
  const isAmount = typeof amount === "number" && Number.isInteger(amount) && amount > 0;
  if (typeof id !== "string" || typeof card !== "string" || !isAmount) {
    return [400, "id and card must be strings, and amount a positive whole number"];
  }
  let payment = payments.get(id);
  if (!payment) {
    const balance = cards.get(card);
    if (balance === undefined) return [200, { status: "pending" }];
    payment = { card, amount, isPaid: balance >= amount, statuses: [...STATUSES[payments.size % STATUSES.length]] };
    if (payment.isPaid) cards.set(card, balance - amount);
    payments.set(id, payment);
  }
  if (payment.card !== card || payment.amount !== amount) return [422, "This id belongs to another payment"];
  const [decision, opposite] = payment.isPaid ? ["paid", "declined"] : ["declined", "paid"];
  const [status, ...later] = payment.statuses;
  if (later.length === 0) return [status, { note: `not ${opposite}`, status: decision }];
  payment.statuses = later;
  if (status === 500 || status === 504) return [status, { status: opposite }];
  return [status, status > 500 ? "Please try again" : { status: "pending" }];
}

function handle(route: string, contentType: string, body: Json): Reply {
  if (route.startsWith("POST") && !contentType.startsWith("application/json")) {
    return [415, "Content-Type must be application/json"];
  }
  if (route === "POST /payments") return pay(body);
  if (route === "POST /cards") {
    cards.set(String(body.card), Number(body.balance));
    return [201, {}];
  }
  const balance = cards.get(route.replace("GET /cards/", ""));
  return balance === undefined ? [404, "Not found"] : [200, { currency: "EUR", balance }];
}

createServer(async (request, response) => {
  const route = `${request.method} ${request.url}`;
  const received = await text(request)
    .then(JSON.parse)
    .catch(() => null);
  const [status, body] = handle(route, String(request.headers["content-type"]), received ?? {});
  console.log(route, status, JSON.stringify(body));
  response.writeHead(status, { "Content-Type": typeof body === "string" ? "text/plain" : "application/json" });
  response.end(typeof body === "string" ? body : JSON.stringify(body, null, 2));
}).listen(Number(process.env.PORT), process.env.HOST ?? "127.0.0.1");
