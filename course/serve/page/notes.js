// Puts the history's notes and lost writes into words. Each sentence states only what was observed.

import { nameOf, record } from "./history.js";
import { say } from "./parts.js";

/** @import { Cause, Era, LogEntry, LostWrite, Note } from "./history.js" */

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

/** @param {Cause} cause */
function describeCause(cause) {
  if (!cause) return "";
  const article = /^[aeiou]/i.test(cause.kind) ? "an" : "a";
  const sender = cause.from === null ? say("from a client", "d'un client") : say("from ", "de ") + nameOf(cause.from);
  return say(`, on ${article} ${cause.kind} ${sender}`, `, à la réception d'un ${cause.kind} ${sender}`)
    + describeEra(cause.era);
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
  if (isSplit) {
    const [small, large] = sides.map((side) =>
      (side.length > 1 ? `{${side.map(nameOf).join(", ")}}` : nameOf(side[0])));
    return say(`between ${small} and ${large}`, `entre ${small} et ${large}`);
  }
  const distinct = links.filter(([from, to]) => from < to || !isListed(to, from));
  return distinct.map(([from, to]) => `${nameOf(from)} ${isListed(to, from) ? "–" : "→"} ${nameOf(to)}`).join(", ");
}

/** @type {(note: Note) => string} */
export function describeNote(note) {
  if ("links" in note) {
    const verb = note.kind === "cut" ? say("Network cut", "Réseau coupé") : say("Network healed", "Réseau rétabli");
    return `${verb} ${describeLinks(note.links)}.`;
  }
  const name = nameOf(note.process);
  switch (note.kind) {
    case "leads":
      return `${name} ${say("is the leader", "est le leader")}${describeEra(note.era)}.`;
    case "timedOut":
      return say(`${name} did not answer “${note.label}” in time. The client got an error, not a confirmation.`,
        `${name} n'a pas répondu à temps à « ${note.label} ». Le client a reçu une erreur, et non une confirmation.`);
    case "replaced": {
      const { key, old } = note;
      const change = note.new === null
        ? say(`${name}: ${key} = ${old} was removed`, `${name} : ${key} = ${old} disparaît`)
        : say(`${name}: ${key} changed from ${old} to ${note.new}`, `${name} : ${key} passe de ${old} à ${note.new}`);
      return `${change}${describeCause(note.cause)}.`;
    }
    case "entryReplaced": {
      const status = note.wasCommitted ? say("committed", "validée") : say("uncommitted", "non validée");
      const subject = say(`${name}: the ${status} entry ${note.index}`, `${name} : l'entrée ${status} ${note.index}`);
      const change = note.new ? say("was replaced by ", "est remplacée par ") + describeEntry(note.new)
        : say("was removed", "est supprimée");
      return `${subject}, ${describeEntry(note.old)}, ${change}${describeCause(note.cause)}.`;
    }
    default:
      return `${name} ${PREDICATES[note.kind]}`;
  }
}

/** @type {(note: Note) => "good" | "bad" | "notable" | ""} */
export function toneOf({ kind }) {
  if (["cut", "killed", "crashed", "stuck", "timedOut"].includes(kind)) return "bad";
  if (kind === "replaced" || kind === "entryReplaced") return "notable";
  return kind === "leads" ? "good" : "";
}

/** @type {(write: LostWrite) => { headline: string, explanation: string }} */
export function describeLostWrite({ key, value, confirmedBy, stoppedHolders, removal }) {
  const confirmer = nameOf(confirmedBy);
  const facts = say(
    `${confirmer} confirmed it. No client overwrote it on a node that had it, yet no running node shows it any more.`,
    `${confirmer} l'a confirmée. Aucun client ne l'a écrasée sur un nœud qui l'avait, et pourtant plus aucun nœud en `
      + "marche ne l'affiche.");
  if (stoppedHolders.length === 0) {
    return {
      headline: say(`A confirmed write is lost: ${key} = ${value}`,
        `Une écriture confirmée est perdue : ${key} = ${value}`),
      explanation: removal ? `${facts} ${describeNote(removal)}` : facts,
    };
  }
  const holders = stoppedHolders.map(nameOf).join(", ");
  const hope = say(`It was last seen on ${holders}, and may return with a restart.`,
    `Elle a été vue en dernier sur ${holders}, et peut revenir après un redémarrage.`);
  return {
    headline: say(`A confirmed write is missing: ${key} = ${value}`,
      `Une écriture confirmée manque : ${key} = ${value}`),
    explanation: `${facts} ${hope}`,
  };
}
