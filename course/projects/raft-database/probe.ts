// Takes the place of Raft, and shows in /status whether the learner's library lets a canceled timer fire.

import { pathToFileURL } from "node:url";

process.chdir(process.env.LIBRARY ?? ".");
const { Node } = await import(pathToFileURL("node.ts").href);
const node = new Node();

/** Two timers are due together, and the first cancels both. A library may have queued the second by then. */
function startTimers(): void {
  let hasFired = false;
  const timers = [node.after(0.005, onTimer), node.after(0.005, onTimer)];

  function onTimer(): void {
    if (hasFired) {
      node.show({ role: "follower", term: 0, fired_after_cancel: true });
      return;
    }
    hasFired = true;
    for (const timer of timers) timer.cancel();
    startTimers();
  }
}

node.onInit(startTimers);
node.on("vote", () => {});
node.on("read", (request: unknown) => node.reply(request, { type: "read_ok", value: "Ada" }));
node.run();
