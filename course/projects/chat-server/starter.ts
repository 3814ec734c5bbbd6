// A chat server. README.md describes each stage.

const HOST = process.env.HOST ?? "127.0.0.1";
const PORT = Number(process.env.PORT ?? 4001);
const NAME = process.env.NAME ?? "n1";
console.log(`${NAME}: ws://${HOST}:${PORT}`);

// TODO: Accept WebSocket connections on HOST and PORT, and answer hello with welcome.
