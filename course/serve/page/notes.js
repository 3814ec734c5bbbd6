// Puts the history's notes and lost writes into words. Each sentence states only what was observed.

import { settings } from "./connection.js";
import { nameOf, record } from "./history.js";
import { say } from "./parts.js";

/** @import { Attribution, Cause, Era, LogEntry, SystemEvent } from "./history.js" */
/** @import { EntryReplacement, LostWrite, Removal } from "./history.js" */

const PREDICATES = {
  killed: say("was killed.", "a été tué."),
  crashed: say("has crashed.", "a planté."),
  restarted: say("restarts.", "redémarre."),
  paused: say("is paused.", "est en pause."),
  resumed: say("continues.", "reprend."),
  stuck: say("runs, but does not respond.", "tourne, mais ne répond plus."),
  responsive: say("responds again.", "répond de nouveau."),
};

/** @param {Era} era */
function describeEra(era) {
  if (!era) return "";
  return ` (${era.name === "term" ? say("term", "mandat") : say("epoch", "époque")} ${era.number})`;
}

/** A message as the subject of a sentence. @param {Cause} cause */
function describeCause({ kind, from, era, isLate }) {
  const sender = from === null ? say("from a client", "d'un client") : say("from ", "de ") + nameOf(from);
  const article = !isLate && /^[aeiou]/i.test(kind) ? "An" : "A";
  return say(`${article} ${isLate ? "late " : ""}${kind} ${sender}`, `Un ${kind} ${isLate ? "tardif " : ""}${sender}`)
    + describeEra(era);
}

/** Where a change with several possible causes came from. @param {Attribution} attribution */
export function describeSuspects({ suspects: { length: count }, mayBeTimer }) {
  const messages = count === 1 ? say("from the message above", "du message ci-dessus")
    : say(`from one of ${count} messages`, `de l'un de ${count} messages`);
  return mayBeTimer ? messages + say(", or from a timer", ", ou d'une minuterie") : messages;
}

/** Says what is known about the origin of a change that has no certain cause. @param {Attribution} attribution */
export function describeDoubt(attribution) {
  if (settings.isProject) {
    return say("This page only polls a project's state, so it cannot name the cause.",
      "Cette page ne relève l'état d'un projet que par moments, et ne peut donc pas nommer la cause.");
  }
  if (attribution.suspects.length === 0) {
    return say("No message is known to be the cause.", "Rien ne permet d'attribuer ce changement à un message.");
  }
  const origin = describeSuspects(attribution);
  return say(`The change came ${origin}: the program did not show its state after each message.`,
    `Le changement vient ${origin} : le programme n'a pas montré son état après chaque message.`);
}

/** @param {LogEntry} entry */
function describeEntry({ term, command }) {
  const what = command ? say(`“${command}”`, `« ${command} »`) : say("a command", "une commande");
  return what + describeEra({ name: "term", number: term });
}

/**
 * Names the two sides if the links are exactly those between them, and otherwise each link.
 * @param {number[][]} links
 */
function describeLinks(links) {
  /** @type {(from: number, to: number) => boolean} */
  const isListed = (from, to) => links.some((link) => link[0] === from && link[1] === to);
  const all = [...record.names.keys()];
  const sides = links[0].map((end) => all.filter((other) => isListed(end, other))).sort((a, b) => a.length - b.length);
  const isSplit = links.length === 2 * sides[0].length * sides[1].length
    && sides[0].every((one) => sides[1].every((other) => isListed(one, other) && isListed(other, one)));
  if (isSplit && sides[0].length === 1 && sides[1].length === all.length - 1 && all.length > 2) {
    return say(`between ${nameOf(sides[0][0])} and the others`, `entre ${nameOf(sides[0][0])} et les autres`);
  }
  if (isSplit) {
    const [small, large] = sides.map((side) =>
      (side.length > 1 ? `{${side.map(nameOf).join(", ")}}` : nameOf(side[0])));
    return say(`between ${small} and ${large}`, `entre ${small} et ${large}`);
  }
  const distinct = links.filter(([from, to]) => from < to || !isListed(to, from));
  return distinct.map(([from, to]) => `${nameOf(from)} ${isListed(to, from) ? "–" : "→"} ${nameOf(to)}`).join(", ");
}

/** @type {(event: SystemEvent) => string} */
export function describeEvent(event) {
  if ("links" in event) {
    const verb = event.kind === "cut" ? say("Network cut", "Réseau coupé") : say("Network healed", "Réseau rétabli");
    return `${verb} ${describeLinks(event.links)}.`;
  }
  const name = nameOf(event.process);
  if (event.kind !== "timedOut") return `${name} ${PREDICATES[event.kind]}`;
  return say(`${name} did not answer “${event.label}” in time. The client got an error, not a confirmation.`,
    `${name} n'a pas répondu à temps à « ${event.label} ». Le client a reçu une erreur, et non une confirmation.`);
}

/** @type {(event: SystemEvent) => boolean} */
export const isFailure = ({ kind }) => ["killed", "crashed", "stuck", "timedOut"].includes(kind);

/**
 * A sentence whose subject is the message that removed something, or else the node.
 * @type {(removal: Removal, what: string, successor: string | null) => string}
 */
function describeRemoval(removal, what, successor) {
  const deed = successor === null ? say(`erased ${what}`, `a effacé ${what}`)
    : say(`replaced ${what} with ${successor}`, `a remplacé ${what} par ${successor}`);
  const name = nameOf(removal.process);
  if (!removal.cause) return `${name} ${deed}. ${describeDoubt(removal)}`;
  return `${describeCause(removal.cause)} ${deed} ${say("on", "sur")} ${name}.`;
}

/** @param {EntryReplacement} replacement */
export function describeReplacedEntry(replacement) {
  const { index, old, wasCommitted } = replacement;
  const status = wasCommitted ? say("committed", "validée") : say("uncommitted", "non validée");
  const what = `${say(`the ${status} entry`, `l'entrée ${status}`)} ${index}, ${describeEntry(old)},`;
  return describeRemoval(replacement, what, replacement.new && describeEntry(replacement.new));
}

/** @type {(write: LostWrite, wasIsolated: boolean) => { headline: string, explanation: string }} */
export function describeLostWrite({ key, value, confirmedBy, stoppedHolders, removal }, wasIsolated) {
  const when = wasIsolated ? say(" while it was cut off", " alors qu'il était isolé") : "";
  const confirmation = `${nameOf(confirmedBy)} ${say("confirmed it", "l'a confirmée")}${when}.`;
  const absence = say("No running node shows it any more.", "Plus aucun nœud en marche ne l'affiche.");
  if (stoppedHolders.length === 0) {
    const how = removal?.kind === "replaced" ? describeRemoval(removal, removal.old, removal.new)
      : removal && describeReplacedEntry(removal);
    return {
      headline: say(`A confirmed write is lost: ${key} = ${value}`,
        `Une écriture confirmée est perdue : ${key} = ${value}`),
      explanation: [confirmation, how, absence].filter(Boolean).join(" "),
    };
  }
  const holders = stoppedHolders.map(nameOf).join(", ");
  const hope = say(`It was last seen on ${holders}, and may return with a restart.`,
    `Elle a été vue en dernier sur ${holders}, et peut revenir après un redémarrage.`);
  return {
    headline: say(`A confirmed write is missing: ${key} = ${value}`,
      `Une écriture confirmée manque : ${key} = ${value}`),
    explanation: `${confirmation} ${absence} ${hope}`,
  };
}
