// The progress and the result of a check. `course/labs/src/responder.rs` provides both.

import { drawNextStep } from "./next-step.js";
import { nameOrigin } from "./output.js";
import { NARROW_LANES_MAX, drawDiagram, findDecisiveLine } from "./story.js";
import { button, create, createMenu, drawCode, helpLink, linkTo, texts, withCode } from "./texts.js";

/**
 * @typedef {import("./story.js").Story} Story
 * @typedef {{ name: string, summary: string, passed: boolean }} Scene
 * @typedef {{ scenes: Scene[], counts: string, done: number, total: number }} Progress
 * @typedef {{ rows: string[][], remarks: string[] }} Cost
 * @typedef {object} Verdict
 * @property {boolean} isSolved
 * @property {boolean} [isHarder] The program was checked against a later lab.
 * @property {number} sceneCount
 * @property {string | null} story The whole story as a terminal prints it, or advice after a pass.
 * @property {Story | null} explanation
 * @property {string | null} rule
 * @property {string[]} hints
 * @property {string | null} page
 * @property {string} [run]
 * @property {Cost | null} cost
 * @property {import("./output.js").Printed[]} output
 * @typedef {Verdict & Progress & import("./output.js").Origin} Result
 * @typedef {object} ResultContext
 * @property {HTMLElement} lab The lab's section.
 * @property {import("./sandbox.js").Session} session
 * @property {(line: number) => void} showLine
 */

/** A longer conclusion or value is drawn in smaller letters. */
const HEADLINE_CHARACTERS_MAX = 180;
const LARGE_CHARACTERS_MAX = 9;

/** @param {Scene[]} scenes */
const listScenes = (scenes) => create("ul", { className: "scenes" }, ...scenes.map(({ name, summary, passed }) =>
  create("li", { className: passed ? "good" : "bad" }, create("code", {}, name), " ", ...withCode(summary))));

/** @type {(host: HTMLElement, progress: Progress) => void} */
export function drawProgress(host, { scenes, counts, done, total }) {
  const bar = create("progress", { value: done, max: total, ariaLabel: texts.check });
  host.replaceChildren(create("p", {}, bar, " ", counts), listScenes(scenes.slice(-4)));
}

/** Random runs come after all scenes have passed. @param {Omit<import("./copies.js").Outcome, "conclusion">} outcome */
export const summarize = ({ isSolved, scenesPassed, sceneCount }) =>
  (isSolved || scenesPassed < sceneCount ? texts.scenesPassed(scenesPassed, sceneCount) : texts.runNotPassed);

/** A dot for each scene, which opens to their list. @param {Result} result */
export function drawScenes({ scenes, sceneCount, counts, isSolved }) {
  const dots = Array.from({ length: sceneCount }, (_, index) =>
    create("i", { className: index >= scenes.length ? "" : scenes[index].passed ? "passed" : "failed" }));
  const label = summarize({ isSolved, scenesPassed: scenes.filter(({ passed }) => passed).length, sceneCount });
  const list = create("div", { tabIndex: 0 }, create("p", {}, counts), listScenes(scenes));
  return createMenu("all-scenes", [create("span", { className: "dots" }, ...dots), label], list);
}

/** Says why there is no verdict. @type {(host: HTMLElement, message: string, up: string) => void} */
export function drawError(host, message, up) {
  const verdict = create("p", { className: "verdict bad" }, ...withCode(message));
  host.replaceChildren(verdict, create("p", { className: "buttons" }, helpLink(up)));
}

/** @type {(host: HTMLElement, result: Result, context: ResultContext) => void} */
export function drawResult(host, result, context) {
  if (result.isSolved) drawSuccess(host, result, context);
  else if (result.explanation) drawFailure(host, result, result.explanation, context);
  else drawUndecided(host, result, context);
  host.scrollTo(0, 0);
}

/** @type {(host: HTMLElement, result: Result, context: ResultContext) => void} */
function drawUndecided(host, result, context) {
  const verdict = create("strong", {}, texts.undecided);
  host.replaceChildren(verdict, drawText(result.story ?? ""), drawActions(result, context));
}

/** @type {(host: HTMLElement, result: Result, context: ResultContext) => void} */
function drawSuccess(host, result, context) {
  const { counts, cost, story: advice } = result;
  const solved = "short" in context.lab.dataset ? texts.passedShort : texts.passed;
  const heading = create("strong", {}, result.isHarder ? texts.passedHarder : solved);
  const verdict = create("p", { className: "verdict good" }, heading, " ", counts);
  host.replaceChildren(create("div", { className: "success" }, verdict, drawNextStep(context.lab)),
    advice ? drawText(advice) : "",
    create("div", { className: "afterwards" }, cost ? drawCost(cost) : "", drawActions(result, context)));
}

/**
 * The conclusion comes first. Below it, from left to right: the values, the events, and what helps.
 * @type {(host: HTMLElement, result: Result, story: Story, context: ResultContext) => void}
 */
function drawFailure(host, result, story, context) {
  const { conclusion, comparison, details, events, parties } = story;
  const diagram = create("div", { className: "story-diagram", hidden: events.length === 0 });
  const words = create("div", { className: "story", tabIndex: 0, hidden: true },
    ...withCodeInLines(result.story ?? ""));
  const inWords = button(texts.inWords, "link in-words", () => {
    words.hidden = !words.hidden;
    inWords.textContent = words.hidden ? texts.inWords : texts.inParts;
  });
  const error = details === null ? "" : create("div", { className: "details", tabIndex: 0 }, drawText(details));
  const parts = create("div", { className: "why" }, comparison ? drawValues(comparison) : "", error, diagram, words,
    drawAdvice(result, story, context, inWords));
  parts.classList.toggle("wide", parties.length > NARROW_LANES_MAX);

  const line = findDecisiveLine(story);
  const heading = create("div", { className: "heading" }, drawConclusion(conclusion));
  if (line) {
    const show = button(`${texts.showLine} ${line}`, "button quiet show-line", () => context.showLine(line));
    heading.append(Object.assign(show, { value: line }));
  }
  host.replaceChildren(heading, parts);
  if (events.length > 0) drawDiagram(diagram, story, context.showLine);
}

/**
 * Updates the line numbers on a result's buttons after an edit.
 * @type {(host: HTMLElement, follow: (line: number) => number) => void}
 */
export function renumberLines(host, follow) {
  for (const tag of host.querySelectorAll(".arrow-badge, .show-line")) {
    const line = follow(Number(tag.getAttribute("value")));
    tag.textContent = (tag.textContent ?? "").replace(/\d+$/, `${line}`);
  }
}

/** @param {string} conclusion */
function drawConclusion(conclusion) {
  const className = conclusion.length > HEADLINE_CHARACTERS_MAX ? "conclusion long" : "conclusion";
  const verdict = create("span", { className: "unseen" }, `${texts.failed} `);
  return create("p", { className }, verdict, ...withCodeInLines(conclusion));
}

/** @param {import("./story.js").Comparison} comparison */
function drawValues({ field, expected, actual }) {
  const isLarge = Math.max(expected.length, actual.length) <= LARGE_CHARACTERS_MAX;
  /** @type {(title: string, value: string, className: string) => HTMLElement} */
  const drawValue = (title, value, className) => create("dl", {}, create("dt", {}, title),
    create("dd", {}, create("b", { className }, ...withCode(value)), field ? create("code", {}, field) : ""));
  return create("div", { className: isLarge ? "values large" : "values", tabIndex: 0 },
    drawValue(texts.expected, expected, "good expected"), drawValue(texts.actual, actual, "bad actual"));
}

/** @type {(result: Result, story: Story, context: ResultContext, inWords: HTMLElement) => HTMLElement} */
function drawAdvice(result, { guarantee, clues }, context, inWords) {
  const { rule, page, hints } = result;
  const up = context.lab.dataset.up ?? "";
  const title = (/** @type {string} */ text) => create("p", { className: "title" }, ...withCode(text));
  const advice = create("div", { className: "reading", tabIndex: 0 });
  if (guarantee) {
    const isElsewhere = page && !location.pathname.endsWith(`/${page}.html`);
    const why = isElsewhere ? Object.assign(linkTo(up, page, texts.why), { target: "_blank" }) : "";
    advice.append(title(`${texts.rule} \`${rule}\``), create("p", {}, ...withCode(guarantee), " ", why));
  }
  // The tab "Output" has the whole log.
  const causes = clues.filter((clue) => !clue.startsWith(texts.endOfLog));
  if (causes.length > 0) advice.append(title(texts.clues), ...causes.map(drawText));
  if (hints.length > 0) advice.append(title(texts.hint), drawHints(hints));
  advice.append(create("p", { className: "more" }, inWords));
  return create("div", { className: "advice" }, advice, drawActions(result, context));
}

/** Each further hint gives more away, so it comes on request. @param {string[]} hints */
function drawHints([first, ...further]) {
  const hint = create("p", { className: "rule-hint" }, ...withCode(first), " ");
  const more = button(texts.tellMore, "link tell-more", () => {
    const next = Object.assign(drawHints(further), { tabIndex: -1 });
    more.remove();
    hint.after(next);
    next.focus();
  });
  if (further.length > 0) hint.append(more);
  return hint;
}

/** @type {(result: Result, context: ResultContext) => HTMLElement} */
function drawActions(result, { lab, session }) {
  const { run } = result;
  const { up = "" } = lab.dataset;
  const actions = create("p", { className: "buttons" });
  if (run) actions.append(button(texts.watch, "button second watch", () => openPlayer(up, run, session)));
  if (result.scene || result.seed) actions.append(create("small", {}, ...withCode(nameOrigin(result))));
  return actions;
}

/** A backtick that has no partner in its line is part of the program. @param {string} text */
const withCodeInLines = (text) =>
  text.split(/`([^`\n]+)`/).map((part, index) => (index % 2 ? drawCode(part) : part));

/** A text of the checker, in which indented lines quote the program or its output. @param {string} text */
function drawText(text) {
  const blocks = text.match(/(?:^ {2}.*\n?)+|(?:^(?! {2}).+\n?)+/gm) ?? [];
  return create("div", { className: "prose" }, ...blocks.map((block) => (block.startsWith("  ")
    ? create("pre", {}, block.replace(/^ {2}/gm, "").trimEnd())
    : create("p", {}, ...withCodeInLines(block.trimEnd())))));
}

/** @type {(cost: Cost) => HTMLElement} */
function drawCost({ rows, remarks }) {
  const lines = rows.map((cells, row) =>
    create("tr", {}, ...cells.map((cell) => create(row === 0 ? "th" : "td", {}, cell))));
  const paragraphs = remarks.map((remark) => create("p", {}, remark));
  return create("div", { className: "cost" }, create("table", {}, ...lines), ...paragraphs);
}

/**
 * Shows a run in the player, whose requests go to the session that has made it.
 * @type {(up: string, run: string, session: import("./sandbox.js").Session) => void}
 */
function openPlayer(up, run, session) {
  const frame = /** @type {HTMLIFrameElement} */ (create("iframe", {
    title: texts.watch,
    src: `${up}play/index.html?lab#${run}&lang=${texts.lang}`,
    archipelRespond: (/** @type {import("./sandbox.js").Request} */ request) => session.ask(request),
    onload() {
      const { theme } = document.documentElement.dataset;
      if (theme) frame.contentDocument?.documentElement.setAttribute("data-theme", theme);
    },
  }));
  const dialog = /** @type {HTMLDialogElement} */ (create("dialog", { className: "lab-player" }));
  dialog.append(button(texts.close, "", () => dialog.close()), frame);
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
}
