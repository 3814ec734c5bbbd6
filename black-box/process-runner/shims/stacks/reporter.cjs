// Loaded before a server on Node. It reports the stack of the main thread on request: see `src/stacks.rs`.
//
// A worker thread waits for the requests, because an endless loop blocks all timers of the main thread.

const { builtin, process, shimFolder } = require("../node/runtime.cjs");

const { Worker, isMainThread, workerData } = builtin("worker_threads");
const POLL_INTERVAL_MS = 200;

/**
 * Converts a line of `Error.stack` to `PATH:LINE`.
 * @param {string} frame
 */
function locationOf(frame) {
  const [, file = "", line] = /^ +at (?:[^/\\]*? \()?(.+):(\d+):\d+\)?$/.exec(frame) ?? [];
  return `${file.startsWith("file:") ? builtin("url").fileURLToPath(file) : file}:${line}`;
}

/** @returns {Promise<string>} */
async function mainStack() {
  const session = new (builtin("inspector/promises").Session)();
  session.connectToMainThread();
  try {
    // The inspector interrupts the running code, so the error is created on top of its frames.
    const { result } = await session.post("Runtime.evaluate", { expression: "new Error().stack" });
    return ["[running]", ...result.value.split("\n").map(locationOf)].join("\n");
  } finally {
    session.disconnect();
  }
}

/** @param {string} path */
function serveRequests(path) {
  const fs = builtin("fs");
  const request = `${path}.request`;
  let isBusy = false;
  setInterval(async () => {
    if (isBusy || !fs.existsSync(request)) return;
    isBusy = true;
    fs.writeFileSync(request, await mainStack());
    fs.renameSync(request, path);
    isBusy = false;
  }, POLL_INTERVAL_MS);
}

if (workerData?.archipelStacks) {
  serveRequests(workerData.archipelStacks);
} else if (isMainThread && process.env.ARCHIPEL_STACKS) {
  const options = { execArgv: [], env: {}, workerData: { archipelStacks: process.env.ARCHIPEL_STACKS } };
  delete process.env.ARCHIPEL_STACKS;
  // Without the worker, a story only lacks the stack. So none of its errors may reach the server.
  try {
    new Worker(`${shimFolder}/../stacks/reporter.cjs`, options).on("error", () => {}).unref();
  } catch {}
}
