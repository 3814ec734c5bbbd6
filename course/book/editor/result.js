// The progress and the result of a check. `course/labs/src/responder.rs` provides both.

import { drawNextStep } from "./next-step.js";
import { button, create, helpLink, linkTo, texts, withCode } from "./texts.js";

/**
 * @typedef {{ name: string, summary: string, passed: boolean }} Scene
 * @typedef {{ scenes: Scene[], counts: string, done: number, total: number }} Progress
 * @typedef {{ rows: string[][], remarks: string[] }} Cost
 * @typedef {{ isSolved: boolean, story: string, hints: string[], page?: string, line?: number, run?: string }} Verdict
 */

/** @param {Scene[]} scenes */
const listScenes = (scenes) => create("ul", { className: "scenes" }, ...scenes.map(({ name, summary, passed }) =>
  create("li", { className: passed ? "good" : "bad" }, create("code", {}, name), " ", ...withCode(summary))));

/** @type {(host: HTMLElement, progress: Progress) => void} */
export function drawProgress(host, { scenes, counts, done, total }) {
  const bar = create("progress", { value: done, max: total });
  host.replaceChildren(create("p", {}, bar, " ", counts), listScenes(scenes.slice(-4)));
}

/**
 * @typedef {object} ResultContext
 * @property {HTMLElement} lab The lab's section.
 * @property {string} up
 * @property {import("./sandbox.js").Session} session
 * @property {(line: number) => void} showLine
 */

/**
 * The verdict comes first, then what the learner can do about it, then the details.
 * @type {(host: HTMLElement, result: Verdict & Progress & { cost?: Cost | null }, context: ResultContext) => void}
 */
export function drawResult(host, result, context) {
  const { isSolved, counts, story, hints, scenes, cost } = result;
  const heading = create("strong", {}, isSolved ? texts.passed : texts.failed);
  const verdict = create("p", { className: `verdict ${isSolved ? "good" : "bad"}` }, heading, " ", counts);
  const folded = (/** @type {string} */ title, /** @type {Node} */ content) =>
    create("details", {}, create("summary", {}, title), content);
  const actions = drawActions(result, context);
  const summary = isSolved
    ? [create("div", { className: "success" }, verdict, drawNextStep(context.lab)), cost ? drawCost(cost) : "", actions]
    : [verdict, actions];
  host.replaceChildren(
    ...summary,
    story ? create("pre", { className: "story" }, story) : "",
    ...hints.map((hint) => folded(texts.hint, create("p", {}, ...withCode(hint)))),
    folded(texts.scenes, listScenes(scenes)),
  );
  host.scrollTo(0, 0);
}

/** Says why there is no verdict. @type {(host: HTMLElement, message: string, up: string) => void} */
export function drawError(host, message, up) {
  const verdict = create("p", { className: "verdict bad" }, ...withCode(message));
  host.replaceChildren(verdict, create("p", { className: "buttons" }, helpLink(up)));
}

/** @type {(verdict: Verdict, context: ResultContext) => HTMLElement} */
function drawActions({ isSolved, page, line, run }, { up, session, showLine }) {
  const actions = create("p", { className: "buttons" });
  if (run) actions.append(button(texts.watch, "watch", () => openPlayer(up, run, session)));
  if (line) actions.append(button(`${texts.showLine} ${line}`, "show-line", () => showLine(line)));
  if (page && !location.pathname.endsWith(`/${page}.html`)) {
    actions.append(Object.assign(linkTo(up, page, texts.why), { target: "_blank" }));
  }
  if (!isSolved) actions.append(helpLink(up));
  return actions;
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
