// Where a program is saved: in the lab's folder if the page can use the machine, and else in the browser.

import { askMachine, machine } from "./machine.js";
import { SITE, durable, parse, readStored, store } from "./stored.js";
import { texts } from "./texts.js";

/**
 * @typedef {{ lab: string, language: string, isShort: boolean }} LabProgram
 * @typedef {Record<string, string>} Modules The other files of a program, by their paths.
 * @typedef {{ text: string | null, version: string | null, place: string }} Saved
 * `version` changes with the text, and both are null if there is none yet.
 * @typedef {BrowserPlace | FolderPlace} Place
 */

export class BrowserPlace {
  /**
   * @param {string} name
   * @param {string[]} oldKeys Where earlier releases kept it, for all sites of the host.
   */
  constructor(name, oldKeys = []) {
    this.key = `${SITE}${name} `;
    this.oldKeys = oldKeys;
  }

  /** @returns {Saved} */
  lastKnown() {
    // The first editor had JavaScript, which is TypeScript too.
    const old = this.oldKeys.map((key) => durable.read(key)?.replace('"./node.js"', '"./node.ts"'));
    const text = durable.read(`${this.key}text`) ?? old.find((found) => found !== undefined) ?? null;
    return { text, version: text, place: texts.browser };
  }

  async read() {
    return this.lastKnown();
  }

  /** @returns {Promise<Modules>} */
  async readModules() {
    return parse(durable.read(`${this.key}modules`)) ?? {};
  }

  /**
   * Saves a text and adds modules, unless the saved text is not that of `version`. Returns what is saved afterwards.
   * @type {(text: string, modules: Modules, version: string | null) => Promise<Saved>}
   */
  async write(text, modules, version) {
    const all = JSON.stringify({ ...(await this.readModules()), ...modules });
    if ([version, text].includes(this.lastKnown().text)) {
      const hasModules = all === "{}" || durable.write(`${this.key}modules`, all);
      if (!hasModules || !durable.write(`${this.key}text`, text)) throw new Error(texts.noStorage);
      askToPersist();
    }
    return this.lastKnown();
  }

  clear() {
    for (const key of [`${this.key}text`, `${this.key}modules`, ...this.oldKeys]) durable.remove(key);
  }
}

let hasAsked = false;

/** Otherwise, a browser may delete the storage when it needs room, or after some days without a visit. */
function askToPersist() {
  if (!hasAsked) navigator.storage?.persist?.().catch(() => {});
  hasAsked = true;
}

export class FolderPlace {
  /** @type {string | null} */
  #remembered = null;

  /**
   * @param {LabProgram} program
   * @param {BrowserPlace} inBrowser Where the program is saved when the page is opened without the secret.
   */
  constructor({ lab, language, isShort }, inBrowser) {
    this.fields = { lab, language, short: isShort, lang: texts.lang };
    this.inBrowser = inBrowser;
    this.key = inBrowser.key;
    this.oldKeys = inBrowser.oldKeys;
  }

  /** What the folder had when the page last reached it. @returns {Saved} */
  lastKnown() {
    return parse(readStored(`${this.key}folder`)) ?? { text: null, version: null, place: "" };
  }

  /** @param {Saved} saved */
  #remember(saved) {
    if (saved.version !== this.#remembered) store(`${this.key}folder`, JSON.stringify(saved));
    this.#remembered = saved.version;
    return saved;
  }

  async read() {
    return this.#remember(await askMachine("read", this.fields));
  }

  /** @returns {Promise<Modules>} */
  readModules() {
    return askMachine("modules", this.fields);
  }

  /** @type {BrowserPlace["write"]} */
  async write(text, modules, version) {
    return this.#remember(await askMachine("write", { ...this.fields, text, modules, version }));
  }
}

/** The name of a program among all of the course. @param {LabProgram} program */
export const nameOf = ({ lab, language, isShort }) => `${lab}${isShort ? "-short" : ""}-${language.toLowerCase()}`;

/** @param {LabProgram} program @returns {Place} */
export function placeOfLab(program) {
  const first = program.language === "TypeScript" && !program.isShort ? [`archipel-lab-${program.lab}`] : [];
  const inBrowser = new BrowserPlace(nameOf(program), [`archipel-lab-${nameOf(program)}`, ...first]);
  return machine ? new FolderPlace(program, inBrowser) : inBrowser;
}

/** @param {string} file */
export const placeOfLesson = (file) => new BrowserPlace(`lessons/${file}`);
