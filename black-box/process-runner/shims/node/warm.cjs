// Warm starts: one process runs one node after the other. `black-box/process-runner/src/warm.rs` describes the
// exchange.
//
// Each node gets new instances of the program's modules, and new timers, streams and random numbers. Only the global
// objects stay, so the process ends with a node that has changed one. It also does if Node itself has to load the
// program, for example because that imports a package.

const channel = require("./channel.cjs");
const { measureCoverage } = require("./coverage.cjs");
const { watchGlobals } = require("./globals.cjs");
const { importedBuiltins, linkModules } = require("./image.cjs");
const loop = require("./loop.cjs");
const { builtin, process } = require("./runtime.cjs");

/** What earlier nodes have allocated must not bring a later one near the lab's limit of memory. */
const MEMORY_BYTES_MAX = 120 << 20;

/**
 * @param {string} imageFile
 * @param {(start: string) => void} beginNode Resets the shim for a node with this seed and these clocks.
 */
function runNodes(imageFile, beginNode) {
  /** @type {import("./image.cjs").Image} */
  const { main, source, modules, canBatchSteps } = JSON.parse(builtin("fs").readFileSync(imageFile, "utf8"));
  /** @type {(() => boolean) | undefined} */
  let areGlobalsUnchanged;
  /** @type {import("./coverage.cjs").Coverage | undefined} */
  let coverage;

  function awaitNode() {
    const start = channel.awaitStart();
    const [, , , missedCount] = start.split(" ");
    if (missedCount === "0") {
      coverage?.stop();
      coverage = undefined;
    } else {
      coverage ??= measureCoverage(main, modules?.[main] ?? source);
    }
    beginNode(start);
  }

  /** @param {Record<string, string>} codes */
  async function runProgram(codes) {
    const program = await linkModules(main, (url) => codes[url]);
    areGlobalsUnchanged ??= watchGlobals(Object.values(codes).join("\n"), importedBuiltins);
    await program.evaluate();
  }

  channel.onEnd(() => {
    const missed = coverage?.takeMissedLines() ?? [];
    const isSmall = process.memoryUsage.rss() < MEMORY_BYTES_MAX;
    const isSpare = isSmall && loop.isBetweenCallbacks() && areGlobalsUnchanged?.();
    channel.writeText(`\x1e${[isSpare ? "spare" : "spent", ...missed].join(" ")}\n`);
    // The lab kills a process that is spent while it waits here.
    awaitNode();
    if (modules) runProgram(modules);
  });
  awaitNode();
  if (modules) {
    channel.collectOutput();
    if (canBatchSteps) loop.batchSteps();
    builtin("module").runMain = () => runProgram(modules);
  }
}

module.exports = { runNodes };
