// Runs the transactions of `txn-list-append` side by side, and awaits what the first argument names after each step.
// With the second argument `locked`, each transaction waits for the one before it, and the program is correct.

import { createInterface } from "node:readline";

const lists = new Map();
const pause = process.argv[2] === "promises" ? () => Promise.resolve() : () => new Promise(setImmediate);

/** @param {string} line */
async function handle(line) {
  const { src, dest, body } = JSON.parse(line);
  for (const step of body.txn ?? []) {
    const list = lists.get(step[1]) ?? [];
    if (step[0] === "r") step[2] = list;
    else lists.set(step[1], [...list, step[2]]);
    await pause();
  }
  const reply = { type: `${body.type}_ok`, in_reply_to: body.msg_id, txn: body.txn };
  console.log(JSON.stringify({ src: dest, dest: src, body: reply }));
}

let last = Promise.resolve();
createInterface({ input: process.stdin }).on("line", (line) => {
  last = process.argv.includes("locked") ? last.then(() => handle(line)) : handle(line);
});
