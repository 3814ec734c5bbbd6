// The metrics of all nodes during the last quarter of an hour, as small charts. Their nodes take a sample when a second
// begins, so the charts share one time axis. A pointer on one chart shows the values of that moment in all of them.

import { element, svgElement } from "./elements.js";

const LENGTH_S = 900;
/** The shortest time axis, while a cluster is new. */
const LENGTH_S_MIN = 60;
/** Samples that are drawn as one point, which has the highest value of them. */
const SAMPLES_PER_POINT = 3;
const WIDTH = 300, HEIGHT = 72;

const number = (value) => (value < 10_000 ? value.toLocaleString("en")
  : value < 1e6 ? `${+(value / 1e3).toPrecision(3)}k` : `${+(value / 1e6).toPrecision(3)}M`);
const time = (us) => (us < 1000 ? `${us} µs`
  : us < 1e6 ? `${+(us / 1e3).toPrecision(2)} ms` : `${+(us / 1e6).toPrecision(2)} s`);
const UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
const unitOf = (value) => Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(1, value)) / 10));
const bytes = (value) => `${+(value / 1024 ** unitOf(value)).toPrecision(3)} ${UNITS[unitOf(value)]}`;
const percent = (permille) => `${Math.round(permille / 10)} %`;

const CHARTS = [
  { name: "redisCommands", title: "Redis commands per second", format: number, isOptional: true },
  { name: "requests", title: "Requests per second", format: number },
  { name: "failed", title: "Failed requests per second", format: number },
  { name: "p50Us", title: "Latency, median", format: time },
  { name: "p99Us", title: "Latency, 99th percentile", format: time },
  { name: "lag", title: "Replication lag in entries", format: number, isOptional: true },
  { name: "flushUs", title: "Flush of the log to disk", format: time },
  { name: "cpuPermille", title: "Processor", format: percent },
  { name: "memoryBytes", title: "Memory", format: bytes, isBytes: true },
  { name: "freeBytes", title: "Free disk space", format: bytes, isBytes: true },
  { name: "connections", title: "Open connections", format: number },
  { name: "waiting", title: "Requests in progress", format: number },
  { name: "waitingConsumers", title: "Consumers that wait for a task", format: number, isOptional: true },
];

/** The samples of each node, as `{ atS, requests, … }`. */
class History {
  nodes = new Map();

  /** Adds the metrics of a node, which are an array for each name. False if some before them are missing. */
  add({ id, name, metrics }) {
    const node = this.nodes.get(id) ?? { name, samples: [] };
    this.nodes.set(id, node);
    const { atS = [] } = metrics;
    const last = node.samples.at(-1)?.atS ?? 0;
    const isComplete = atS.length === 0 || atS[0] <= last + 1;
    for (let index = atS.findIndex((second) => second > last); index >= 0 && index < atS.length; index += 1) {
      node.samples.push(Object.fromEntries(Object.keys(metrics).map((key) => [key, metrics[key][index]])));
    }
    return isComplete;
  }

  /** Prepares the next drawing: removes old samples, and compares how far the nodes have applied the log. */
  update() {
    const nodes = [...this.nodes.values()];
    this.lastS = Math.max(0, ...nodes.map(({ samples }) => samples.at(-1)?.atS ?? 0));
    const commits = new Map();
    for (const node of nodes) {
      node.samples = node.samples.filter(({ atS }) => atS > this.lastS - LENGTH_S);
      for (const { atS, commit } of node.samples) commits.set(atS, Math.max(commits.get(atS) ?? 0, commit ?? 0));
    }
    for (const sample of nodes.flatMap(({ samples }) => samples)) {
      sample.lag = sample.applied === null ? null : commits.get(sample.atS) - sample.applied;
    }
    const firstS = Math.min(this.lastS, ...nodes.map(({ samples }) => samples[0]?.atS ?? this.lastS));
    this.firstS = Math.min(firstS, this.lastS - LENGTH_S_MIN);
  }

  /** When a node became the leader. */
  elections() {
    return [...this.nodes.values()].flatMap(({ name, samples }) =>
      samples.filter(({ leads }, index) => leads === 1 && samples[index - 1]?.leads === 0)
        .map(({ atS, term }) => ({ atS, text: `${name} leads term ${term}` })));
  }
}

/** A round number above `value`, so that the scale of a live chart changes rarely. */
function roundMax(value, isBytes) {
  const unit = isBytes ? 1024 ** unitOf(value) : 1;
  const scaled = Math.max(value / unit, isBytes ? 1 : 4);
  const power = 10 ** Math.floor(Math.log10(scaled));
  return unit * power * [1, 1.5, 2, 3, 4, 5, 6, 8, 10].find((factor) => factor * power >= scaled);
}

/** The line of one node. It is interrupted where the node has no samples. */
function path(samples, name, x, y) {
  let text = "", lastS = 0;
  for (let index = 0; index < samples.length;) {
    const slot = Math.floor(samples[index].atS / SAMPLES_PER_POINT);
    let value = null, atS = 0;
    for (; index < samples.length && Math.floor(samples[index].atS / SAMPLES_PER_POINT) === slot; index += 1) {
      const sample = samples[index][name];
      atS = samples[index].atS;
      if (sample !== null && sample !== undefined) value = Math.max(value ?? 0, sample);
    }
    if (value === null) continue;
    const isNext = atS - lastS < 2 * SAMPLES_PER_POINT;
    text += `${isNext ? "L" : "M"}${x(atS).toFixed(1)} ${y(value).toFixed(1)}`;
    // A single point is a short line.
    if (!isNext) text += "h0.5";
    lastS = atS;
  }
  return text;
}

class Chart {
  constructor({ name, title, format, isBytes, isOptional = false }, onPoint) {
    Object.assign(this, { name, format, isBytes, isOptional });
    this.max = element("span", { class: "max" });
    this.values = element("div", { class: "values" });
    this.lines = svgElement("g");
    this.cursor = svgElement("line", { class: "cursor", y1: 0, y2: HEIGHT, visibility: "hidden" });
    this.svg = svgElement("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", role: "img",
      "aria-label": title }, this.lines, this.cursor);
    const point = ({ clientX }) => {
      const { left, width } = this.svg.getBoundingClientRect();
      onPoint(Math.max(0, Math.min(1, (clientX - left) / width)));
    };
    this.svg.addEventListener("pointermove", point);
    this.svg.addEventListener("pointerdown", point);
    this.svg.addEventListener("pointerleave", () => onPoint(null));
    this.element = element("figure", {}, element("figcaption", {}, title, this.max), this.svg, this.values);
  }

  draw(history) {
    const nodes = [...history.nodes.values()];
    const all = nodes.flatMap(({ samples }) => samples.map((sample) => sample[this.name] ?? null));
    const highest = all.reduce((max, value) => (value === null ? max : Math.max(max ?? 0, value)), null);
    // Not every system has a log, consumers or Redis clients.
    this.element.hidden = highest === null && this.isOptional;
    const max = roundMax(highest ?? 0, this.isBytes);
    const x = (atS) => (WIDTH * (atS - history.firstS)) / (history.lastS - history.firstS);
    const y = (value) => HEIGHT - 2 - ((HEIGHT - 4) * value) / max;
    this.max.textContent = highest === null ? "" : this.format(max);
    this.lines.replaceChildren(
      ...history.elections().map(({ atS, text }) => svgElement("line",
        { class: "election", x1: x(atS), x2: x(atS), y1: 0, y2: HEIGHT }, svgElement("title", {}, text))),
      ...nodes.map(({ samples }, index) => svgElement("path",
        { class: `series-${index % 6}`, d: path(samples, this.name, x, y) })));
  }

  /** Shows the values at `atS`, or the latest ones. */
  showValues(history, atS) {
    this.cursor.setAttribute("visibility", atS === null ? "hidden" : "visible");
    const x = (WIDTH * ((atS ?? history.lastS) - history.firstS)) / (history.lastS - history.firstS);
    this.cursor.setAttribute("x1", x);
    this.cursor.setAttribute("x2", x);
    this.values.replaceChildren(...[...history.nodes.values()].map(({ name, samples }, index) => {
      // The last samples of the nodes arrive up to two seconds apart.
      const sample = atS === null ? samples.findLast((one) => one.atS >= history.lastS - 2)
        : samples.find((one) => one.atS === atS);
      const value = sample?.[this.name] ?? null;
      return element("span", { class: `series-${index % 6}` }, `${name} `,
        element("b", {}, value === null ? "–" : this.format(value)));
    }));
  }
}

/** Shows the charts in `section`. */
export function openCharts(section, context) {
  const history = new History();
  let pointedAt = null, isLoading = false;
  const moment = element("small");
  const showValues = () => {
    const atS = pointedAt === null ? null
      : Math.round(history.firstS + pointedAt * (history.lastS - history.firstS));
    const minutes = Math.round((history.lastS - history.firstS) / 60);
    moment.textContent = atS === null ? `the last ${minutes === 1 ? "minute" : `${minutes} minutes`}`
      : new Date(atS * 1000).toLocaleTimeString();
    for (const chart of charts) chart.showValues(history, atS);
  };
  const charts = CHARTS.map((chart) => new Chart(chart, (position) => {
    pointedAt = position;
    showValues();
  }));
  section.append(element("h2", {}, "Metrics ", moment),
    element("div", { class: "charts" }, ...charts.map(({ element: figure }) => figure)));

  section.hidden = true;
  const draw = () => {
    section.hidden = false;
    history.update();
    for (const chart of charts) chart.draw(history);
    showValues();
  };
  const load = async () => {
    isLoading = true;
    try {
      const { nodes } = await context.request("GET", "/cluster/metrics", undefined, { quiet: true });
      history.nodes.clear();
      nodes.sort((a, b) => (a.name < b.name ? -1 : 1)).forEach((node) => history.add(node));
      draw();
    } catch {
      // The next report tries again, and says if the node does not respond.
    } finally {
      isLoading = false;
    }
  };
  context.onReport(({ nodes }) => {
    if (isLoading) return;
    const isComplete = nodes.map((node) => history.add(node)).every(Boolean);
    const isGone = [...history.nodes.keys()].some((id) => !nodes.some((node) => node.id === id));
    if (!isComplete || isGone) load();
    else draw();
  });
}
