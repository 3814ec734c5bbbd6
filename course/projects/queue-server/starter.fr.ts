// Une file de tâches sur TCP. README.md explique chaque étape.

const HOST = process.env.HOST ?? "127.0.0.1";
const PORT = Number(process.env.PORT ?? "4000");
console.log(`HOST=${HOST} PORT=${PORT}`);

// TODO, étape 1 : écoutez sur HOST et PORT, et répondez PONG à PING.
