// The main figures of the cluster, at the top of the overview.

import { leaderOf } from "./nodes.js";
import { element } from "./panel-parts.js";
import { BYTES, MICROSECONDS, PER_SECOND } from "./units.js";

/**
 * @typedef {{ name: string, status: { term?: number } | null, metrics: Record<string, (number | null)[]> }} NodeReport
 * @typedef {{ node: string, nodes: NodeReport[] }} Report
 */

/**
 * @param {string} title
 * @param {string} value
 * @param {string} note
 * @param {boolean} isBad
 */
const tile = (title, value, note, isBad = false) => element("div", { class: "card" }, element("dt", {}, title),
  element("dd", { class: isBad && "bad" }, value), element("dd", { class: "note" }, note));

/**
 * @param {HTMLElement} list
 * @param {Report} report
 */
export function showTiles(list, report) {
  const responding = report.nodes.filter(({ status }) => status);
  /** @param {string} name */
  const latest = (name) => responding.flatMap(({ metrics }) => metrics[name]?.at(-1) ?? []);
  /** @param {string} name */
  const sum = (name) => latest(name).reduce((total, value) => total + value, 0);
  const [leader, latencies] = [leaderOf(report), latest("p99Us")];
  const hasTerms = responding.some(({ status }) => status?.term !== undefined);
  const isMissing = responding.length < report.nodes.length;
  list.replaceChildren(
    tile("Nodes up", `${responding.length} of ${report.nodes.length}`, `via ${report.node}`, isMissing),
    hasTerms ? tile("Leader", leader?.name ?? "none", leader ? `term ${leader.status.term}` : "", !leader)
      : tile("Leader", "–", "leaderless"),
    tile("Requests", PER_SECOND.format(sum("requests")), "all nodes"),
    tile("Failed requests", PER_SECOND.format(sum("failed")), "all nodes", sum("failed") > 0),
    latencies.length > 0 ? tile("Latency, p99", MICROSECONDS.format(Math.max(...latencies)), "slowest node")
      : tile("Latency, p99", "–", "no requests"),
    tile("Memory", BYTES.format(sum("memoryBytes")), "all nodes"));
}
