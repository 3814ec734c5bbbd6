// A work queue over TCP. README.md explains each stage.

const HOST = process.env.HOST ?? "127.0.0.1";
const PORT = Number(process.env.PORT ?? "4000");
console.log(`HOST=${HOST} PORT=${PORT}`);

// TODO, stage 1: listen on HOST and PORT, and answer PING with PONG.
