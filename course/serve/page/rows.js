// Filters the rows of the history, and turns them into the rows and arrows that the player's sequence diagram draws.

import { formatTime, nameOf, record } from "./history.js";
import { describeEvent, describeSuspects, isFailure } from "./notes.js";
import { ROLES, say } from "./parts.js";

/** @import { Change, Group, HistoryRow, Message, Removal } from "./history.js" */
/** @import { Arrow, Change as DrawnChange, RichText, Row } from "../../../simulator/player/page/sequence.js" */
/** @typedef {{ by: "subject" | "changes" | "process" | "kind", name: string } | null} Filter Null lets all pass. */
/** @typedef {HistoryRow & { messages?: Message[], until?: number }} JoinedRow A broadcast, and its last time. */
/**
 * @typedef {object} Emphasis
 * @property {number | null} followed The id of the request whose messages stand out.
 * @property {Set<number>} marked The numbers of the rows that removed a write or a log entry, or may have.
 */

const FOLDED_KINDS_MAX = 4;
const CHANGE_LINES_MAX = 4;
/** The page itself keeps asking these, so their repetitions say nothing about the system. */
const PAGE_POLLS = /^(who|dead_letters|audit)(_ok)?$/;
/** The messages of a broadcast are sent within so many microseconds, and other rows may come between them. */
const BROADCAST_US = 100_000;
const BROADCAST_ROWS_MAX = 20;
export const FATES = {
  sent: "",
  held: say("held back by the cut", "retenu par la coupure"),
  lost: say("receiver is gone", "destinataire absent"),
  late: say("arrives late", "arrive en retard"),
};

/** @type {(messages: Message[]) => string} */
export const describeRoute = (messages) =>
  `${nameOf(messages[0].from)} → ${messages.map(({ to }) => nameOf(to)).join(", ")}`;

/** @type {(row: HistoryRow) => Message[]} */
export const messagesOf = ({ message, fold = [] }) => (message ? [message] : fold.map(({ last }) => last));

/**
 * Faults always pass, because they explain the gaps between messages.
 * @type {(rows: HistoryRow[], filter: Filter, marked: Set<number>) => HistoryRow[]}
 */
export function filterRows(rows, filter, marked) {
  if (!filter) return rows;
  if (filter.by === "subject") return followSubject(rows, filter.name, marked);
  if (filter.by === "changes") return followChanges(rows, filter.name, marked);
  /** @param {Message} message */
  const passes = ({ from, to, kind }) =>
    (filter.by === "kind" ? [kind] : [nameOf(from), nameOf(to)]).includes(filter.name);
  return rows.flatMap((row) => {
    if (row.fold) {
      const fold = row.fold.filter(({ last }) => passes(last));
      return fold.length > 0 ? { ...row, fold } : [];
    }
    if (row.state) return filter.by === "process" && nameOf(row.state.process) === filter.name ? row : [];
    return !row.message || passes(row.message) ? row : [];
  });
}

/**
 * The rows that name or change a key or a task, the rest of their requests, and the changes of roles.
 * @type {(rows: HistoryRow[], subject: string, marked: Set<number>) => HistoryRow[]}
 */
function followSubject(rows, subject, marked) {
  /** @param {Message} message */
  const names = (message) => message.subject === subject || message.body.includes(JSON.stringify(subject));
  const requests = new Set(rows.map(({ message }) => (message && names(message) ? message.request : null)));
  requests.delete(null);
  return rows.filter((row) => isTurningPoint(row, subject, marked)
    || (row.message && (names(row.message) || requests.has(row.message.request))));
}

/**
 * The short story of a key: what has changed it or a role, and the replies to the clients that have written it.
 * @type {(rows: HistoryRow[], key: string, marked: Set<number>) => HistoryRow[]}
 */
function followChanges(rows, key, marked) {
  const writes = new Set(rows.flatMap(({ message }) =>
    (message?.from === null && message.subject === key && message.kind !== "read" ? message.id : [])));
  /** @param {Message} message */
  const isOfWriter = ({ from, to, request }) => (from === null || to === null) && writes.has(request ?? -1);
  return rows.filter((row) => isTurningPoint(row, key, marked) || (row.message && isOfWriter(row.message)));
}

/** @type {(row: HistoryRow, subject: string, marked: Set<number>) => boolean} */
function isTurningPoint({ number, message, state, note }, subject, marked) {
  const changes = (message ?? state)?.changes ?? [];
  return Boolean(note) || marked.has(number) || changes.some(({ name }) => name === subject || name === "role");
}

/**
 * Makes one row of each broadcast, and one of adjacent folds.
 * @type {(rows: HistoryRow[], marked: Set<number>) => JoinedRow[]}
 */
export function joinRows(rows, marked) {
  /** @type {JoinedRow[]} */
  const joined = [];
  for (const row of rows) {
    const { message } = row;
    const fold = row.fold?.filter(({ last }) => !PAGE_POLLS.test(last.kind));
    if (fold?.length === 0) continue;
    const last = joined.at(-1);
    const broadcast = message && findBroadcast(joined.slice(-BROADCAST_ROWS_MAX), row, message, marked);
    if (message && broadcast) {
      broadcast.messages?.push(message);
      broadcast.until = row.at;
    } else if (fold && last?.fold) {
      last.fold = [...last.fold, ...fold];
    } else {
      joined.push({ ...row, fold, messages: message && [message] });
    }
  }
  return joined;
}

/**
 * The earlier row to which a message can be added. It never moves above a change of its receiver.
 * @type {(rows: JoinedRow[], row: HistoryRow, message: Message, marked: Set<number>) => JoinedRow | undefined}
 */
function findBroadcast(rows, { at, number }, message, marked) {
  const lastChange = rows.findLastIndex(({ state, messages = [] }) =>
    state?.process === message.to || messages.some(({ to, changes }) => to === message.to && changes.length > 0));
  return rows.slice(lastChange + 1).findLast((earlier) => at - earlier.at < BROADCAST_US
    && marked.has(earlier.number) === marked.has(number) && continuesBroadcast(message, earlier.messages ?? []));
}

/** @type {(message: Message, earlier: Message[]) => boolean} */
function continuesBroadcast({ from, to, label, fate, request }, earlier) {
  return from !== null && to !== null && from !== to && earlier.length > 0 && earlier.every((other) =>
    other.from === from && other.to !== to && other.to !== null && other.to !== from && other.label === label
      && other.request === request && (other.fate === "late") === (fate === "late"));
}

/**
 * The numbers of the rows that show a removal: its message, or else all possible ones and the change itself.
 * @type {(rows: HistoryRow[], removal: Removal) => number[]}
 */
export function findRowsOf(rows, removal) {
  const { cause, suspects, process } = removal;
  const ids = cause ? [cause.id] : suspects;
  // A message that was held back has a second row where it arrives.
  const arrivals = new Map(rows.flatMap(({ number, message }) =>
    (message && ids.includes(message.id) ? [[message.id, number]] : [])));
  /** @param {Change} change */
  const isRemoval = ({ name, old }) =>
    ("key" in removal ? name === removal.key && old === removal.old : name === `log[${removal.index}]` && old !== null);
  const change = !cause && rows.findLast(({ state }) => state?.process === process && state.changes.some(isRemoval));
  return [...arrivals.values(), ...(change ? [change.number] : [])];
}

/** @param {Group[]} groups */
function describeFold(groups) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (const { count, last } of groups) {
    const name = last.fate === "sent" ? last.kind : `${last.kind} (${FATES[last.fate]})`;
    counts.set(name, count + (counts.get(name) ?? 0));
  }
  const parts = [...counts].map(([name, count]) => `${count} × ${name}`);
  if (parts.length > FOLDED_KINDS_MAX) parts.splice(FOLDED_KINDS_MAX, Infinity, "…");
  return say("Repeated: ", "Répétitions : ") + parts.join(", ");
}

/** @type {(change: Change) => Exclude<RichText, string>} */
export function describeChange({ part, name, old, new: value }) {
  const subject = old ? `${name} = ${old}` : name;
  if (value === null) return [{ text: say(`${subject} erased`, `${subject} effacé`), kind: "bad" }];
  // The command of a log entry is unknown until an `append` has carried it.
  if (old === null && value === "") return [`+ ${name}`];
  if (old === "" || value === "") return [say(`${name} replaced`, `${name} remplacé`)];
  if (old === null) return [`${name} = `, { text: value, kind: "strong" }];
  if (part === "field" && name === "role") {
    return [`${ROLES.get(old) ?? old} → `, { text: ROLES.get(value) ?? value, kind: "strong" }];
  }
  return [`${name}${part === "field" ? "" : ":"} ${old}\u00a0→\u00a0`, { text: value, kind: "strong" }];
}

/** @type {(lane: number, changes: Change[], isMarked: boolean) => DrawnChange[]} */
function drawChanges(lane, changes, isMarked) {
  if (changes.length === 0) return [];
  const roles = changes.filter(({ part, name }) => part === "field" && name === "role");
  const lines = [...roles, ...changes.filter((change) => !roles.includes(change))].map(describeChange);
  if (lines.length > CHANGE_LINES_MAX) lines.splice(CHANGE_LINES_MAX - 1, Infinity, ["…"]);
  if (isMarked) return [{ lane, lines, kind: "bad" }];
  return [{ lane, lines, kind: roles.at(-1)?.new === "leader" ? "good" : "" }];
}

/** What is unusual about the way of some messages, if anything. @param {Message[]} messages */
function describeFates(messages) {
  const [{ fate, sentAt }] = messages;
  if (fate === "late" && sentAt !== null) {
    return [say(`sent at ${formatTime(sentAt)}, arrives late`, `envoyé à ${formatTime(sentAt)}, arrive en retard`)];
  }
  if (messages.every((message) => message.fate === fate)) return fate === "sent" ? [] : [FATES[fate]];
  return /** @type {const} */ (["held", "lost"]).flatMap((unusual) => {
    const receivers = messages.filter((message) => message.fate === unusual).map(({ to }) => nameOf(to)).join(", ");
    return receivers ? `${say("to", "vers")} ${receivers}${say(":", " :")} ${FATES[unusual]}` : [];
  });
}

/** @type {(messages: Message[], isSuspect: boolean, isMarked: boolean) => RichText} */
function describeMessages(messages, isSuspect, isMarked) {
  const [{ label }] = messages;
  const [type] = label.split(" ");
  const remarks = [...describeFates(messages), ...(isSuspect ? [say("a possible cause", "une cause possible")] : [])];
  const rest = [label.slice(type.length), ...remarks].join(" · ");
  return [{ text: `${describeRoute(messages)} `, kind: "unseen" }, { text: type, kind: "code" },
    isMarked ? { text: rest, kind: "bad" } : rest];
}

/**
 * For each row, the conditions of each process at that time. A process counts as isolated if it is cut off from more
 * than half of its peers.
 * @type {(rows: JoinedRow[]) => string[][][]}
 */
function findConditions(rows) {
  const changes = [...record.conditions].sort(([one], [other]) => one - other);
  const roles = record.names.map(() => "");
  let isolated = record.names.map(() => false);
  return rows.map((row) => {
    while (changes.length > 0 && changes[0][0] <= (row.until ?? row.at)) {
      const [[, change]] = changes.splice(0, 1);
      if (change.kind !== "cut") roles[change.process] = change.kind;
      else {
        isolated = record.peerCounts.map((peerCount, process) =>
          2 * change.links.filter(([from]) => from === process).length > peerCount);
      }
    }
    return roles.map((role, process) => (isolated[process] ? [role, "isolated"] : [role]));
  });
}

/** True if a node was cut off when it confirmed a write. @param {import("./history.js").LostWrite} write */
export function wasConfirmedInIsolation({ request, confirmedBy }) {
  const reply = [...record.rows.values()].find(({ message }) => message?.request === request && message.to === null);
  return reply !== undefined && findConditions([reply])[0][confirmedBy].includes("isolated");
}

/** @type {(rows: JoinedRow[], emphasis: Emphasis, hasClientLane: boolean) => { rows: Row[], arrows: Arrow[] }} */
export function toDiagram(rows, { followed, marked }, hasClientLane) {
  /** @param {number | null} process */
  const laneOf = (process) => (process === null ? 0 : process + Number(hasClientLane));
  /** @param {number | null} request */
  const emphasis = (request) => {
    if (followed === null) return "";
    return request === followed ? "followed" : "unrelated";
  };
  const suspects = new Set(rows.flatMap(({ state }) => state?.suspects ?? []));
  /** @type {Arrow[]} */
  const arrows = [];

  /** @type {(row: JoinedRow, index: number, isMarked: boolean) => Omit<Row, "step">} */
  function draw({ messages, fold = [], note, state }, index, isMarked) {
    if (note) {
      const kind = "request" in note ? emphasis(note.request) : "";
      return { lane: null, text: describeEvent(note), isFailure: isFailure(note), kind: `fault ${kind}` };
    }
    if (state) {
      const lane = laneOf(state.process);
      const text = state.suspects.length > 0 ? describeSuspects(state) : "";
      return { lane, text, changes: drawChanges(lane, state.changes, isMarked), kind: `own ${emphasis(null)}` };
    }
    if (!messages) return { lane: null, text: describeFold(fold), kind: `fold ${emphasis(null)}` };
    const [first] = messages;
    for (const { from, to, fate, request } of messages) {
      const isLost = fate === "held" || fate === "lost";
      const colour = from === null || to === null ? "of-client" : "of-node";
      const kind = [colour, isLost ? "lost" : fate, isMarked ? "wrong" : "", emphasis(request)].join(" ");
      const start = from === to ? index - 0.4 : index;
      arrows.push({ from: laneOf(from), to: laneOf(to), start, end: index, isLost, kind });
    }
    const isSuspect = messages.some(({ id, fate }) => fate !== "held" && suspects.has(id));
    return {
      lane: laneOf(first.from),
      text: describeMessages(messages, isSuspect, isMarked),
      changes: messages.flatMap(({ to, changes }) => drawChanges(laneOf(to), changes, isMarked)),
      kind: `${first.fate} ${emphasis(first.request)}`,
    };
  }

  const conditions = findConditions(rows);
  const drawn = rows.map((row, index) => {
    const isMarked = marked.has(row.number);
    // Rows of the same tenth of a second share their time, which the diagram then writes only once.
    const at = row.at - ((row.at - record.beganAt) % 100_000);
    const ofLanes = hasClientLane ? [[], ...conditions[index]] : conditions[index];
    return { step: row.number, at, isMarked, conditions: ofLanes, ...draw(row, index, isMarked) };
  });
  return { rows: drawn, arrows };
}
