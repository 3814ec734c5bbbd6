// The button that does what `archipel lab up` does: it starts the system of a lab, and opens its page in a new tab.
// Each editor has one, and so has each step of a demo that asks for it.

import { askMachine, machine } from "./machine.js";
import { placeOfLab } from "./places.js";
import { progress } from "./progress-record.js";
import { button, create, messageOf, texts, withCode } from "./texts.js";

/** @typedef {import("./places.js").LabProgram} LabProgram */
/** @typedef {import("../../../simulator/player/page/header.js").WindowWithHeader} WindowWithHeader */

const LANGUAGES = ["Python", "TypeScript"];

/**
 * @param {() => Promise<LabProgram>} save Saves the program in its folder, and names it.
 * @param {HTMLElement} result Gets the link to the page, or the error.
 */
export function systemButton(save, result) {
  async function start() {
    // A browser only lets a click open a tab, so the tab cannot wait for its address.
    const tab = open();
    tab?.document.body?.append(texts.loading);
    own.disabled = true;
    try {
      const program = await save();
      const { lab, language, isShort } = program;
      const started = await askMachine("up", { lab, language, short: isShort, lang: texts.lang });
      if (started.error) throw new Error(started.error);
      const page = new URL(started.address);
      if (!progress.has(lab)) page.searchParams.set("unsolved", "");
      const address = /** @type {WindowWithHeader} */ (window).archipelHeader.withChoices(page.href);
      tab?.location.replace(address);
      const { place } = await placeOfLab(program).read();
      const link = create("a", { href: address, target: "_blank", className: "system-page" }, texts.openSystem);
      result.replaceChildren(create("p", {}, link, " ", create("small", {}, `(${place})`)));
    } catch (error) {
      tab?.close();
      result.replaceChildren(create("p", { className: "verdict bad" }, ...withCode(messageOf(error))));
    }
    own.disabled = false;
  }
  const own = button(texts.runSystem, "run-system", start);
  own.title = texts.explainSystem;
  own.hidden = !machine;
  return own;
}

/**
 * The learner's program for a page without an editor. A solved lab comes first, and then the chosen language.
 * @type {(starters: { lab: string, isShort: boolean }[]) => Promise<LabProgram>}
 */
async function findSavedProgram(starters) {
  const { solved } = await askMachine("progress");
  const chosenLanguage = document.documentElement.dataset.code ?? LANGUAGES[0];
  const rank = (/** @type {LabProgram} */ { lab, language }) =>
    (solved.includes(lab) ? 0 : 2) + (language === chosenLanguage ? 0 : 1);
  const programs = starters.flatMap((starter) => LANGUAGES.map((language) => ({ ...starter, language })));
  for (const program of programs.sort((one, other) => rank(one) - rank(other))) {
    const { text } = await placeOfLab(program).read();
    if (text !== null) return program;
  }
  throw new Error(texts.noSavedProgram);
}

/**
 * Puts the button into a step of a demo. `course/book/src/sessions.rs` has made the place for it.
 * @param {HTMLElement} launcher
 * @param {(() => Promise<LabProgram>) | undefined} saveEditor Saves the program of the page's editor, if there is one.
 */
export function startLauncher(launcher, saveEditor) {
  const starters = JSON.parse(launcher.dataset.starters ?? "[]");
  const result = create("div", { className: "outcome", role: "status" });
  const run = systemButton(saveEditor ?? (() => findSavedProgram(starters)), result);
  run.classList.add("main");
  run.textContent = launcher.dataset.label ?? texts.runSystem;
  // The text names the button, so a web site shows it too, with the reason why it does not work there.
  run.hidden = false;
  if (!machine) {
    run.disabled = true;
    result.append(create("p", {}, ...withCode(texts.systemNeedsMachine)));
  }
  launcher.append(run, result);
}
