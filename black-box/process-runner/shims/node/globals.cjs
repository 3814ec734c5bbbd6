// Finds out whether a node has left anything in the global variables, or in an object that can be reached from them.

const { process } = require("./runtime.cjs");

const { get, getOwnPropertyDescriptor, getPrototypeOf, isExtensible, ownKeys } = Reflect;
const { is } = Object;

/** A program reaches the prototypes of these without naming them. */
const IMPLICIT_GLOBALS = ["Array", "Function", "Number", "Object", "Promise", "String"];
/** Each node gets new ones of these, except the list, in which Node notes the parts of itself that it has loaded. */
const RENEWED_IN_PROCESS = ["stdin", "stdout", "stderr", "pid", "moduleLoadList"];

/**
 * All that can be seen of an object without calling a getter.
 * @type {(object: object) => unknown[]}
 */
function describeObject(object) {
  /** @type {unknown[]} */
  const parts = [getPrototypeOf(object), isExtensible(object)];
  for (const key of ownKeys(object)) {
    if (object === process && RENEWED_IN_PROCESS.includes(String(key))) continue;
    const property = getOwnPropertyDescriptor(object, key);
    parts.push(key, property?.get ?? property?.value);
  }
  return parts;
}

/**
 * Records the global objects that this code can use. The result returns true for as long as none has changed.
 * @type {(code: string, builtins: Set<object>) => () => boolean}
 */
function watchGlobals(code, builtins) {
  // Node loads many globals when they are first read, so those that the program never names are left alone.
  const words = new Set([...IMPLICIT_GLOBALS, ...(code.match(/\w+/g) ?? [])]);
  const names = Object.getOwnPropertyNames(globalThis).filter((name) => words.has(name) && name !== "console");
  const describeGlobals = () => [...names.map((name) => get(globalThis, name)), ownKeys(globalThis).length];
  /** @type {(object: object) => unknown[]} */
  const describe = (object) => (object === globalThis ? describeGlobals() : describeObject(object));

  /** @type {Set<object>} */
  const objects = new Set([globalThis, ...builtins]);
  /** @type {{ object: object, parts: unknown[] }[]} */
  const records = [];
  for (const object of objects) {
    const parts = describe(object);
    records.push({ object, parts });
    for (const part of parts) {
      // Methods are most of the objects, and no program keeps its state in one by mistake.
      const isGlobalFunction = typeof part === "function" && object === globalThis;
      if (isGlobalFunction || (typeof part === "object" && part !== null)) objects.add(part);
    }
  }
  return () =>
    records.every(({ object, parts }) => {
      const now = describe(object);
      return now.length === parts.length && now.every((part, index) => is(part, parts[index]));
    });
}

module.exports = { watchGlobals };
