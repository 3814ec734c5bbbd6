// A line chart over time, with axes, a legend that has the latest values, and the values under the pointer.

import { element, svgElement } from "./panel-parts.js";
import { ticksUpTo } from "./units.js";

/**
 * Times are seconds since 1970. A series has a value for some seconds, and is interrupted where `gapS` of them in a
 * row have none. A mark is a vertical line, such as an election.
 * @typedef {{ name: string, values: Map<number, number> }} Series
 * @typedef {{ series: Series[], fromS: number, toS: number, gapS: number,
 *   marks: { atS: number, text: string }[] }} Plot
 */

/** The room around the lines, in pixels. */
const [LEFT, RIGHT, TOP, BOTTOM] = [56, 8, 8, 22];
const HEIGHT = 150;
const TIME_LABEL_PX = 75;
const TIME_STEPS_S = [10, 15, 30, 60, 120, 300, 600];
const COLOURS = 7;

/**
 * @param {number} atS
 * @param {boolean} hasSeconds
 */
const clock = (atS, hasSeconds) =>
  new Date(atS * 1000).toLocaleTimeString("en-GB", { timeStyle: hasSeconds ? "medium" : "short" });

export class Chart {
  /** @type {HTMLElement} */
  element;
  #unit;
  #svg;
  #lines = svgElement("g");
  #cursor = svgElement("g", { class: "cursor" });
  #legend = element("div", { class: "values" });
  #tooltip = element("div", { class: "tooltip values", role: "status", hidden: true });
  /** @type {Plot} */
  #plot = { series: [], fromS: 0, toS: 1, gapS: 1, marks: [] };
  #width = 0;
  #max = 1;
  /**
   * Where the pointer is in this chart, from 0 to 1.
   * @type {number | null}
   */
  #position = null;

  /**
   * `onPoint` is called with the position of the pointer. It may pass that on to `point` of several charts.
   * @param {string} title
   * @param {import("./units.js").Unit} unit
   * @param {(position: number | null) => void} onPoint
   */
  constructor(title, unit, onPoint = (position) => this.point(position)) {
    this.#unit = unit;
    /** @param {number | null} position */
    const moveTo = (position) => {
      this.#position = position === null ? null : Math.max(0, Math.min(1, position));
      onPoint(this.#position);
    };
    /** @param {PointerEvent} event */
    const follow = ({ clientX }) =>
      moveTo((clientX - this.#svg.getBoundingClientRect().left - LEFT) / (this.#width - LEFT - RIGHT));
    /** @param {KeyboardEvent} event */
    const onkeydown = ({ key }) => {
      const direction = Number(key === "ArrowRight") - Number(key === "ArrowLeft");
      if (direction !== 0) moveTo((this.#position ?? 1) + direction / 60);
    };
    // A finger leaves the screen before its owner can read the values.
    /** @param {PointerEvent} event */
    const onpointerleave = ({ pointerType }) => pointerType === "touch" || moveTo(null);
    const listeners = { onpointermove: follow, onpointerdown: follow, onpointerleave, onkeydown };
    const attributes = { height: HEIGHT, role: "img", "aria-label": title, tabindex: 0, ...listeners };
    this.#svg = svgElement("svg", attributes, this.#lines, this.#cursor);
    this.element = element("figure", { class: "chart", onfocusout: () => moveTo(null) },
      element("figcaption", {}, title), this.#svg, this.#legend, this.#tooltip);
  }

  /** @param {number} atS */
  #x(atS) {
    const { fromS, toS } = this.#plot;
    return Math.round(10 * (LEFT + ((this.#width - LEFT - RIGHT) * (atS - fromS)) / (toS - fromS))) / 10;
  }

  /** @param {number} value */
  #y(value) {
    return Math.round(10 * (HEIGHT - BOTTOM - ((HEIGHT - BOTTOM - TOP) * value) / this.#max)) / 10;
  }

  /** @param {Plot} plot */
  draw(plot) {
    [this.#plot, this.#width] = [plot, this.#svg.getBoundingClientRect().width];
    if (this.#width === 0) return;
    const all = plot.series.flatMap(({ values }) => [...values.values()]);
    const ticks = ticksUpTo(Math.max(0, ...all), this.#unit);
    this.#max = ticks.at(-1) ?? 1;
    const middle = { class: "time", x: (this.#width + LEFT) / 2, y: (HEIGHT - BOTTOM + TOP) / 2 };
    this.#lines.replaceChildren(
      ...this.#timeAxis(),
      ...(all.length > 0 ? this.#valueAxis(ticks) : [svgElement("text", middle, "No samples in this time range")]),
      ...plot.marks.map(({ atS }) => this.#vertical(atS, "election")),
      ...plot.series.map((series, index) =>
        svgElement("path", { class: `series-${index % COLOURS}`, d: this.#path(series) })));
    this.#legend.replaceChildren(...this.#entries(plot.toS, plot.gapS));
    if (this.#position !== null) this.point(this.#position);
  }

  /**
   * @param {number} atS
   * @param {string} kind
   */
  #vertical(atS, kind) {
    return svgElement("line", { class: kind, x1: this.#x(atS), x2: this.#x(atS), y1: TOP, y2: HEIGHT - BOTTOM });
  }

  /** @param {number[]} ticks */
  #valueAxis(ticks) {
    return ticks.flatMap((value) => [
      svgElement("line", { x1: LEFT, x2: this.#width - RIGHT, y1: this.#y(value), y2: this.#y(value) }),
      svgElement("text", { class: "tick", x: LEFT - 6, y: this.#y(value) + 4 }, this.#unit.format(value)),
    ]);
  }

  #timeAxis() {
    const { fromS, toS } = this.#plot;
    const step = TIME_STEPS_S.find((seconds) => this.#x(fromS + seconds) - LEFT >= TIME_LABEL_PX) ?? toS - fromS;
    const parts = [];
    for (let atS = Math.ceil(fromS / step) * step; atS <= toS; atS += step) {
      parts.push(this.#vertical(atS, "grid"));
      if (this.#x(atS) > this.#width - 24) continue;
      parts.push(svgElement("text", { class: "time", x: this.#x(atS), y: HEIGHT - 6 }, clock(atS, step < 60)));
    }
    return parts;
  }

  /** @param {Series} series */
  #path({ values }) {
    let [text, lastS] = ["", 0];
    for (const [atS, value] of values) {
      const point = `${this.#x(atS)} ${this.#y(value)}`;
      // A single point is a short line.
      text += atS - lastS <= this.#plot.gapS ? `L${point}` : `M${point}h0.5`;
      lastS = atS;
    }
    return text;
  }

  /**
   * The last sample of each series up to `atS`, if it is less than `ageS` older.
   * @param {number} atS
   * @param {number} ageS
   */
  #samples(atS, ageS) {
    const seconds = Array.from({ length: ageS }, (_, back) => atS - back);
    return this.#plot.series.map(({ name, values }, index) => {
      const foundS = seconds.find((second) => values.has(second)) ?? atS;
      return { name, kind: `series-${index % COLOURS}`, atS: foundS, value: values.get(foundS) };
    });
  }

  /**
   * @param {number} atS
   * @param {number} ageS
   */
  #entries(atS, ageS) {
    return this.#samples(atS, ageS).map(({ name, kind, value }) => element("span", { class: kind }, `${name} `,
      element("b", {}, value === undefined ? "–" : this.#unit.format(value))));
  }

  /**
   * Draws the cursor at a position from 0 to 1. The chart under the pointer also shows the values there.
   * @param {number | null} position
   */
  point(position) {
    if (position !== this.#position) this.#position = null;
    this.#tooltip.hidden = this.#position === null;
    this.#cursor.replaceChildren();
    const { fromS, toS, gapS, marks } = this.#plot;
    if (position === null || this.#width === 0) return;
    const atS = Math.round(fromS + position * (toS - fromS));
    const dots = this.#samples(atS, gapS).flatMap(({ kind, atS: foundS, value }) => value === undefined ? []
      : [svgElement("circle", { class: kind, cx: this.#x(foundS), cy: this.#y(value), r: 3.5 })]);
    this.#cursor.append(this.#vertical(atS, ""), ...dots);
    if (this.#position === null) return;
    const near = marks.filter((mark) => Math.abs(this.#x(mark.atS) - this.#x(atS)) < 6);
    this.#tooltip.replaceChildren(element("time", {}, clock(atS, true)), ...this.#entries(atS, gapS),
      ...near.map(({ text }) => element("div", { class: "good" }, text)));
    const offset = position < 0.5 ? 30 : 2 - this.#tooltip.offsetWidth;
    this.#tooltip.style.left = `${Math.max(0, this.#x(atS) + offset)}px`;
  }
}
