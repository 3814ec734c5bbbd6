// Sends one request to the queue, and prints the answer: node client.ts PING

import net from "node:net";

const QUEUE = process.env.QUEUE ?? "127.0.0.1";
const PORT = Number(process.env.PORT ?? "4000");

export async function ask(request: string): Promise<string> {
  const connection = net.connect(PORT, QUEUE).setEncoding("utf8");
  connection.setTimeout(3000, () => connection.destroy(new Error("timed out")));
  connection.write(`${request}\n`);
  let buffer = "";
  try {
    // Leaving this loop closes the connection.
    for await (const piece of connection) {
      buffer += piece;
      if (buffer.includes("\n")) return buffer.trim();
    }
  } catch (error) {
    return `ERROR no answer from ${QUEUE}:${PORT} (${error})`;
  }
  return "ERROR the connection ended before a whole line came";
}

if (process.argv[1].endsWith("client.ts")) console.log(await ask(process.argv.slice(2).join(" ")));
