// The metrics of all nodes during the last quarter of an hour. The nodes take a sample when a second begins, so the
// charts share one time axis, and one cursor.

import { Chart } from "./chart.js";
import { button, element } from "./elements.js";
import { currentRoute, hrefOf, onRoute } from "./route.js";
import { BYTES, COUNT, MICROSECONDS, PERMILLE, PER_SECOND } from "./units.js";

const LENGTH_S = 900;
const RANGES_S = { "1m": 60, "5m": 300, "15m": LENGTH_S };
/** The last samples of the nodes arrive up to two seconds apart. */
const GAP_S = 3;

/** The main charts are also in the overview and beside the faults. Not every system has the optional ones. */
const GROUPS = {
  Requests: [
    { name: "requests", title: "Requests", unit: PER_SECOND, isMain: true },
    { name: "redisCommands", title: "Redis commands", unit: PER_SECOND, isOptional: true },
    { name: "failed", title: "Failed requests", unit: PER_SECOND, isMain: true },
    { name: "waiting", title: "Requests in progress", unit: COUNT },
    { name: "p50Us", title: "Latency, median", unit: MICROSECONDS },
    { name: "p99Us", title: "Latency, 99th percentile", unit: MICROSECONDS, isMain: true },
    { name: "connections", title: "Open connections", unit: COUNT },
    { name: "waitingConsumers", title: "Waiting consumers", unit: COUNT, isOptional: true },
  ],
  "Replication and resources": [
    { name: "lag", title: "Replication lag, in log entries", unit: COUNT, isOptional: true },
    { name: "flushUs", title: "Log flush latency", unit: MICROSECONDS },
    { name: "cpuPermille", title: "CPU, share of one core", unit: PERMILLE },
    { name: "memoryBytes", title: "Memory", unit: BYTES },
    { name: "freeBytes", title: "Free disk space", unit: BYTES },
  ],
};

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
    this.firstS = Math.min(this.lastS, ...nodes.map(({ samples }) => samples[0]?.atS ?? this.lastS));
  }

  /** When a node became the leader. */
  elections() {
    return [...this.nodes.values()].flatMap(({ name, samples }) =>
      samples.filter(({ leads }, index) => leads === 1 && samples[index - 1]?.leads === 0)
        .map(({ atS, term }) => ({ atS, text: `${name} leads term ${term}` })));
  }
}

/** The range in the URL, or else the shortest one with all samples. */
function rangeOf({ parameters }, { firstS, lastS }) {
  const names = Object.keys(RANGES_S);
  return names.find((name) => name === parameters.get("range"))
    ?? names.find((name) => RANGES_S[name] >= lastS - firstS) ?? "15m";
}

/** Shows the charts in `section`. */
export function openCharts(section, context) {
  const history = new History();
  let [isLoading, pointedAt, paused] = [false, null, null];
  const point = (position) => {
    pointedAt = position;
    for (const { chart } of charts) chart.point(position);
  };
  const ranges = Object.keys(RANGES_S).map((range) =>
    element("a", { href: hrefOf("metrics", { range }), "data-range": range }, `${RANGES_S[range] / 60} min`));
  const pause = button("Pause", () => {
    paused = paused ? null : Object.assign(new History(), structuredClone({ ...history }));
    pause.textContent = paused ? "Resume" : "Pause";
    draw();
  });
  const bar = element("div", { class: "toolbar" }, element("span", { class: "note" },
    "One sample a second. A dashed line is an election."),
  element("nav", { class: "ranges", "aria-label": "Time range" }, ...ranges), pause);
  const grid = element("div", { class: "charts" });
  const charts = Object.entries(GROUPS).flatMap(([title, metrics]) => {
    const group = metrics.map((metric) => ({ ...metric, chart: new Chart(metric.title, metric.unit, point) }));
    grid.append(element("h2", {}, title), ...group.map(({ chart }) => chart.element));
    return group;
  });
  for (const { chart } of charts) chart.element.classList.add("card");
  section.append(bar, grid);

  const draw = () => {
    history.update();
    const route = currentRoute();
    const isAll = route.view === "metrics";
    const shown = (isAll && paused) || history;
    const [range, nodes] = [rangeOf(route, shown), [...shown.nodes.values()]];
    for (const link of ranges) link.ariaCurrent = link.dataset.range === range ? "true" : null;
    for (const { name, isMain, isOptional, chart } of charts) {
      const hasValues = nodes.some(({ samples }) => samples.some((sample) => (sample[name] ?? null) !== null));
      chart.element.hidden = shown.lastS === 0 || !(isAll || isMain) || (isOptional && !hasValues);
    }
    const fromS = shown.lastS - RANGES_S[range];
    const marks = shown.elections().filter(({ atS }) => atS >= fromS);
    for (const { name, chart } of section.hidden ? [] : charts.filter(({ chart }) => !chart.element.hidden)) {
      const series = nodes.map((node) => ({ name: node.name, values: new Map(node.samples
        .filter((sample) => sample.atS >= fromS && (sample[name] ?? null) !== null)
        .map((sample) => [sample.atS, sample[name]])) }));
      chart.draw({ series, fromS, toS: shown.lastS, gapS: GAP_S, marks });
      chart.point(pointedAt);
    }
  };
  onRoute(draw);
  addEventListener("resize", draw);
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
