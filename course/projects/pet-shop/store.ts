// A key/value store with compare-and-set. You do not need to change it.

import { createServer, type IncomingMessage } from "node:http";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const HOST = process.env.HOST ?? "127.0.0.1";
const PORT = Number(process.env.PORT ?? 4005);
// With the addresses of archipel's nodes in CLUSTER, the keys are kept there, under the name in GROUP.
const NODES = (process.env.CLUSTER ?? "").split(/[\s,]+/).filter(Boolean);
const GROUP = process.env.GROUP ?? "";

type Entry = { value: Buffer; version: string };
// The version that a write expects: empty for a new key, and absent if any will do.
type Condition = string | undefined;

class Memory {
  // The value and the version of each key.
  entries = new Map<string, Entry>();

  read(key: string): Entry | undefined {
    return this.entries.get(key);
  }

  write(key: string, value: Buffer, expected: Condition): boolean {
    if (expected !== undefined && expected !== (this.read(key)?.version ?? "")) return false;
    this.entries.set(key, { value, version: `"${crypto.randomUUID()}"` });
    return true;
  }
}

class Cluster {
  clientId = crypto.randomUUID();
  serial = 0;
  current = 0;

  async read(key: string): Promise<Entry | undefined> {
    const [response, pair] = await this.call("GET", `/kv/${encodeURIComponent(`${GROUP}/${key}`)}`);
    if (!response.ok) return undefined;
    const value = pair.valueBase64 ? Buffer.from(pair.valueBase64, "base64") : Buffer.from(pair.value);
    return { value, version: `"${response.headers.get("X-Revision")}"` };
  }

  async write(key: string, value: Buffer, expected: Condition): Promise<boolean> {
    const pair: Record<string, unknown> = { key: `${GROUP}/${key}`, valueBase64: value.toString("base64") };
    if (expected && !/^"\d+"$/.test(expected)) return false;
    if (expected !== undefined) pair.expect = expected ? { revision: Number(expected.slice(1, -1)) } : null;
    const [response] = await this.call("POST", "/kv", JSON.stringify(pair));
    return response.ok;
  }

  /** Tries the nodes in turn. All attempts of a write have one idempotency key, so it takes effect once. */
  async call(method: string, path: string, body?: string): Promise<[Response, Record<string, string>]> {
    const headers = body ? { "X-Client-Id": this.clientId, "X-Serial": String(++this.serial) } : undefined;
    const end = performance.now() + 7000;
    while (performance.now() < end) {
      const index = this.current;
      try {
        const signal = AbortSignal.timeout(2000);
        const response = await fetch(`http://${NODES[index]}${path}`, { method, headers, body, signal });
        const text = await response.text();
        if (response.ok || response.status === (body ? 409 : 404)) return [response, JSON.parse(text)];
        console.log(`${NODES[index]}: ${response.status} ${text}`);
      } catch (error) {
        console.log(`${NODES[index]}: ${error}`);
      }
      this.current = (index + 1) % NODES.length;
      await sleep(200);
    }
    throw new Error("no node in CLUSTER serves the request");
  }
}

const store = NODES.length > 0 ? new Cluster() : new Memory();

async function handle(request: IncomingMessage): Promise<[status: number, entry?: Entry]> {
  const value = await buffer(request);
  if (!request.url?.startsWith("/kv/")) return [404];
  const key = request.url.slice(4);
  if (request.method !== "PUT") {
    const entry = request.method === "GET" ? await store.read(key) : undefined;
    return [entry ? 200 : 404, entry];
  }
  const version = request.headers["if-match"];
  const isNew = request.headers["if-none-match"] === "*";
  if (version === "" || (version && isNew)) return [412];
  return [(await store.write(key, value, isNew ? "" : version)) ? 200 : 412];
}

if (NODES.length > 0 && !GROUP) throw new Error("With CLUSTER, set GROUP to the name of your group.");
if (NODES.some((node) => !/^[^/]+:\d+$/.test(node))) {
  throw new Error("CLUSTER must look like 192.0.2.4:3001,192.0.2.4:3002.");
}
createServer(async (request, response) => {
  try {
    const [status, entry] = await handle(request);
    response.writeHead(status, entry ? { ETag: entry.version } : {}).end(entry?.value);
  } catch (error) {
    // A request whose outcome is unknown gets no response, which no client can mistake for a success.
    console.log(`store: ${error}`);
    response.destroy();
  }
}).listen(PORT, HOST);
console.log(`store: http://${HOST}:${PORT}`);
