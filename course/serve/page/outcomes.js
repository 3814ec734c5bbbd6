// The banners above the diagram: lost writes, replaced log entries, the errors of programs, and advice.

import { settings } from "./connection.js";
import { conditionOf } from "./controls.js";
import { button, element } from "./elements.js";
import { hasConfirmedWrite } from "./exchanges.js";
import { nameOf } from "./history.js";
import { LABELS, onUse } from "./labels.js";
import { describeLostWrite, describeReplacedEntry } from "./notes.js";
import { say, showChildren, toBody } from "./parts.js";
import { wasConfirmedInIsolation } from "./rows.js";
import { uncommitted } from "./state.js";

/** @import { System } from "./controls.js" */
/** @import { EntryReplacement, LostWrite, Removal, Report } from "./history.js" */
/**
 * @typedef {object} Outcome
 * @property {string} id
 * @property {string} headline
 * @property {string} explanation
 * @property {Removal[]} removals The changes that have led to it.
 * @property {LostWrite} [write]
 */

const LOST_WRITES_MAX = 2;
/** A program gets this long to show its first state. */
const FIRST_STATE_MS = 3000;
/** @type {Record<string, string>} */
const SHOW_CALLS = {
  python: 'node.show({"role": role, "data": values})',
  typescript: "node.show({ role, data: values })",
  go: 'node.Show(Body{"role": role, "data": values})',
};

const outcomes = element("div", { id: "outcomes", role: "alert" });
const errors = element("div", { id: "errors", role: "alert" });
const advice = element("div", { id: "advice", role: "status" });
const unsolved = element("div", { id: "unsolved" });

export function drawBanners() {
  if (takeUnsolvedFlag()) unsolved.append(...drawUnsolved());
  return element("div", { id: "banners" }, errors, unsolved, outcomes, advice, uncommitted);
}

/** The ids of the banners that the learner has closed. @type {Set<string>} */
const dismissed = new Set();
/** Since when all nodes run without showing a state. @type {number | null} */
let statelessSince = null;
let hasShownKey = false;

/** @type {(id: string, kind: string, headline: string, text: (Node | string)[], buttons?: Node[]) => HTMLElement[]} */
function drawBanner(id, kind, headline, text, buttons = []) {
  if (dismissed.has(id)) return [];
  const dismiss = () => {
    dismissed.add(id);
    banner.remove();
  };
  const banner = element("div", { class: `banner ${kind}`, "data-id": id },
    element("div", {}, element("h2", {}, headline), element("p", {}, ...text)), ...buttons,
    button("×", dismiss, { class: "button quiet close", "aria-label": say("Dismiss", "Masquer") }));
  return [banner];
}

/** The book adds this flag to the address. It is removed, because it may be out of date after a reload. */
function takeUnsolvedFlag() {
  const address = new URL(location.href);
  const isSet = address.searchParams.has("unsolved");
  address.searchParams.delete("unsolved");
  if (isSet) history.replaceState(null, "", address);
  return isSet;
}

function drawUnsolved() {
  // The learner may have solved the lab since.
  onUse((label) => label === LABELS.restartAll && unsolved.replaceChildren());
  const headline = say("Your program has not passed its check yet", "Votre programme n'a pas encore réussi le TP");
  return drawBanner("unsolved", "", headline, [say("So it may not do what the lesson says.",
    "Il se peut donc qu'il ne fasse pas ce que dit la leçon.")]);
}

/**
 * The lost writes or, without any, the log entries that were replaced since the last fault or repair.
 * @type {(report: Report) => Outcome[]}
 */
export function findOutcomes({ lostWrites, notes: timedNotes }) {
  if (lostWrites.length > 0) {
    return lostWrites.slice(-LOST_WRITES_MAX).reverse().map((write) => {
      const removals = write.removal && write.stoppedHolders.length === 0 ? [write.removal] : [];
      const texts = describeLostWrite(write, wasConfirmedInIsolation(write));
      return { id: `${write.request} ${removals.length}`, ...texts, removals, write };
    });
  }
  const notes = timedNotes.map(({ note }) => note);
  const lastFault = notes.findLastIndex(({ kind }) => ["cut", "healed", "killed", "restarted"].includes(kind));
  const removals = notes.slice(lastFault + 1).filter((note) => note.kind === "entryReplaced");
  if (removals.length === 0) return [];
  const id = `${timedNotes[lastFault]?.at}`;
  return [{ id, headline: summarize(removals), explanation: describeReplacedEntry(removals[0]), removals }];
}

/** @param {EntryReplacement[]} replacements */
function summarize(replacements) {
  const names = [...new Set(replacements.map(({ process }) => nameOf(process)))].sort().join(", ");
  return replacements.some(({ wasCommitted }) => wasCommitted)
    ? say(`A committed entry was dropped on ${names}`, `Une entrée validée a été supprimée sur ${names}`)
    : say(`Only uncommitted entries were dropped, on ${names}`, `Seules des entrées non validées ont quitté ${names}`);
}

/** @param {Removal} removal */
function labelOfEvidence({ cause, suspects }) {
  if (cause) return say("Show that message", "Voir ce message");
  if (suspects.length > 0) return say("Show these messages", "Voir ces messages");
  return say("Show the change", "Voir le changement");
}

/** @type {(all: Outcome[], reveal: (outcome: Outcome) => void) => void} */
export function showOutcomes(all, reveal) {
  showChildren(outcomes, all.flatMap((outcome) => {
    const { id, headline, explanation, removals: [removal], write } = outcome;
    const label = removal ? labelOfEvidence(removal) : say("Follow the write", "Suivre l'écriture");
    const evidence = button(label, () => reveal(outcome), { class: "button" });
    return drawBanner(id, write ? "wrong" : "", headline, [explanation], [evidence]);
  }));
}

/** Shows why programs have crashed or are stuck, and what to add to one that shows no state. @param {System} system */
export function showProblems(system) {
  showChildren(errors, system.nodes.flatMap(({ name, stuckAt, error }) => {
    const place = stuckAt && `${say(`${name} is stuck at`, `${name} est bloqué à la ligne`)} ${stuckAt}`;
    const text = [place, error].filter(Boolean).join("\n\n");
    return text ? element("pre", { class: "error", "data-process": name, tabindex: 0 }, text) : [];
  }));
  hasShownKey ||= system.nodes.some(({ shown }) => Object.keys(toBody(toBody(shown).data)).length > 0);
  if (system.nodes.length > 1 && system.nodes.every(lacksState)) statelessSince ??= performance.now();
  else statelessSince = null;
  const isDue = statelessSince !== null && performance.now() - statelessSince > FIRST_STATE_MS;
  showChildren(advice, isDue ? drawAdvice(system.codeLanguage ?? "python") : []);
}

/** @param {System["nodes"][number]} process */
function lacksState(process) {
  const { data, values, log } = toBody(process.shown);
  const hasStore = ["registers", "store", "raft"].includes(settings.page);
  // A starter in Go shows an empty variable if the learner keeps the keys elsewhere.
  const showsData = data && (hasShownKey || !hasConfirmedWrite());
  return hasStore && conditionOf(process) === "running" && !showsData && !values && !log;
}

/** @param {string} codeLanguage */
function drawAdvice(codeLanguage) {
  const headline = say("Your program does not show its data", "Votre programme ne montre pas ses données");
  return drawBanner("advice", "", headline, [
    say("So this page cannot notice a lost write. At the start and after each change, call ",
      "Cette page ne peut donc pas remarquer une écriture perdue. Au démarrage et après chaque changement, appelez "),
    element("code", {}, SHOW_CALLS[codeLanguage]),
    say(", where the role is “leader” or “follower”.", ", où le rôle est « leader » ou « follower »."),
  ]);
}
