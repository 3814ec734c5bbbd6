// Your replicated key/value store. README.md describes each stage.

const HOST = process.env.HOST ?? "127.0.0.1";
const PORT = Number(process.env.PORT ?? 4001);
const NAME = process.env.NAME ?? "n1";
// The address of each other node, such as {"n2": "127.0.0.1:4002"}.
const PEERS: Record<string, string> = Object.fromEntries(
  (process.env.PEERS ?? "").split(",").filter(Boolean).map((peer) => peer.split("=")),
);

console.log(`${NAME}: http://${HOST}:${PORT}`, PEERS);

// TODO (stage 1): start an HTTP server that responds to GET /status.
