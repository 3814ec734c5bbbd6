// A lab's folder, as the learner downloads and loads it.

import { loadText } from "./files.js";
import { texts } from "./texts.js";

/** @typedef {import("./copies.js").Content} Content */

/** @type {Record<string, string[]>} The program, and the files that come with the library. */
const FILES = { Python: ["main.py", "node.py"], TypeScript: ["main.ts", "node.ts", "package.json"] };
/** @type {Record<string, RegExp>} */
const MODULE = { Python: /\.(py|json)$/, TypeScript: /\.([mc]?[tj]s|json)$/ };
const MAIN_FILE = /(^|\/)main\.(py|ts|js)$/;
/** Hidden files, installed packages, and what editors and archivers add. */
const NOT_OWN = /(^|\/)(\.|(node_modules|venv|site-packages|__MACOSX|__pycache__)\/|(tsconfig|package-lock)\.json$)/;
/** `course/editor-server/src/modules.rs` has the same limit. */
const MODULE_BYTES_MAX = 512 << 10;

export const languageOf = (/** @type {string} */ file) => (/\.py$/i.test(file) ? "Python" : "TypeScript");

/** @type {Record<string, Promise<string[][]> | undefined>} */
const libraries = {};

/**
 * The files that come with the library. A page loads them early, so that Download works after its server has ended.
 * A folder without them can still be checked.
 * @param {string} language
 */
export function loadLibrary(language) {
  const load = async (/** @type {string} */ name) => [name, await loadText(`library/${name}`)];
  libraries[language] ??= Promise.all(FILES[language].slice(1).map(load)).catch(() => []);
  return libraries[language];
}

/**
 * The paths and texts of all files in a folder with this name.
 * @type {(folder: string, program: import("./places.js").LabProgram, content: Content) => Promise<string[][]>}
 */
export async function packFolder(folder, { lab, language, isShort }, { text, modules }) {
  const [[main], library] = [FILES[language], await loadLibrary(language)];
  const labFile = `lab = "${lab}"\n${isShort ? 'starter = "short"\n' : ""}`;
  const files = { [main]: text, ...Object.fromEntries(library), ...modules, "lab.toml": labFile };
  return Object.entries(files).map(([name, content]) => [`${folder}/${name}`, `${content}`]);
}

/**
 * Leaves out a changed copy of the library.
 * @type {(modules: Content["modules"], language: string) => Content["modules"]}
 */
export const withoutLibrary = (modules, language) =>
  Object.fromEntries(Object.entries(modules).filter(([name]) => !FILES[language].includes(name)));

/**
 * The only program among the files whose paths have this beginning, with its modules.
 * @param {import("./archive.js").Files} files
 * @returns {Promise<Content & { language: string }>}
 */
export async function unpackFolder(files, beginning = "") {
  const own = [...files].filter(([path]) => path.startsWith(beginning) && !NOT_OWN.test(path));
  const paths = new Set(own.map(([path]) => path));
  const isCompiled = (/** @type {string} */ path) => path.endsWith("main.js") && paths.has(path.replace(/js$/, "ts"));
  const mains = own.filter(([path]) => MAIN_FILE.test(path) && !isCompiled(path))
    .sort(([one], [other]) => one.length - other.length);
  const folder = mains.at(0)?.[0].replace(/[^/]*$/, "") ?? "";
  const isBelow = (/** @type {string} */ path) => path.startsWith(folder) && path.includes("/", folder.length);
  if (mains.filter(([path]) => !isBelow(path)).length !== 1) throw new Error(texts.noProgram);
  const [[main, readMain]] = mains;
  const language = languageOf(main);
  /** @type {Content["modules"]} */
  const modules = {};
  let bytes = 0;
  for (const [path, read] of own) {
    if (path === main || isCompiled(path) || !path.startsWith(folder) || !MODULE[language].test(path)) continue;
    const text = await read().catch((error) => Promise.reject(new Error(`${path}: ${error.message}`)));
    modules[path.slice(folder.length)] = text;
    bytes += new Blob([path, text]).size;
    if (bytes > MODULE_BYTES_MAX) throw new Error(texts.modulesTooLarge);
  }
  return { language, text: await readMain(), modules: withoutLibrary(modules, language) };
}
