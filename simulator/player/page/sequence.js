// The sequence diagram of a lab's run, of a check's story, and of a system that `archipel lab up` runs. Each node has a
// lane, time runs downwards, and a message is an arrow from the row that sends it to the row that handles it. The rows
// are HTML, so that sentences wrap, and the arrows are drawn behind them. The texts come from somebody's program, so
// they are never parsed as HTML. A page also needs sequence.css, and gives the host its height.
//
//   new Sequence(host, onStep).show({
//     lanes: ["Client c1", "Your node"],
//     rows: [
//       { step: 0, lane: 0, text: [{ text: "pay", kind: "code" }, " p1 of 30"], isMarked: true },
//       { step: 1, lane: 1, text: ["balance ", { text: "950", kind: "bad" }], isMarked: true,
//         badge: { text: "line 16", onClick: () => goToLine(16) } },
//     ],
//     arrows: [{ from: 0, to: 1, start: 0, end: 0 }, { from: 1, to: 0, start: 1, end: 1, kind: "wrong" }],
//   });
//
// Adjacent marked rows form one red group, and the view scrolls to it unless a step is current. A badge is a button at
// the beginning of its row's arrow. Several arrows that leave one row are a broadcast.

import { element, svgElement } from "./elements.js";

/** @typedef {string | (string | { text: string, kind: "code" | "strong" | "good" | "bad" | "unseen" })[]} RichText */
/**
 * A change of state, drawn in the lane of its node, below the row's arrow. The kinds `good` and `bad` colour it.
 * @typedef {{ lane: number, lines: RichText[], kind?: string }} Change
 */
/**
 * @typedef {object} Row
 * @property {number} step What `onStep` gets after a click on the row.
 * @property {number} [at]
 * @property {number | null} lane A row without one is a sentence across the diagram.
 * @property {RichText} text
 * @property {Change[]} [changes]
 * @property {{ text: string, title?: string, value?: number, onClick: () => void }} [badge]
 * @property {boolean} [isMarked]
 * @property {boolean} [isFailure] The sentence reports a failure.
 * @property {string[][]} [conditions] For each lane, what holds from this row on: `leader`, `isolated` or `down`.
 * @property {string} [kind] Further classes for the style sheet.
 */
/**
 * `start` and `end` are rows, or lie between two. The kinds are `of-client`, `of-node`, `lost`, `late` and `wrong`.
 * @typedef {{ from: number, to: number, start: number, end: number, isLost?: boolean, kind?: string }} Arrow
 */
/**
 * A lane is given by its name, or by an element that heads it.
 * @typedef {{ lanes: (string | HTMLElement)[], rows: Row[], arrows: Arrow[] }} Diagram
 */
/** @typedef {{ step: number, nodes: { name: string, state: string, role: string | null }[] }} Moment */
/**
 * @typedef {object} Options
 * @property {boolean} [isLive] The view keeps its distance from the last row, instead of following the current step.
 * @property {() => { title: string, time: string }} [headings]
 * @property {(at: number) => string} [formatTime] Without it, the diagram has no column of times.
 * @property {(node: Moment["nodes"][number]) => string | undefined} [describeNode]
 */

/** How far before its receiver a lost message ends, in lanes. */
const LOST_GAP = 0.3;
/** From the bottom of a row's label to its arrow, as in sequence.css. */
const ARROW_OFFSET = 6;
const TIP_LENGTH = 9;
/** Where the current step stands in the visible part: most of it is for what has led there. */
const CURRENT_SHARE = 0.85;
/** @type {Moment} */
const NO_MOMENT = { step: Infinity, nodes: [] };

export class Sequence {
  /**
   * @param {HTMLElement} host
   * @param {(step: number) => void} onStep
   * @param {Options} [options]
   */
  constructor(host, onStep, options = {}) {
    this.options = options;
    this.onStep = onStep;
    this.title = element("h2", { hidden: true });
    this.timeHeading = element("small", {});
    this.heads = element("div", { class: "lanes" });
    this.head = element("div", { class: "head" }, this.timeHeading, this.heads);
    this.body = element("div", { class: "rows" });
    this.sheet = element("div", { class: options.formatTime ? "sheet has-times" : "sheet" }, this.head, this.body);
    this.scroller = element("div", { class: "scroller", tabindex: options.isLive ? 0 : -1 }, this.sheet);
    /** The largest `scrollTop` when the diagram was last arranged. */
    this.arrangedEnd = 0;
    /** Draws the arrows anew, and scrolls. @type {(distanceFromEnd: number) => void} */
    this.arrange = () => {};
    host.classList.add("sequence");
    host.replaceChildren(this.title, this.scroller);
    const observer = new ResizeObserver(() => this.arrange(this.distanceFromEnd()));
    observer.observe(host);
    observer.observe(this.head);
  }

  /** How far the reader has scrolled back from the last row, in pixels. A change of size does not count. */
  distanceFromEnd() {
    const { scrollHeight, clientHeight, scrollTop } = this.scroller;
    return Math.max(0, Math.min(this.arrangedEnd, scrollHeight - clientHeight) - scrollTop);
  }

  /**
   * @param {Diagram} diagram
   * @param {Moment} [moment] The current step, and the state of the nodes at that step.
   */
  show(diagram, moment = NO_MOMENT) {
    const { lanes, rows } = diagram;
    const hadFocus = this.body.contains(document.activeElement);
    const distance = this.distanceFromEnd();
    this.showHeads(lanes, moment);
    const arrowsByRow = rows.map(() => /** @type {Arrow[]} */ ([]));
    for (const arrow of diagram.arrows) arrowsByRow[arrow.start]?.push(arrow);
    const drawn = rows.map((row, index) => this.drawRow(row, rows[index - 1], arrowsByRow[index], moment.step));
    const svg = svgElement("svg", { "aria-hidden": "true" });
    this.sheet.style.setProperty("--lanes", `${lanes.length}`);
    this.sheet.classList.toggle("has-badges", rows.some(({ badge }) => badge));
    this.sheet.classList.toggle("has-many-lanes", lanes.length > 2);
    this.body.replaceChildren(svg, ...drawn);
    if (hadFocus) this.scroller.focus({ preventScroll: true });
    const current = drawn[rows.findLastIndex(({ step }) => step === moment.step)]
      ?? drawn[rows.findLastIndex(({ isMarked }) => isMarked)];
    this.arrange = (distanceFromEnd) => {
      svg.replaceChildren(...drawShapes(this.body, this.heads, diagram));
      if (this.options.isLive) {
        this.arrangedEnd = this.scroller.scrollHeight - this.scroller.clientHeight;
        this.scroller.scrollTop = this.arrangedEnd - distanceFromEnd;
      } else if (current) {
        this.scrollTo(current, CURRENT_SHARE);
      }
    };
    this.arrange(distance);
  }

  /**
   * Scrolls until the bottom of a row stands at this share of the visible height.
   * @param {Element} row
   * @param {number} share
   */
  scrollTo(row, share) {
    const bottom = row.getBoundingClientRect().bottom - this.sheet.getBoundingClientRect().top;
    this.scroller.scrollTop = bottom - share * this.scroller.clientHeight;
  }

  /**
   * @param {Diagram["lanes"]} lanes
   * @param {Moment} moment
   */
  showHeads(lanes, moment) {
    const { title = "", time = "" } = this.options.headings?.() ?? {};
    this.title.textContent = title;
    this.title.hidden = !title;
    this.timeHeading.textContent = time;
    const heads = lanes.map((lane) => {
      if (typeof lane !== "string") return lane;
      const node = moment.nodes.find(({ name }) => name === lane);
      const status = node && element("small", {}, this.options.describeNode?.(node) ?? "");
      return element("span", { class: node ? `${node.state} ${node.role}` : "" }, element("b", {}, lane), status ?? "");
    });
    // A head that stays in place keeps its focus and its open menu.
    const old = this.heads.children;
    if (heads.length !== old.length || heads.some((head, lane) => head !== old[lane])) {
      this.heads.replaceChildren(...heads);
    }
  }

  /**
   * @param {Row} row
   * @param {Row | undefined} above
   * @param {Arrow[]} arrows Those that leave this row.
   * @param {number} currentStep
   * @returns {HTMLElement}
   */
  drawRow({ step, at, lane, text, changes = [], badge, isMarked, isFailure, kind = "" }, above, arrows, currentStep) {
    const { isLive, formatTime } = this.options;
    const label = element("span", { class: lane === null ? "note" : "label" }, ...drawText(text));
    const isLeftward = arrows.length > 0 && arrows.every(({ from, to }) => to < from);
    if (lane !== null) placeLabel(label, lane, arrows, isLeftward);
    const hasSameTime = above?.at === at && (!isMarked || above?.isMarked);
    const time = at === undefined || hasSameTime ? "" : (formatTime?.(at) ?? "");
    const classes = `event ${kind} ${isFailure ? "failure" : ""} ${step > currentStep && !isLive ? "later" : ""}`;
    const event = element("button", { type: "button", class: classes, title: label.textContent || null,
      tabindex: isLive ? 0 : -1, "aria-current": step === currentStep ? "step" : null,
      onclick: () => this.onStep(step) },
    element("small", {}, time), element("span", { class: "track" }, label),
    changes.length > 0 ? element("span", { class: "changes" }, ...changes.map(drawChange)) : null);
    const line = element("div", { class: isMarked ? "sequence-row marked" : "sequence-row" }, event);
    if (badge) {
      const side = isLeftward ? "on-right" : "";
      const { title, value, onClick: onclick } = badge;
      const button = element("button",
        { type: "button", class: `arrow-badge ${side}`, title, value, onclick }, badge.text);
      line.append(element("span", { class: "badges" }, anchor(button, lane ?? 0)));
    }
    return line;
  }
}

/** @param {RichText} text */
export function drawText(text) {
  if (typeof text === "string") return [text];
  return text.map((part) => (typeof part === "string" ? part : element("span", { class: part.kind }, part.text)));
}

/** Tells the style sheet at which lane an element stands. @type {(target: HTMLElement, lane: number) => HTMLElement} */
function anchor(target, lane) {
  target.style.setProperty("--lane-index", `${lane}`);
  return target;
}

/**
 * A label is centred over a horizontal arrow to the next lane. Any other label begins or ends at its sender.
 * @type {(label: HTMLElement, lane: number, arrows: Arrow[], isLeftward: boolean) => void}
 */
function placeLabel(label, lane, arrows, isLeftward) {
  const [first] = arrows;
  const isCentred = arrows.length === 1 && first.start === first.end && Math.abs(first.from - first.to) === 1;
  anchor(label, isCentred ? (first.from + first.to) / 2 : lane);
  if (isCentred) label.classList.add("centred");
  else if (isLeftward) label.classList.add("leftward");
}

/** @param {Change} change */
function drawChange({ lane, lines, kind = "" }) {
  const content = lines.map((line) => element("span", {}, ...drawText(line), " "));
  return anchor(element("span", { class: `change ${kind}` }, ...content), lane);
}

/**
 * The lanes, arrows and dots for rows that are laid out.
 * @type {(body: HTMLElement, heads: HTMLElement, diagram: Diagram) => SVGElement[]}
 */
function drawShapes(body, heads, { lanes, rows, arrows }) {
  const origin = body.getBoundingClientRect();
  const span = heads.getBoundingClientRect();
  const laneWidth = span.width / lanes.length;
  const levels = [...body.querySelectorAll(".track")].map((track, row) => {
    const { bottom, height } = track.getBoundingClientRect();
    return bottom - origin.top - (rows[row].lane === null ? height / 2 : ARROW_OFFSET);
  });
  const ys = [0, ...levels, origin.height];
  /** @param {number} lane */
  const x = (lane) => span.left - origin.left + (lane + 0.5) * laneWidth;
  /** @param {number} row */
  const y = (row) => {
    const above = ys[Math.floor(row) + 1];
    return above + (row - Math.floor(row)) * (ys[Math.ceil(row) + 1] - above);
  };

  const bands = findPeriods(rows, "isolated").map(({ lane, start, end }) => svgElement("rect", { class: "isolated",
    x: x(lane) - 0.46 * laneWidth, y: y(start), width: 0.92 * laneWidth, height: y(end) - y(start), rx: 14 }));
  const lifelines = svgElement("path",
    { class: "lane", d: lanes.map((_, lane) => `M${x(lane)} 0V${origin.height}`).join("") });
  const periods = ["leader", "down"].flatMap((condition) => findPeriods(rows, condition).map(({ lane, start, end }) =>
    svgElement("path", { class: `period ${condition}`, d: `M${x(lane)} ${y(start)}V${y(end)}` })));
  // The arrows of a broadcast share a line, on which those that arrive cover those that are lost.
  const lostFirst = [...arrows.filter(({ isLost }) => isLost), ...arrows.filter(({ isLost }) => !isLost)];
  const drawnArrows = lostFirst.map((arrow) => {
    const { from, to, start, end, isLost } = arrow;
    const target = isLost ? to - LOST_GAP * Math.sign(to - from) : to;
    return drawArrow(arrow, { x: x(from), y: y(start) }, { x: x(target), y: y(end) });
  });
  return [...bands, lifelines, ...periods, ...drawnArrows];
}

/**
 * The rows between which a condition holds on a lane.
 * @type {(rows: Row[], condition: string) => { lane: number, start: number, end: number }[]}
 */
function findPeriods(rows, condition) {
  const periods = [];
  /** @type {Map<number, { end: number }>} */
  const open = new Map();
  for (const [index, { conditions = [] }] of rows.entries()) {
    for (const [lane, holding] of conditions.entries()) {
      const period = open.get(lane);
      if (period && !holding.includes(condition)) {
        period.end = index;
        open.delete(lane);
      } else if (!period && holding.includes(condition)) {
        const begun = { lane, start: index, end: rows.length };
        periods.push(begun);
        open.set(lane, begun);
      }
    }
  }
  return periods;
}

/**
 * A dot marks the sender. A lost message ends in a cross, and any other in a tip.
 * @type {(arrow: Arrow, tail: { x: number, y: number }, tip: { x: number, y: number }) => SVGElement}
 */
function drawArrow({ from, to, isLost, kind }, tail, tip) {
  const usualKind = from === 0 || to === 0 ? "of-client" : "of-node";
  // A message to its own sender leaves the lane in a bow.
  const bend = { x: (tail.x + tip.x) / 2 + (from === to ? 24 : 0), y: (tail.y + tip.y) / 2 };
  const angle = Math.atan2(tip.y - bend.y, tip.x - bend.x);
  const corners = [angle - 0.45, angle + 0.45].map((side) =>
    `${tip.x - TIP_LENGTH * Math.cos(side)},${tip.y - TIP_LENGTH * Math.sin(side)}`);
  const ending = isLost ? svgElement("path", { class: "cross", d: `M${tip.x - 4} ${tip.y - 4}l8 8m0-8l-8 8` })
    : svgElement("polygon", { points: `${tip.x},${tip.y} ${corners.join(" ")}` });
  return svgElement("g", { class: `arrow ${kind ?? (isLost ? "lost" : usualKind)}` },
    svgElement("path", { class: "shaft", d: `M${tail.x} ${tail.y}Q${bend.x} ${bend.y} ${tip.x} ${tip.y}` }),
    svgElement("circle", { cx: tail.x, cy: tail.y, r: 3.5 }), ending);
}
