// The view `votes`: the votes of the latest terms against the majority, and what each node's vote depends on.

import { badge, chip, countdown, panel, table } from "./board-parts.js";
import { element } from "./elements.js";
import { majority, members } from "./moment.js";
import { viewTexts } from "./view-texts.js";

/** @import { Moment } from "./moment.js" */

const TERMS_SHOWN = 2;
const LAST_ENTRY_COLUMN = 3;

/**
 * A row of places for each candidate of a term, filled with those who have voted for it.
 * @param {Moment} moment
 * @param {number} term
 */
function drawBallot(moment, term) {
  const words = viewTexts();
  const changes = moment.history.changes.filter((change) => change.term === term).sort((a, b) => a.at - b.at);
  const winners = new Set(changes.filter(({ role }) => role === "leader").map(({ node }) => node));
  const rows = members(moment).flatMap(({ id }) => {
    const voters = [...new Set(changes.filter(({ vote }) => vote === id).map(({ node }) => node))];
    if (voters.length === 0) return [];
    const places = members(moment).map((_, index) => element("i",
      { class: `${voters[index] ? "cast" : ""} ${index + 1 === majority(moment) ? "decides" : ""}` },
      `${voters[index] ?? ""}`));
    return [element("p", { class: "line" }, words.votesFor(id), element("span", { class: "places" }, ...places),
      winners.has(id) ? chip("done", words.elected) : "")];
  });
  return panel(words.election(term, majority(moment)), ...rows);
}

/** @type {(moment: Moment, width: number, hidden: Set<string>) => HTMLElement[]} */
export function drawVotes(moment, _width, hidden) {
  const words = viewTexts();
  const terms = new Set(moment.history.changes.filter(({ vote }) => vote !== null).map(({ term }) => term));
  const ballots = [...terms].sort((a, b) => a - b).slice(-TERMS_SHOWN).map((term) => drawBallot(moment, term));
  const rows = members(moment).map((node) => {
    const last = node.log.at(-1);
    return [badge(node), `${node.term}`, `${node.vote ?? "–"}`, last ? words.lastEntry(last.index, last.term) : "–",
      node.state === "up" && node.stands !== null ? countdown(node.stands) : "–"];
  });
  /** @type {<T>(cells: T[]) => T[]} */
  const shown = (cells) => cells.filter((_, column) => column !== LAST_ENTRY_COLUMN || !hidden.has("logs"));
  const key = element("p", { class: "key" }, words.ballotKey);
  return [table(shown(words.voterColumns), rows.map(shown), "voters"),
    ...(ballots.length > 0 ? [...ballots, key] : [panel(words.noElection)])];
}
