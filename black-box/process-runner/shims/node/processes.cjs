// The process itself: its id, and its attempts to start other processes or threads.

const { report } = require("./channel.cjs");
const { beforeUse } = require("./patching.cjs");
const { builtin, process, replace } = require("./runtime.cjs");

// No real process has an id this high, so a signal to an invented id cannot reach one.
const PROCESS_ID_MIN = 5000000;

/** @param {bigint} seed */
function setProcessId(seed) {
  replace(process, { pid: PROCESS_ID_MIN + Number(seed % 1000000000n) });
}

function install() {
  const { pid: realId, kill: realKill } = process;
  /** @type {(target: number, signal?: string) => boolean} */
  const kill = (target, signal) => realKill(target === process.pid ? realId : target, signal);
  replace(process, { kill });
  beforeUse(refuseChildren);
}

function refuseChildren() {
  const children = builtin("child_process");
  // All functions that start a process without waiting for it end in this method.
  replace(children.ChildProcess.prototype, { spawn: () => report("fork", "child_process.spawn") });
  for (const name of ["spawnSync", "execSync", "execFileSync"]) {
    replace(children, { [name]: () => report("fork", `child_process.${name}`) });
  }
  class Worker {
    constructor() {
      report("fork", "new Worker");
    }
  }
  replace(builtin("worker_threads"), { Worker });
}

module.exports = { install, setProcessId };
