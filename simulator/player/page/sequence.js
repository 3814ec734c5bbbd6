// The sequence diagram of a lab's run, and of a system that `archipel lab up` runs. Each node has a lane, time runs
// downwards, and a message is an arrow from the row that sends it to the row that handles it.
// `black-box/node-tester/src/playback/sequence.rs` or `course/serve/page/rows.js` chooses the rows. They are HTML, so
// that sentences wrap, and the arrows are drawn behind them. The texts come from somebody's program.

import { element, svgElement } from "./elements.js";

/**
 * @typedef {object} Row
 * @property {number} step
 * @property {number} at
 * @property {number | null} lane A row without one is a sentence across the diagram.
 * @property {string} text
 * @property {string | null} [state] What the step has changed in the state that its node shows.
 * @property {boolean} [isFailure]
 * @property {string} [kind] Further classes for the style sheet.
 */
/**
 * `start` and `end` are rows, or lie between two.
 * @typedef {{ from: number, to: number, start: number, end: number, isLost: boolean, kind?: string }} Arrow
 */
/** @typedef {{ lanes: string[], rows: Row[], arrows: Arrow[] }} Diagram */
/** @typedef {{ step: number, nodes: { name: string, state: string, role: string | null }[] }} Moment */
/**
 * @typedef {object} Options
 * @property {boolean} [isLive] The view keeps its distance from the last row, instead of following the current step.
 * @property {() => { title: string, time: string, changes: string }} headings
 * @property {(at: number) => string} formatTime
 * @property {(node: Moment["nodes"][number]) => string | undefined} describeNode
 */

/** How much of its way a lost message is drawn. */
const LOST_SHARE = 0.7;
/** From the bottom of a row to its dot. */
const DOT_OFFSET = 6;
/** Where the current step stands in the visible part: most of it is for what has led there. */
const CURRENT_SHARE = 0.85;

export class Sequence {
  /**
   * @param {HTMLElement} host
   * @param {(step: number) => void} onStep
   * @param {Options} options
   */
  constructor(host, onStep, options) {
    this.options = options;
    this.onStep = onStep;
    this.title = element("h2", {});
    this.scroller = element("div", { class: "scroller", tabindex: options.isLive ? 0 : -1 });
    /** The largest `scrollTop` when the diagram was last arranged. */
    this.arrangedEnd = 0;
    /** Draws the arrows anew, and scrolls. @type {(distanceFromEnd: number) => void} */
    this.arrange = () => {};
    host.replaceChildren(this.title, this.scroller);
    new ResizeObserver(() => this.arrange(this.distanceFromEnd())).observe(host);
  }

  /** How far the reader has scrolled back from the last row, in pixels. A change of size does not count. */
  distanceFromEnd() {
    const { scrollHeight, clientHeight, scrollTop } = this.scroller;
    return Math.max(0, Math.min(this.arrangedEnd, scrollHeight - clientHeight) - scrollTop);
  }

  /**
   * @param {Diagram} diagram
   * @param {Moment} moment
   */
  show({ lanes, rows, arrows }, moment) {
    const hadFocus = this.scroller.contains(document.activeElement);
    const distance = this.distanceFromEnd();
    const headings = this.options.headings();
    const heads = lanes.map((name) => {
      const node = moment.nodes.find((one) => one.name === name);
      const status = node && this.options.describeNode(node);
      return element("span", { class: node ? `${node.state} ${node.role}` : "" }, element("b", {}, name),
        element("small", {}, status ?? ""));
    });
    const head = element("div", { class: "head" }, element("small", {}, headings.time),
      element("span", { class: "lanes" }, ...heads), element("small", { class: "change" }, headings.changes));
    const drawn = rows.map((row, index) => this.drawRow(row, rows[index - 1], lanes.length, moment.step));
    const svg = svgElement("svg", { "aria-hidden": "true" });
    const sheet = element("div", { class: "sheet" }, head, svg, ...drawn);
    sheet.classList.toggle("has-states", rows.some(({ state }) => state));
    sheet.style.setProperty("--lanes", `${lanes.length}`);
    this.title.textContent = headings.title;
    this.scroller.replaceChildren(sheet);
    if (hadFocus) this.scroller.focus({ preventScroll: true });
    this.arrange = (distanceFromEnd) => {
      if (rows.length === 0) return;
      svg.replaceChildren(...drawShapes(sheet, lanes.length, rows, arrows));
      if (this.options.isLive) {
        this.arrangedEnd = this.scroller.scrollHeight - this.scroller.clientHeight;
        this.scroller.scrollTop = this.arrangedEnd - distanceFromEnd;
        return;
      }
      const last = drawn[rows.findLastIndex(({ step }) => step === moment.step)];
      this.scroller.scrollTop = last.offsetTop + last.offsetHeight - CURRENT_SHARE * this.scroller.clientHeight;
    };
    this.arrange(distance);
  }

  /**
   * @param {Row} row
   * @param {Row | undefined} above
   * @param {number} laneCount
   * @param {number} currentStep
   * @returns {HTMLElement}
   */
  drawRow({ step, at, lane, text, state, isFailure, kind = "" }, above, laneCount, currentStep) {
    const label = element("span", { class: lane === null ? "note" : "label" }, text);
    // A label begins or ends at its lane, and moves aside if it needs more room.
    const middle = ((lane ?? 0) + 0.5) / laneCount;
    const gap = element("i", {});
    gap.style.flexBasis = `calc(${100 * Math.min(middle, 1 - middle)}% - 12px)`;
    const content = element("span", { class: middle > 0.5 ? "lanes from-right" : "lanes" }, gap, label);
    const { isLive, formatTime } = this.options;
    const classes = `event ${kind} ${isFailure ? "failure" : ""} ${step > currentStep && !isLive ? "later" : ""}`;
    return element("button", { type: "button", class: classes, title: text || null, tabindex: isLive ? 0 : -1,
      "aria-current": step === currentStep ? "step" : null, onclick: () => this.onStep(step) },
    element("small", {}, above?.at === at ? "" : formatTime(at)), content,
    element("small", { class: "change", title: state }, state ?? ""));
  }
}

/**
 * The lanes, dots and arrows for rows that are laid out.
 * @param {HTMLElement} sheet
 * @param {number} laneCount
 * @param {Row[]} rows
 * @param {Arrow[]} arrows
 */
function drawShapes(sheet, laneCount, rows, arrows) {
  const origin = sheet.getBoundingClientRect();
  const boxes = [...sheet.querySelectorAll(".event .lanes")].map((cell) => cell.getBoundingClientRect());
  const ys = [0, ...boxes.map(({ bottom }) => bottom - origin.top - DOT_OFFSET), origin.height];
  /** @param {number} lane */
  const x = (lane) => boxes[0].left - origin.left + ((lane + 0.5) * boxes[0].width) / laneCount;
  /** @param {number} row */
  const y = (row) => {
    const [above, below] = [ys[Math.floor(row) + 1], ys[Math.ceil(row) + 1]];
    return above + (row - Math.floor(row)) * (below - above);
  };
  const lanes = Array.from({ length: laneCount }, (_, lane) => `M${x(lane)} 0V${origin.height}`).join("");
  const dots = rows.flatMap(({ lane }, row) =>
    (lane === null ? [] : [svgElement("circle", { cx: x(lane), cy: y(row), r: 3 })]));
  const paths = arrows.map(({ from, to, start, end, isLost, kind }) => {
    const [x1, y1] = [x(from), y(start)];
    const [x2, y2] = [isLost ? x1 + LOST_SHARE * (x(to) - x1) : x(to), y(end)];
    if (isLost) return svgElement("path", { class: kind ?? "lost", d: `M${x1} ${y1}L${x2} ${y2}m-4-4l8 8m0-8l-8 8` });
    // A message to its own sender leaves the lane in a bow.
    const [bendX, bendY] = [(x1 + x2) / 2 + (from === to ? 24 : 0), (y1 + y2) / 2];
    const angle = Math.atan2(y2 - bendY, x2 - bendX);
    const [one, other] = [angle - 0.35, angle + 0.35].map((side) =>
      `${x2 - 11 * Math.cos(side)} ${y2 - 11 * Math.sin(side)}`);
    const d = `M${x1} ${y1}Q${bendX} ${bendY} ${x2} ${y2}M${one}L${x2} ${y2}L${other}`;
    return svgElement("path", { class: kind ?? (from === 0 || to === 0 ? "of-client" : "of-node"), d });
  });
  return [svgElement("path", { class: "lane", d: lanes }), ...paths, ...dots];
}
