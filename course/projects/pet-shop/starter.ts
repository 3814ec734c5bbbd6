// A pet shop and its bank. README.md describes each stage.

const HOST = process.env.HOST ?? "127.0.0.1";
const PORT = Number(process.env.PORT ?? 4001);
console.log(`http://${HOST}:${PORT}`);

// TODO: Answer HTTP requests on HOST and PORT, beginning with GET /animals.
