// A key/value store in memory, with compare-and-set. You do not need to change it.

import { createServer } from "node:http";
import { text } from "node:stream/consumers";

const HOST = process.env.HOST ?? "127.0.0.1";
const PORT = Number(process.env.PORT ?? 4005);

// The value and the version of each key.
const entries = new Map<string, { value: string; version: string }>();

createServer(async (request, response) => {
  const value = await text(request).catch(() => null);
  if (value === null) return;
  const path = request.url ?? "";
  const entry = entries.get(path);
  const expected = request.headers["if-match"] ?? entry?.version;
  if (request.method === "GET" && entry) {
    response.writeHead(200, { ETag: entry.version }).end(entry.value);
  } else if (request.method !== "PUT" || !path.startsWith("/kv/")) {
    response.writeHead(404).end();
  } else if (expected !== entry?.version || (entry && request.headers["if-none-match"] === "*")) {
    response.writeHead(412).end();
  } else {
    entries.set(path, { value, version: `"${crypto.randomUUID()}"` });
    response.writeHead(200).end();
  }
}).listen(PORT, HOST);
console.log(`store: http://${HOST}:${PORT}`);
