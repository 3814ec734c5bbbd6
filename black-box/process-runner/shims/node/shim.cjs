// Virtual time for an unchanged Node program. The lab loads this file with `node --require`.
//
// The shim runs one timer, immediate or input at a time, and lets promises settle after each. When nothing is left, the
// turn of the node ends. Everything that waits, reads a clock or draws random numbers is replaced.

const { builtin, process, shimFolder } = require("./runtime.cjs");

function install() {
  // A check starts a program many times, and stripping its types takes longer than all the rest of a start.
  builtin("module").enableCompileCache?.(`${shimFolder}/cache`);
  const channel = require("./channel.cjs");
  const loop = require("./loop.cjs");
  const randomness = require("./randomness.cjs");
  const patching = require("./patching.cjs");
  const clocks = require("./clocks.cjs");
  const timers = require("./timers.cjs");
  const streams = require("./streams.cjs");
  const processes = require("./processes.cjs");
  patching.beforeUse(randomness.patchCrypto);
  for (const part of [loop, randomness, clocks, timers, streams, processes]) part.install();

  /** @param {string} start The seed and the clocks of the node. */
  function beginNode(start) {
    const [seed, monotonicNs, wallNs] = start.split(" ");
    channel.setClock(monotonicNs, wallNs);
    randomness.seedRandomness(BigInt(seed));
    processes.setProcessId(BigInt(seed));
    for (const part of [loop, clocks, timers, streams]) part.reset();
  }

  const { ARCHIPEL_LAB_SHIM: start, ARCHIPEL_LAB_IMAGE: image } = process.env;
  delete process.env.ARCHIPEL_LAB_SHIM;
  delete process.env.ARCHIPEL_LAB_IMAGE;
  if (image === undefined) beginNode(start);
  else require("./warm.cjs").runNodes(image, beginNode);
  patching.install();
}

if ("ARCHIPEL_LAB_SHIM" in process.env || "ARCHIPEL_LAB_IMAGE" in process.env) install();
