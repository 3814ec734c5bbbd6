// The live sequence diagram of `archipel lab up`, with the choice of what it follows.
//
// While it is live, it draws only the latest rows. Scrolling back, choosing a message or losing a write freezes it: it
// then draws a snapshot, as far back as the learner scrolls, while the system and its history go on.

import { Sequence } from "../../../simulator/player/page/sequence.js";
import { settings } from "./connection.js";
import { areLinked } from "./controls.js";
import { drawDetails } from "./details.js";
import { button, element } from "./elements.js";
import { chooseExchange, makeExchangesFollowable, markLostExchanges } from "./exchanges.js";
import { formatTime, record, refreshHistory, rowsByTime } from "./history.js";
import { onUse } from "./labels.js";
import { drawBanners, findOutcomes, showOutcomes } from "./outcomes.js";
import { outputPanel } from "./output.js";
import { say, showChildren } from "./parts.js";
import { filterRows, findRowsOf, joinRows, messagesOf, toDiagram } from "./rows.js";

/** @import { Process } from "./controls.js" */
/** @import { HistoryRow, Message } from "./history.js" */
/** @import { Outcome } from "./outcomes.js" */
/** @import { Filter, JoinedRow } from "./rows.js" */

const LIVE_ROWS_MAX = 40;
/** So many rows of the history are enough to fill the live view, although broadcasts are joined. */
const LIVE_HISTORY_MAX = 8 * LIVE_ROWS_MAX;
/** A frozen view draws so many more rows each time that the learner reaches its top. */
const FROZEN_ROWS_STEP = 150;
const CHOICES_MAX = 30;
/** Scrolling further back than so many pixels freezes the diagram. */
const SCROLL_TOLERANCE = 30;
/** Where a row that is revealed ends in the visible part: most of it is for what has led there. */
const REVEALED_SHARE = 0.88;
const hasClientLane = !settings.isProject || settings.page === "replicas";

/** The rows when the view was frozen; null while it is live. @type {HistoryRow[] | null} */
let snapshot = null;
/** How many of its last rows are drawn, and whether there are earlier ones. */
let frozenRowCount = 0;
let hasEarlierRows = false;
/** The number of the row whose details are open. @type {number | null} */
let selected = null;
/** The id of the request whose messages stand out. @type {number | null} */
let followed = null;
/** @type {Filter} */
let filter = null;
/** True if the page, and not the learner, has chosen the filter. It then ends when the view is live again. */
let isFilterTemporary = false;
/** @type {Outcome[]} */
let outcomes = [];
/** The losses for which the view has stopped by itself. @type {Set<string>} */
const revealed = new Set();
/** @type {HTMLElement[]} */
let heads = [];
/** A click needs the same element from its beginning to its end, so nothing is drawn meanwhile. */
let isPointerDown = false;
let drawnVersion = "";

const host = element("div", { id: "sequence" });
const details = element("div", { id: "details", class: "drawer", tabindex: 0, hidden: true });
const status = element("small", { id: "diagram-status", role: "status" });
const freezeButton = button("", () => (snapshot ? goLive() : freeze()), { id: "freeze" });
const filterMenu = element("select",
  { id: "follow", "aria-label": say("What to follow", "Que suivre"), onchange: chooseFilter });
const sequence = new Sequence(host, select,
  { isLive: true, headings: () => ({ title: "", time: say("Time", "Temps") }), formatTime });

function chooseFilter() {
  const [by, ...words] = filterMenu.value.split(" ");
  filter = by ? /** @type {Filter} */ ({ by, name: words.join(" ") }) : null;
  isFilterTemporary = false;
  draw();
}

/** Offers the latest keys or tasks, the processes, and the types of messages. */
function offerFilters() {
  const messages = [...record.rows.values()].flatMap(messagesOf).reverse();
  const subjects = settings.page === "queue" ? say("A task", "Une tâche") : say("A key", "Une clé");
  const groups = [
    { by: "subject", label: subjects, names: messages.flatMap(({ subject }) => subject ?? []) },
    { by: "changes", label: say("Its changes", "Ses changements"), names: [] },
    { by: "process", label: say("A process", "Un processus"), names: record.names },
    { by: "kind", label: say("A type", "Un type"), names: messages.map(({ kind }) => kind) },
  ].flatMap(({ by, label, names }) => {
    const offered = [...new Set([...(filter?.by === by ? [filter.name] : []), ...names])].slice(0, CHOICES_MAX).sort();
    const verb = by === "changes" ? say("Changes of", "Changements de") : say("Follow", "Suivre");
    const options = offered.map((name) => element("option", { value: `${by} ${name}` }, `${verb} ${name}`));
    return options.length > 0 ? element("optgroup", { label }, ...options) : [];
  });
  showChildren(filterMenu, [element("option", { value: "" }, say("All messages", "Tous les messages")), ...groups]);
  filterMenu.value = filter ? `${filter.by} ${filter.name}` : "";
}

/**
 * The last rows, back to a little before the first one that stands out.
 * @type {(rows: JoinedRow[], marked: Set<number>) => JoinedRow[]}
 */
function chooseFrozenRows(rows, marked) {
  const first = rows.findIndex(({ number, message }) =>
    number === selected || marked.has(number) || (followed !== null && message?.request === followed));
  frozenRowCount = Math.max(frozenRowCount, FROZEN_ROWS_STEP, first < 0 ? 0 : rows.length - first + LIVE_ROWS_MAX);
  hasEarlierRows = rows.length > frozenRowCount;
  return rows.slice(-frozenRowCount);
}

function onScroll() {
  if (!snapshot && sequence.distanceFromEnd() > SCROLL_TOLERANCE) {
    freeze();
  } else if (snapshot && hasEarlierRows && sequence.scroller.scrollTop < SCROLL_TOLERANCE) {
    frozenRowCount += FROZEN_ROWS_STEP;
    draw();
  }
}

function draw() {
  const all = snapshot ?? rowsByTime();
  const marked = new Set(outcomes.flatMap(({ removals }) => removals).flatMap((removal) => findRowsOf(all, removal)));
  const matching = filterRows(all, filter, marked);
  const rows = snapshot ? chooseFrozenRows(joinRows(matching, marked), marked)
    : joinRows(matching.slice(-LIVE_HISTORY_MAX), marked).slice(-LIVE_ROWS_MAX);
  const chosen = rows.find(({ number }) => number === selected);
  const content = chosen ? drawDetails(chosen) : [];
  details.hidden = content.length === 0;
  details.replaceChildren(
    button("×", () => select(null), { class: "button quiet close", "aria-label": say("Close", "Fermer") }), ...content);
  freezeButton.textContent = snapshot ? say("Back to live", "Revenir au direct") : say("Freeze", "Figer");
  freezeButton.className = snapshot ? "button main" : "button";
  showChildren(status, rows.length === 0 ? [new Text(say("No messages yet.", "Pas encore de messages."))] : []);
  const lanes = hasClientLane ? ["Clients", ...heads] : heads;
  sequence.show({ lanes, ...toDiagram(rows, { followed, marked }, hasClientLane) },
    { step: selected ?? Infinity, nodes: [] });
}

function freeze() {
  snapshot = rowsByTime();
  draw();
}

function goLive() {
  snapshot = null;
  frozenRowCount = 0;
  selected = null;
  followed = null;
  if (isFilterTemporary) setFilter(null);
  chooseExchange(null);
  sequence.scroller.scrollTop = sequence.scroller.scrollHeight;
  draw();
}

/** @param {Filter} temporary */
function setFilter(temporary) {
  filter = temporary;
  isFilterTemporary = temporary !== null;
  offerFilters();
}

/** @param {number | null} number */
function select(number) {
  snapshot ??= rowsByTime();
  selected = number;
  draw();
  const row = /** @type {HTMLElement | null} */ (host.querySelector("[aria-current]"));
  row?.focus({ preventScroll: true });
  if (row && row.getBoundingClientRect().top < sequence.head.getBoundingClientRect().bottom) {
    sequence.scrollTo(row, REVEALED_SHARE);
  }
}

/** Freezes the view, and scrolls to the last row that matches a selector. @param {string} selector */
function freezeAt(selector) {
  freeze();
  const target = [...host.querySelectorAll(selector)].at(-1);
  if (target) sequence.scrollTo(target, REVEALED_SHARE);
  else {
    status.textContent = say("This message is not in the history: it is too old, or never reached a node.",
      "Ce message n'est pas dans l'historique : il est trop ancien, ou n'a atteint aucun nœud.");
  }
}

/** Highlights the messages of a request. @param {(request: Message) => boolean} matches */
async function followRequest(matches) {
  // The request may have been answered since the last poll.
  await refreshHistory().catch(() => null);
  followed = rowsByTime().findLast(({ message }) => message && matches(message))?.message?.id ?? null;
  selected = null;
  setFilter(null);
  freezeAt(".event.followed");
}

/**
 * Shows the changes of a lost write's key, and scrolls to where the write or a log entry was removed.
 * @type {(outcome: Outcome, opensDetails: boolean) => void}
 */
function reveal({ write, removals: [removal] }, opensDetails) {
  if (!removal) {
    followRequest(({ id }) => id === write?.request);
    return;
  }
  followed = null;
  selected = opensDetails ? (findRowsOf(rowsByTime(), removal).at(-1) ?? null) : null;
  setFilter(write ? { by: "changes", name: write.key } : null);
  freezeAt(opensDetails ? "[aria-current]" : ".marked");
}

function drawLegend() {
  const keys = [
    ["leader", say("leader at that time", "leader à ce moment")],
    ["isolated", say("cut off", "coupé des autres")],
    ["changed", say("change of state", "changement d'état")],
  ];
  return element("div", { id: "legend" },
    ...keys.map(([kind, text]) => element("small", {}, element("i", { class: kind }), text)));
}

/** The part of the page with the diagram. @param {HTMLElement} network The buttons that split and heal it. */
export function drawDiagram(network) {
  sequence.scroller.addEventListener("scroll", onScroll);
  host.addEventListener("pointerdown", () => {
    isPointerDown = true;
  });
  for (const type of ["pointerup", "pointercancel", "pointerleave"]) {
    host.addEventListener(type, () => {
      isPointerDown = false;
    });
  }
  // A learner who goes on after a loss wants to see what happens next.
  onUse(() => isFilterTemporary && goLive());
  makeExchangesFollowable((tag) => followRequest((message) => message.tag === tag));
  const tools = element("div", { id: "diagram-tools", class: "row" }, network, drawLegend(), filterMenu, freezeButton);
  return element("section", { id: "diagram", "aria-label": "Messages" },
    drawBanners(), host, status, details, outputPanel, tools);
}

/**
 * Sets the processes, and the elements that head their lanes.
 * @type {(all: Process[], theirHeads: HTMLElement[]) => void}
 */
export function showLanes(all, theirHeads) {
  const isFirst = heads.length === 0;
  heads = theirHeads;
  record.names = all.map(({ name }) => name);
  record.peerCounts = all.map((one) => all.filter((other) => areLinked(one, other)).length);
  if (isFirst) draw();
}

/** Fetches the history, and shows it. */
export async function refreshDiagram() {
  if (heads.length === 0) return;
  // The poll of the processes reports a system that has stopped.
  const report = await refreshHistory().catch(() => null);
  if (!report) return;
  outcomes = findOutcomes(report);
  showOutcomes(outcomes, (outcome) => reveal(outcome, true));
  const lost = report.lostWrites.filter(({ stoppedHolders }) => stoppedHolders.length === 0);
  markLostExchanges(lost.flatMap(({ tag }) => tag ?? []));
  if (isPointerDown) return;
  // New options would close a menu that is open.
  if (document.activeElement !== filterMenu) offerFilters();

  const loss = outcomes.find(({ id, write, removals }) => write && removals.length > 0 && !revealed.has(id));
  const version = JSON.stringify([record.beganAt, record.revision, outcomes.map(({ id }) => id)]);
  if (loss) {
    for (const { id } of outcomes) revealed.add(id);
    // A learner who has frozen the view is reading it.
    if (!snapshot) reveal(loss, false);
  } else if (!snapshot && version !== drawnVersion) {
    drawnVersion = version;
    draw();
  }
}
