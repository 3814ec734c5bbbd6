// The views `logs` and `disk`: the entries of each node, by index or by where they are stored.

import { badge, chip, drawRequests, panel, table } from "./board-parts.js";
import { element } from "./elements.js";
import { commands, hasProcess, members } from "./moment.js";
import { describeValue, withNames } from "./names.js";
import { texts } from "./texts.js";
import { viewTexts } from "./view-texts.js";

/** @import { ClusterNode, Entry, Moment } from "./moment.js" */

/** The widths of an entry, of one without its key, and of all other columns together, in pixels. */
const ENTRY_WIDTH = 56, NARROW_ENTRY_WIDTH = 28, MARGIN_WIDTH = 90;
const WRITES_SHOWN = 3;

/**
 * @param {ClusterNode} node
 * @param {number} index
 * @param {boolean} isNarrow
 * @param {string} noOp What an entry without a command is called.
 */
function drawEntry(node, index, isNarrow, noOp) {
  const entry = node.log.find((one) => one.index === index);
  if (!entry) return index < (node.log[0]?.index ?? node.applied + 1) ? "…" : "";
  const { term, kind, text, write } = entry;
  const isCommitted = index <= node.commit;
  const classes = [`entry term-${term % 6}`, isCommitted ? "committed" : "", index > node.durable ? "not-durable" : ""];
  const command = write ? describeValue(write.key, `${write.value}`, "=") : kind === "no-op" ? noOp : text;
  const title = `${command}, ${texts().term} ${term}${isCommitted ? `, ${texts().committed}` : ""}`;
  const [head, body] = isNarrow ? [`${term}`, write ? (command.length <= 3 ? command : `=${write.value}`) : "·"]
    : [viewTexts().shortTerm(term), command];
  return element("span", { class: classes.join(" "), title }, element("b", {}, head), body);
}

/**
 * The ends of the logs, one below the other.
 * @param {Moment} moment
 * @param {number} width
 * @param {Set<string>} hidden
 */
export function drawLogRows(moment, width, hidden) {
  const words = viewTexts();
  const noOp = hidden.has("no-op") ? words.emptyEntry : "no-op";
  const nodes = members(moment);
  const [wideMax, narrowMax] = [ENTRY_WIDTH, NARROW_ENTRY_WIDTH].map((one) => Math.floor((width - MARGIN_WIDTH) / one));
  const last = Math.max(wideMax, ...nodes.map(({ log }) => log.at(-1)?.index ?? 0));
  const [columns, isNarrow] = [Math.min(last, narrowMax), last > wideMax];
  const indexes = Array.from({ length: columns }, (_, column) => last - columns + 1 + column);
  const rows = nodes.map((node) => [badge(node), ...indexes.map((index) => drawEntry(node, index, isNarrow, noOp)),
    hasProcess(node) ? `${node.commit}` : "–"]);
  const samples = [["committed", texts().committed], ["", words.notCommitted], ["not-durable", texts().notDurable]];
  const legend = samples.map(([className, text]) =>
    element("span", {}, element("i", { class: `entry term-1 ${className}` }), text));
  return [panel(words.logs, table(["", ...indexes.map(String), words.commitIndex], rows, "log-rows"),
    element("p", { class: "key" }, ...legend, element("span", {}, words.boldIsTerm),
      element("span", {}, words.noOpKey(isNarrow ? "·" : noOp))))];
}

/**
 * Each node's latest writes, in its memory and on its disk.
 * @param {Moment} moment
 */
export function drawDisks(moment) {
  const words = viewTexts();
  const rows = members(moment).map((node) => {
    const writes = commands(node).slice(-WRITES_SHOWN).map((entry) => ({ ...entry, text: withNames(entry.text) }));
    const hasMemory = hasProcess(node) || node.state === "starting";
    /** @param {Entry} entry */
    const onDisk = ({ index, text }) => (index <= node.durable ? chip("done", `${text} ✓`)
      : chip(hasMemory ? "pending" : "unknown", `${text} `, hasMemory ? words.notFlushed : words.perhapsLost));
    const memory = hasMemory ? writes.map(({ text }) => chip("", text)) : [chip("refused", words.wiped)];
    const damage = node.isInDoubt || node.state === "gone" ? chip("refused", texts().logDamaged) : "";
    return [badge(node), element("div", { class: "memory" }, ...memory),
      element("div", { class: "disk" }, ...writes.map(onDisk), damage)];
  });
  return [table(["", words.memory, words.disk], rows, "disks"), drawRequests(moment, 3)];
}
