// The progress and the result of a check. `course/labs/src/responder.rs` provides both.

import { button, create, texts, withCode } from "./texts.js";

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
 * @param {HTMLElement} host
 * @param {Verdict & Progress & { cost?: Cost | null }} result
 * @param {object} context
 * @param {string} context.up
 * @param {import("./sandbox.js").Session} context.session
 * @param {string} [context.nextSession] The page of the course's next session, such as `sessions/03`.
 * @param {(line: number) => void} context.showLine
 */
export function drawResult(host, { isSolved, counts, story, hints, page, line, run, scenes, cost }, context) {
  const actions = create("p", { className: "buttons" });
  if (run) actions.append(button(texts.watch, "watch", () => openPlayer(context.up, run, context.session)));
  if (line) actions.append(button(`${texts.showLine} ${line}`, "show-line", () => context.showLine(line)));
  if (page && !location.pathname.endsWith(`/${page}.html`)) {
    actions.append(create("a", { href: `${context.up}${texts.lang}/${page}.html`, target: "_blank" }, texts.why));
  }
  const heading = create("strong", {}, isSolved ? texts.passed : texts.failed);
  const folded = (/** @type {string} */ title, /** @type {Node} */ content) =>
    create("details", {}, create("summary", {}, title), content);
  host.replaceChildren(
    create("p", { className: `verdict ${isSolved ? "good" : "bad"}` }, heading, " ", counts),
    isSolved && context.nextSession ? leadToSession(context.up, context.nextSession) : "",
    actions,
    story ? create("pre", { className: "story" }, story) : "",
    cost ? drawCost(cost) : "",
    ...hints.map((hint) => folded(texts.hint, create("p", {}, ...withCode(hint)))),
    folded(texts.scenes, listScenes(scenes)),
  );
  host.scrollTo(0, 0);
}

/** @type {(cost: Cost) => HTMLElement} */
function drawCost({ rows, remarks }) {
  const lines = rows.map((cells, row) =>
    create("tr", {}, ...cells.map((cell) => create(row === 0 ? "th" : "td", {}, cell))));
  const paragraphs = remarks.map((remark) => create("p", {}, remark));
  return create("div", { className: "cost" }, create("table", {}, ...lines), ...paragraphs);
}

/** @type {(up: string, page: string) => HTMLElement} */
function leadToSession(up, page) {
  const name = `${texts.session} ${Number(page.split("/").at(-1))}`;
  const link = create("a", { href: `${up}${texts.lang}/${page}.html` }, name);
  return create("p", { className: "next-session" }, `${texts.nextSession} `, link, ".");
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
