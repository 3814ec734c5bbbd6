#!/usr/bin/env node
// Runs the program of the package that npm has installed for this system.

/** @type {any} */
// @ts-expect-error: the checks have no types of Node.
const load = require;
const { process } = /** @type {any} */ (globalThis);

const name = `archipel-${process.platform}-${process.arch}`;

/** @returns {string} */
function findProgram() {
  try {
    return load.resolve(`${name}/bin/archipel${process.platform === "win32" ? ".exe" : ""}`);
  } catch {
    const source = load("./package.json").optionalDependencies[name];
    console.error(source
      ? `The package ${name} is missing. npm looks for it at ${source}, unless it omits optional dependencies.`
      : `archipel has no package for ${process.platform} on ${process.arch}.`);
    return process.exit(2);
  }
}

const child = load("node:child_process").spawn(findProgram(), process.argv.slice(2), { stdio: "inherit" });
// A terminal sends Ctrl-C to the program too, which must not get it twice.
const hasTerminal = [0, 1, 2].some((descriptor) => load("node:tty").isatty(descriptor));
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) {
  process.on(signal, () => (signal === "SIGINT" && hasTerminal) || child.kill(signal));
}
child.on("error", (/** @type {Error} */ error) => {
  console.error(`archipel did not start: ${error.message}`);
  process.exit(2);
});
child.on("exit", (/** @type {number | null} */ code, /** @type {string} */ signal) => {
  process.exit(code ?? 128 + load("node:os").constants.signals[signal]);
});
