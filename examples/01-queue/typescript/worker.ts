// Takes a task, works on it for five seconds, and says that it is done.

import { setTimeout as sleep } from "node:timers/promises";
import { ask } from "./client.ts";

while (true) {
  let reply = await ask("TAKE");
  if (!reply.startsWith("TASK ")) {
    if (reply !== "EMPTY") console.log(reply);
    await sleep(500);
    continue;
  }
  const [, id, ...words] = reply.split(" ");
  console.log(`🔥 ${id} ${words.join(" ")}`);
  await sleep(5000);
  reply = await ask(`DONE ${id}`);
  // A repeated DONE does no harm, so the worker tries again while the queue is away.
  while (reply.startsWith("ERROR no answer")) {
    await sleep(500);
    reply = await ask(`DONE ${id}`);
  }
  console.log(reply === "OK" ? `✅ ${id} ${words.join(" ")}` : reply);
}
