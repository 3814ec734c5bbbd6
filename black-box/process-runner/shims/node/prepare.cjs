// `node prepare.cjs SCRIPT` writes the image of a program for warm starts, and prints "ready".

const { importedBuiltins, linkModules } = require("./image.cjs");
const { builtin, process } = require("./runtime.cjs");

const [fs, path, urls] = ["fs", "path", "url"].map(builtin);

/** Code with one of these needs Node's own loader, or can reach state that `globals.cjs` does not see. */
const NEEDS_OWN_PROCESS = /\bimport\s*[.(]|\b(getBuiltinModule|chdir|eval|localStorage|sessionStorage)\b/;

/** These globals start no background work. */
const FOREGROUND_GLOBALS = `Array BigInt Boolean Date Error Infinity JSON Map Math NaN Number Object Promise RangeError
RegExp Set String Symbol TextDecoder TextEncoder TypeError Uint8Array WeakMap clearImmediate clearInterval clearTimeout
console isNaN parseFloat parseInt performance process queueMicrotask setImmediate setInterval setTimeout structuredClone
undefined`.split(/\s/);

/** @param {string} code The code of all the program's modules, which have been linked. */
function canBatchSteps(code) {
  // If a program survives an exception, Node begins the next step of a batch before the promises have settled.
  if (importedBuiltins.size > 0 || /uncaughtException/i.test(code)) return false;
  const words = new Set(code.match(/\w+/g));
  const namedGlobals = Object.getOwnPropertyNames(globalThis).filter((name) => words.has(name));
  return namedGlobals.every((name) => FOREGROUND_GLOBALS.includes(name));
}

/**
 * The code of a module in TypeScript. It fails unless Node would load the file in the same way.
 * @type {(url: string) => string}
 */
function compile(url) {
  const file = urls.fileURLToPath(url);
  const { type } = JSON.parse(fs.readFileSync(path.join(path.dirname(file), "package.json"), "utf8"));
  const source = fs.readFileSync(file, "utf8");
  if (type !== "module" || !url.endsWith(".ts") || fs.realpathSync(file) !== file || NEEDS_OWN_PROCESS.test(source)) {
    throw new Error(`Node must load ${file}`);
  }
  return builtin("module").stripTypeScriptTypes(source);
}

/** @param {string} script */
async function prepare(script) {
  // Such an option can add a loader, which may also move the program's lines.
  if (/(^|\s)-r|--(require|import|experimental|loader)/.test(process.env.NODE_OPTIONS ?? "")) return;
  // Node can be built without this module, which measures coverage.
  builtin("inspector");
  /** @type {import("./image.cjs").Image} */
  const image = { main: urls.pathToFileURL(script).href, source: fs.readFileSync(script, "utf8") };
  /** @type {Record<string, string>} */
  const modules = {};
  try {
    await linkModules(image.main, (url) => {
      modules[url] = compile(url);
      return modules[url];
    });
    image.modules = modules;
    image.canBatchSteps = canBatchSteps(Object.values(modules).join("\n"));
  } catch {
    // If the program has an error, Node reports it when it loads the program.
  }
  fs.writeFileSync(process.env.ARCHIPEL_LAB_IMAGE, JSON.stringify(image));
  console.log("ready");
}

prepare(fs.realpathSync(process.argv[2]));
