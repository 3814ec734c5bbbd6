// A bank that uses each freedom of the protocol. It tells its decision only at the third request.

import { createServer } from "node:http";
import { text } from "node:stream/consumers";

type Json = Record<string, unknown>;
type Reply = [status: number, body: Json | string];

const cards = new Map([["4242", 50000]]);
const payments = new Map<string, { card: string; amount: number; isPaid: boolean; attempts: number }>();

function pay({ id, card, amount }: Json): Reply {
  const isAmount = typeof amount === "number" && Number.isInteger(amount) && amount > 0;
  if (typeof id !== "string" || typeof card !== "string" || !isAmount) {
    return [400, "id and card must be strings, and amount a positive whole number"];
  }
  let payment = payments.get(id);
  if (!payment) {
    const balance = cards.get(card) ?? 0;
    payment = { card, amount, isPaid: balance >= amount, attempts: 0 };
    if (payment.isPaid) cards.set(card, balance - amount);
    payments.set(id, payment);
  }
  if (payment.card !== card || payment.amount !== amount) return [422, "This id belongs to another payment"];
  payment.attempts += 1;
  if (payment.attempts === 1) return [503, "Please try again"];
  if (payment.attempts === 2) return [202, { status: "pending" }];
  return [201, { prepaid: false, status: payment.isPaid ? "paid" : "declined" }];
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
