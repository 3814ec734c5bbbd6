// Access to Node's own modules, which the shim changes in ways that their declared types would not allow.

/** @type {any} */
const thisModule = module;

/** @type {(name: string) => any} */
const builtin = (name) => thisModule.require(name);

/**
 * Sets properties, also those that have only a getter.
 * @param {object} target
 * @param {Record<string, unknown>} properties
 */
function replace(target, properties) {
  for (const [name, value] of Object.entries(properties)) {
    Reflect.defineProperty(target, name, { value, writable: true, configurable: true });
  }
}

// Loading the module `process` would create the real standard streams, which makes their pipes non-blocking.
const { process, Buffer } = /** @type {any} */ (globalThis);

module.exports = { builtin, replace, process, Buffer, shimFolder: thisModule.path };
