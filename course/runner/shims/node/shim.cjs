// Virtual time for an unchanged Node program. The lab loads this file with `node --require`.
//
// The shim runs one timer, immediate or input at a time, and lets promises settle after each. When nothing is left, the
// turn of the node ends. Everything that waits, reads a clock or draws random numbers is replaced.

const { builtin, process, shimFolder } = require("./runtime.cjs");

/** @type {string | undefined} */
const start = process.env.ARCHIPEL_LAB_SHIM;
if (start !== undefined) {
  delete process.env.ARCHIPEL_LAB_SHIM;
  // A check starts a program many times, and stripping its types takes longer than all the rest of a start.
  builtin("module").enableCompileCache?.(`${shimFolder}/cache`);
  const [seed, monotonicNs, wallNs] = start.split(" ");
  require("./channel.cjs").setClock(monotonicNs, wallNs);
  require("./loop.cjs").install();
  require("./randomness.cjs").install(BigInt(seed));
  require("./patching.cjs").beforeUse(require("./randomness.cjs").patchCrypto);
  require("./clocks.cjs").install();
  require("./timers.cjs").install();
  require("./streams.cjs").install();
  require("./processes.cjs").install(BigInt(seed));
  require("./patching.cjs").install();
}
