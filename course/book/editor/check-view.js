// What the panel and the editor say about a lab's checks. All of it is about the text in the editor: a result belongs
// to the text that was checked, and says so once that has changed.

import { drawAttempts, updateDifferences } from "./attempts.js";
import { markBrokenRule } from "./broken-rule.js";
import { drawNextStep } from "./next-step.js";
import { drawOutput } from "./output.js";
import { Panel } from "./panel.js";
import { drawError, drawProgress, drawResult, drawScenes, renumberLines } from "./result.js";
import { findDecisiveLine, listMarks } from "./story.js";
import { create, helpLink, texts, withCode } from "./texts.js";

/**
 * @typedef {import("./copies.js").Copy} Copy
 * @typedef {object} CheckViewOptions
 * @property {HTMLElement} lab The lab's section.
 * @property {HTMLElement} stopButton
 * @property {() => void} showEditor
 * @property {() => Node[]} drawBackup
 */

export class CheckView {
  panel = new Panel((name) => name === "attempts" && this.#drawAttempts());
  /** @type {import("./draft.js").Draft | null} */
  #draft = null;
  /** @type {string | null} The text of the result that is shown. */
  #checkedText = null;
  /** @type {Copy[]} The earlier checks, the newest first. Release 0.5.0 kept only those that passed. */
  #checks = [];
  /** True until the first check of this draft begins. */
  #isIdle = true;
  /** @type {Copy | null | undefined} The earlier check that is shown, if the panel is idle. */
  #shownCheck = null;
  /** The fingerprint of the copies that "Attempts" lists. */
  #listed = "";
  #edited = create("small", { className: "edited", hidden: true }, texts.editedSince);
  #summary = create("div", { className: "summary" });

  /** @param {CheckViewOptions} options */
  constructor(options) {
    this.options = options;
    this.panel.status.append(this.#edited, this.#summary, options.stopButton);
  }

  get result() {
    return this.panel.panes.result;
  }

  /** Forgets the result, which was about another program. @param {import("./draft.js").Draft} draft */
  setDraft(draft) {
    this.#draft = draft;
    this.#isIdle = true;
    this.#shownCheck = null;
    this.#clear();
    this.panel.lower();
    this.#readChecks();
    this.noteChange();
  }

  /** To be called whenever the text in the editor has changed. */
  noteChange() {
    const text = this.#draft?.editor.read();
    this.#edited.hidden = this.#checkedText === null || this.#checkedText === text;
    renumberLines(this.result, (line) => this.#draft?.editor.follow(line, this.#checkedText ?? "") ?? line);
    if (this.#isIdle) this.#showEarlierCheck(this.#checks.find((check) => check.text === text));
    if (this.panel.panes.attempts.hidden) return;
    if (this.#draft?.copies.fingerprint() === this.#listed) updateDifferences(this.panel.panes.attempts);
    else this.#drawAttempts();
  }

  begin() {
    this.#isIdle = false;
    this.#clear();
    this.panel.show("result");
    this.result.replaceChildren(create("p", {}, texts.loading));
  }

  /** @param {import("./result.js").Progress} progress */
  showProgress(progress) {
    drawProgress(this.result, progress);
  }

  /** @param {string} message */
  showError(message) {
    drawError(this.result, message, this.options.lab.dataset.up ?? "");
  }

  /**
   * Shows a result, marks its lines, and keeps its program as an attempt.
   * @type {(result: import("./result.js").Result, text: string, session: import("./sandbox.js").Session) => void}
   */
  showResult(result, text, session) {
    if (!this.#draft) return;
    const { editor, copies, language } = this.#draft;
    const { isSolved, isHarder, explanation: story, scenes, sceneCount, output } = result;
    const { lab, showEditor } = this.options;
    const showLine = (/** @type {number} */ line) => {
      showEditor();
      editor.goToLine(editor.follow(line, text));
    };
    const scenesPassed = scenes.filter(({ passed }) => passed).length;
    copies.keepChecked(text, { isSolved, isHarder, scenesPassed, sceneCount, conclusion: story?.conclusion ?? "" });
    this.#readChecks();
    this.#checkedText = text;
    this.panel.show("result");
    this.panel.setCount("output", drawOutput(this.panel.panes.output, output, story ? result : null, language));
    this.#summary.replaceChildren(isSolved ? "" : helpLink(lab.dataset.up ?? ""), drawScenes(result));
    drawResult(this.result, result, { lab, session, showLine });
    this.noteChange();
    if (!story) return;
    // A harder check has the rules of another lab.
    if (!isHarder) markBrokenRule(lab, result.rule);
    showEditor();
    editor.mark(listMarks(story), text);
    const decisive = findDecisiveLine(story);
    if (decisive) editor.showLine(editor.follow(decisive, text));
  }

  #clear() {
    this.#checkedText = null;
    this.#edited.hidden = true;
    this.#summary.replaceChildren();
    this.#draft?.editor.mark([]);
    markBrokenRule(this.options.lab, null);
    this.panel.setCount("output", 0);
    this.panel.panes.output.replaceChildren(create("p", { className: "soft" }, texts.outputAfterCheck));
  }

  #readChecks() {
    const copies = this.#draft?.copies.list() ?? [];
    // A program that fails the check of a later lab may well solve this one.
    this.#checks = copies.filter(({ outcome, reason }) => (outcome ? !outcome.isHarder : reason === "solved"));
    this.panel.setCount("attempts", copies.filter(({ outcome }) => outcome).length);
  }

  /** Says how this very text has fared, or else how to check it. @param {Copy | undefined} check */
  #showEarlierCheck(check) {
    if (check === this.#shownCheck) return;
    this.#shownCheck = check;
    if (!check) {
      const keys = ` ${texts.keys} ${texts.leaveEditor}`;
      this.result.replaceChildren(create("p", { className: "soft" }, texts.checkHere, keys));
    } else if (check.outcome?.isSolved === false) {
      const verdict = create("strong", { className: "bad" }, texts.failedBefore);
      this.result.replaceChildren(create("p", {}, verdict, " ", ...withCode(check.outcome.conclusion)));
    } else {
      const verdict = create("p", {}, create("strong", { className: "good" }, texts.passedBefore));
      const nextStep = drawNextStep(this.options.lab);
      this.result.replaceChildren(create("div", { className: "passed-before" }, verdict, nextStep));
    }
  }

  #drawAttempts() {
    if (!this.#draft) return;
    this.#listed = this.#draft.copies.fingerprint();
    const list = drawAttempts(this.#draft, () => {
      this.options.showEditor();
      this.panel.show("result");
    });
    this.panel.panes.attempts.replaceChildren(list, ...this.options.drawBackup());
  }
}
