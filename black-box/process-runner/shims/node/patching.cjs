// Patches Node's modules only when the program may use them. Loading them all would take a quarter of each start.

const { builtin, process, replace } = require("./runtime.cjs");

const modules = builtin("module");
/** @type {(() => void)[]} */
const patches = [];

/**
 * Runs a patch before the program gets any module of Node, or one of the globals `crypto` and `performance`.
 * @param {() => void} patch
 */
function beforeUse(patch) {
  patches.push(patch);
}

function applyPatches() {
  if (patches.length === 0) return;
  for (const patch of patches.splice(0)) patch();
  // Without this, `import { setTimeout } from "node:timers"` would get the real function.
  modules.syncBuiltinESMExports();
}

/** @param {string} name */
function watchGlobal(name) {
  const original = Object.getOwnPropertyDescriptor(globalThis, name);
  if (original?.get === undefined) return applyPatches();
  const get = () => {
    Object.defineProperty(globalThis, name, original);
    applyPatches();
    return Reflect.get(globalThis, name);
  };
  Object.defineProperty(globalThis, name, { ...original, get });
}

function install() {
  // Before 22.15, Node has no hooks. Those of another loader may not work beside ours, and `-e` bypasses them.
  const options = [...process.execArgv.slice(2), process.env.NODE_OPTIONS].join(" ");
  const hasOtherCode = /(^|\s)-[epr]|--(eval|print|require|import|(experimental.)?loader)/.test(options);
  if (modules.registerHooks === undefined || hasOtherCode) return applyPatches();
  const hooks = modules.registerHooks({
    /** @type {(name: string, context: object, next: (name: string, context: object) => unknown) => unknown} */
    resolve(name, context, next) {
      if (!/^(\.|\/|file:|[A-Za-z]:)/.test(name)) applyPatches();
      return next(name, context);
    },
  });
  patches.unshift(() => hooks.deregister());
  const real = process.getBuiltinModule;
  /** @type {(name: string) => unknown} */
  const getBuiltinModule = (name) => {
    applyPatches();
    return real(name);
  };
  replace(process, { getBuiltinModule });
  watchGlobal("crypto");
  watchGlobal("performance");
}

module.exports = { beforeUse, install };
