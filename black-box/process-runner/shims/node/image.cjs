// The image of a program: its ES modules without their types, from which each node gets new instances.

const { builtin, process } = require("./runtime.cjs");

const { SourceTextModule, SyntheticModule } = builtin("vm");

/** The modules of Node that keep no state of a program. */
const STATELESS_BUILTIN = /^(node:)?(assert|assert\/strict|crypto|readline|timers\/promises|util)$/;
/**
 * Those of them that the program has imported.
 * @type {Set<object>}
 */
const importedBuiltins = new Set();

/**
 * @typedef {object} Image
 * @property {string} main The URL of the main file.
 * @property {string} source The text of that file.
 * @property {Record<string, string>} [modules] The code by URL. It is missing if Node itself must load the program.
 * @property {boolean} [canBatchSteps] True if the program cannot start background work, such as asynchronous hashing.
 */

/**
 * The warning that modules in `vm` are experimental would appear in the node's log.
 * @type {(create: () => any) => any}
 */
function withoutWarning(create) {
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return create();
  } finally {
    process.emitWarning = emitWarning;
  }
}

/** @param {string} name */
function wrapBuiltin(name) {
  const exported = process.getBuiltinModule(name);
  importedBuiltins.add(exported);
  const values = { ...exported, default: exported };
  const wrapper = new SyntheticModule(Object.keys(values), () => {
    for (const [key, value] of Object.entries(values)) wrapper.setExport(key, value);
  });
  return wrapper;
}

/**
 * Links new instances of a program's modules, and returns the main one. It fails if one imports a package or a module
 * of Node that has state.
 * @type {(mainUrl: string, codeOf: (url: string) => string) => Promise<{ evaluate(): Promise<void> }>}
 */
async function linkModules(mainUrl, codeOf) {
  const instances = new Map();
  /** @param {string} url */
  function instanceOf(url) {
    const create = () => new SourceTextModule(codeOf(url), { identifier: url });
    if (!instances.has(url)) instances.set(url, withoutWarning(create));
    return instances.get(url);
  }
  /** @type {(specifier: string, importer: { identifier: string }) => unknown} */
  function resolve(specifier, importer) {
    if (STATELESS_BUILTIN.test(specifier)) return wrapBuiltin(specifier);
    if (!/^\.\.?\//.test(specifier)) throw new Error(`${specifier} is not a file of the program`);
    return instanceOf(new URL(specifier, importer.identifier).href);
  }
  const main = instanceOf(mainUrl);
  await main.link(resolve);
  return main;
}

module.exports = { importedBuiltins, linkModules };
