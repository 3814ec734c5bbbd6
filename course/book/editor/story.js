// The events of a failed check as a sequence diagram, and as marks on the program's lines.
// `docs/learn/lab-check.md` describes the typed story.

import { create, texts } from "./texts.js";

/**
 * @import { Arrow, Diagram, RichText, Row } from "../../../simulator/player/page/sequence.js"
 * @typedef {{ file: string, line: number }} Place
 * @typedef {{ field: string | null, expected: string, actual: string }} Comparison
 * @typedef {object} StoryEvent
 * @property {"message" | "disk" | "powerCut" | "restart" | "fault"} kind
 * @property {"context" | "evidence" | "violation"} role
 * @property {number} atMs
 * @property {number} omittedBefore
 * @property {string} [from]
 * @property {string} [to]
 * @property {string} [node]
 * @property {string} [label]
 * @property {Record<string, unknown> | null} [body]
 * @property {boolean} [lost]
 * @property {Place | null} [sentBy]
 * @typedef {object} Story
 * @property {string} conclusion
 * @property {string | null} guarantee
 * @property {string | null} details
 * @property {Comparison | null} comparison
 * @property {(Place & { action: string })[]} lines
 * @property {string[]} parties
 * @property {StoryEvent[]} events
 * @property {string[]} clues
 */

// The player's files are beside the editor's folder. They are loaded early, because the server may end at any time.
document.head.append(create("link", { rel: "stylesheet", href: new URL("../sequence.css", import.meta.url) }));
/** @type {typeof import("../../../simulator/player/page/sequence.js")} */
const { Sequence } = await import(new URL("../sequence.js", import.meta.url).href);

/** These fields only connect a reply to its request. */
const UNSHOWN_FIELDS = ["type", "msg_id", "in_reply_to"];
/** The times matter in a story in which a timer can have run. */
const TIMED_MS_MIN = 100;
const NOTE_CHARACTERS_MAX = 70;
/** A diagram with more lanes needs more of the width, and has short names for them. */
export const NARROW_LANES_MAX = 3;

/** The editor shows only the main file. @param {Place | null | undefined} place */
const lineOf = (place) => (place?.file.startsWith("main.") ? place.line : undefined);

/** The line that the story names first in the main file. @param {Story} story */
export const findDecisiveLine = ({ lines }) => lines.map(lineOf).find(Boolean);

/** @param {number} ms */
export const formatSeconds = (ms) =>
  `${(ms / 1000).toLocaleString(texts.lang, { minimumFractionDigits: 3, useGrouping: false })}\u00a0s`;

/**
 * The type of a message and its fields, with the compared value in its colour.
 * @type {(e: StoryEvent, c: Comparison | null) => Exclude<RichText, string>}
 */
function describeMessage({ body, label = "", role }, comparison) {
  if (!body || label.includes("…") || typeof body.type !== "string") return [label];
  const fields = Object.entries(body).filter(([name]) => !UNSHOWN_FIELDS.includes(name));
  const isCompared = (/** @type {string} */ name) => name === comparison?.field;
  // A narrow diagram cuts off the end of a label.
  fields.sort(([one], [other]) => Number(isCompared(other)) - Number(isCompared(one)));
  /** @type {Exclude<RichText, string>} */
  const parts = [{ text: body.type, kind: "code" }];
  for (const [index, [name, value]] of fields.entries()) {
    const text = JSON.stringify(value);
    parts.push(`${index > 0 ? "," : ""} ${name} `);
    if (isCompared(name) && role === "violation") parts.push({ text, kind: "bad" });
    else parts.push({ text, kind: isCompared(name) && text === comparison?.expected ? "good" : "strong" });
  }
  return parts;
}

/** With several nodes, the learner's is the only one whose lines send messages. @param {Story} story */
function nameLanes({ parties, events }) {
  const nodes = parties.filter((name) => /^n\d+$/.test(name));
  const senders = new Set(events.flatMap(({ from, sentBy }) => (sentBy ? [from] : [])));
  const own = nodes.length === 1 ? nodes : [...senders];
  const hasRoom = parties.length <= NARROW_LANES_MAX;
  return parties.map((name) => {
    const isOwn = own.length === 1 && name === own[0];
    if (isOwn) return hasRoom ? `${texts.yourNode} ${name}` : `${name} (${texts.you})`;
    if (name === "disk") return texts.disk;
    return /^c\d+$/.test(name) && hasRoom ? `${texts.client} ${name}` : name;
  });
}

/**
 * Equal messages to several receivers share a row.
 * @type {(previous: StoryEvent | undefined, e: StoryEvent) => boolean}
 */
function isSameBroadcast(previous, event) {
  if (previous?.kind !== "message" || previous.to === event.to || event.omittedBefore > 0) return false;
  const essence = (/** @type {StoryEvent} */ { from, atMs, label, role, sentBy }) =>
    JSON.stringify([from, atMs, label, role === "violation", sentBy]);
  return essence(previous) === essence(event);
}

/** What two copies of a message have in common. @param {StoryEvent} event */
const contentOf = ({ from, to, body }) => JSON.stringify([from, to, { ...body, msg_id: null }]);

/** True if the program has received the same message before. @type {(events: StoryEvent[], step: number) => boolean} */
function isRepeated(events, step) {
  const { kind, role, body, sentBy, lost } = events[step];
  if (kind !== "message" || role !== "evidence" || !body || sentBy || lost) return false;
  return events.slice(0, step).some((earlier) => !earlier.lost && contentOf(earlier) === contentOf(events[step]));
}

/** @type {(request: StoryEvent, next: StoryEvent | undefined) => boolean} */
const isAnsweredWrongly = ({ from, body }, next) => next?.role === "violation" && next.omittedBefore === 0
  && next.to === from && body?.msg_id !== undefined && next.body?.in_reply_to === body.msg_id;

/** @type {(story: Story, showLine: (line: number) => void) => Diagram} */
function layOut(story, showLine) {
  const { parties, events, comparison, details } = story;
  /** @type {Row[]} */
  const rows = [];
  /** @type {Arrow[]} */
  const arrows = [];
  const down = new Set();
  for (const [step, event] of events.entries()) {
    const { kind, role, atMs: at, omittedBefore, node } = event;
    if (omittedBefore > 0) {
      rows.push({ step: -1, lane: null, text: texts.omittedMessages(omittedBefore), kind: "omitted" });
    }
    if (kind === "powerCut") down.add(node);
    if (kind === "restart") down.delete(node);
    const conditions = parties.map((name) => (down.has(name) ? ["down"] : []));
    if (kind !== "message" && kind !== "disk") {
      const text = event.label ?? `${node} ${kind === "powerCut" ? texts.losesPower : texts.startsAgain}`;
      rows.push({ step, at, lane: null, text: text.replaceAll("`", ""), conditions });
      continue;
    }
    const from = parties.indexOf(event.from ?? "");
    const to = parties.indexOf(event.to ?? "");
    const line = lineOf(event.sentBy);
    const isWrong = role === "violation";
    const badge = line ? { text: `${texts.line} ${line}`, value: line, onClick: () => showLine(line) } : undefined;
    const arrowKind = isWrong ? "wrong" : line ? "of-program" : "of-others";
    if (!isSameBroadcast(events[step - 1], event)) {
      const text = describeMessage(event, comparison);
      if (isRepeated(events, step)) text.push(" · ", { text: texts.again, kind: "strong" });
      const isMarked = isWrong || isAnsweredWrongly(event, events[step + 1]);
      rows.push({ step, at, lane: from, text, badge, isMarked, conditions, kind: role });
    }
    const row = rows.length - 1;
    arrows.push({ from, to, start: row, end: row, isLost: event.lost, kind: event.lost ? "lost" : arrowKind });
  }
  if (!rows.some(({ isMarked }) => isMarked)) {
    const text = details === null ? texts.failsHere : texts.stopsHere;
    rows.push({ step: -1, lane: null, text, isFailure: true, isMarked: true });
  }
  return { lanes: nameLanes(story), rows, arrows };
}

/**
 * A click on an arrow goes to the line that sent it.
 * @type {(host: HTMLElement, story: Story, showLine: (line: number) => void) => void}
 */
export function drawDiagram(host, story, showLine) {
  const { events } = story;
  function showSender(/** @type {number} */ step) {
    const line = lineOf(events[step]?.sentBy);
    if (line) showLine(line);
  }
  const isTimed = events[events.length - 1].atMs - events[0].atMs >= TIMED_MS_MIN;
  const sequence = new Sequence(host, showSender, isTimed ? { formatTime: formatSeconds } : {});
  Object.assign(sequence.scroller, { tabIndex: 0, role: "group", ariaLabel: texts.diagram });
  sequence.show(layOut(story, showLine));
}

/**
 * What stands beside each line that the story names. The first is only a lead, unless it has crashed or has sent the
 * wrong message.
 * @type {(story: Story) => import("./rows.js").LineMark[]}
 */
export function listMarks(story) {
  const { lines, events, comparison, details } = story;
  const decisive = findDecisiveLine(story);
  const offending = lineOf(events.find(({ role }) => role === "violation")?.sentBy);
  // The details of a crash begin by quoting the error.
  const error = /^ {2}(.*)/.exec(details ?? "")?.[1];
  /** @type {Map<number, string>} */
  const notes = new Map();
  for (const { action, ...place } of lines) {
    const line = lineOf(place);
    if (!line || notes.has(line)) continue;
    const values = comparison && line === offending ? texts.sentInstead(comparison.actual, comparison.expected) : "";
    const told = values && values.length <= NOTE_CHARACTERS_MAX ? values : action;
    const note = (line === decisive && error) || told.replaceAll("`", "");
    notes.set(line, note.length > NOTE_CHARACTERS_MAX ? `${note.slice(0, NOTE_CHARACTERS_MAX)}…` : note);
  }
  return [...notes].map(([line, note]) => {
    if (line !== decisive) return { line, note, isDecisive: false };
    const isAtFault = line === offending || error !== undefined;
    return { line, note: `${isAtFault ? "✗" : texts.lookHere} ${note}`, isDecisive: true };
  });
}
