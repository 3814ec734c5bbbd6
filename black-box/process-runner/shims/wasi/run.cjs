// Runs a WebAssembly module for WASI preview 1 as a node: `node run.cjs MODULE ARGUMENTS...`.
//
// A module gets clocks, random numbers and input only through the calls in `calls.cjs`, so it needs no patches.

const { builtin, process } = require("../node/runtime.cjs");
const { createCalls, exit } = require("./calls.cjs");
const { Restart } = require("./turns.cjs");
const { realWorld, virtualWorld } = require("./worlds.cjs");

const WASI = "wasi_snapshot_preview1";
const NOT_IMPLEMENTED = 52;
const { WebAssembly } = /** @type {any} */ (globalThis);

/** @type {(text: string) => never} */
function fail(text) {
  return exit(1, `${text}\n`);
}

/** @param {string} file */
function compile(file) {
  try {
    return new WebAssembly.Module(builtin("fs").readFileSync(file));
  } catch (error) {
    return fail(`The module cannot be loaded. ${error}`);
  }
}

/** @param {string[]} command */
function run(command) {
  const compiled = compile(command[0]);
  /** @type {{ module: string, name: string }[]} */
  const imports = WebAssembly.Module.imports(compiled);
  /** @type {{ name: string }[]} */
  const offered = WebAssembly.Module.exports(compiled);
  const foreign = imports.find((entry) => entry.module !== WASI);
  if (foreign || !offered.some((entry) => entry.name === "_start")) {
    const reason = foreign ? `it imports ${foreign.module}.${foreign.name}` : "it has no function _start";
    fail(`The module is no program for WASI preview 1: ${reason}. Build it for GOOS=wasip1, or wasm32-wasip1.`);
  }
  // These variables differ between two runs of a seed.
  const variables = Object.entries(process.env).filter(([name]) => !/^(ARCHIPEL_LAB_|PWD$)/.test(name));
  const environment = variables.map(([name, value]) => `${name}=${value}`);
  const isGo = WebAssembly.Module.customSections(compiled, "go:buildid").length > 0;
  let start = process.env.ARCHIPEL_LAB_SHIM;
  for (;;) {
    const world = start === undefined ? realWorld() : virtualWorld(start);
    const calls = createCalls(world, command, environment, () => instance.exports.memory.buffer, isGo);
    const functions = imports.map(({ name }) => [name, calls[name] ?? (() => NOT_IMPLEMENTED)]);
    /** @type {any} */
    const instance = new WebAssembly.Instance(compiled, { [WASI]: Object.fromEntries(functions) });
    try {
      instance.exports._start();
      exit(0);
    } catch (error) {
      start = error instanceof Restart ? error.start : fail(explain(error));
    }
  }
}

/** @param {unknown} error */
function explain(error) {
  if (error instanceof RangeError) return `The module has stopped with ${error}. Does a function call itself forever?`;
  return `The module has stopped with ${error}. If it needs threads or files, test its native executable instead.`;
}

run(process.argv.slice(2));
