// The sentence below a figure. The cluster describes each step in the terms of Raft, and gives the name and the values
// of that sentence. A figure chooses simpler words by this name if its page has not taught these terms.

import { members } from "./moment.js";
import { clientName, hasName, nameResult, withNames, withValueNames } from "./names.js";
import { messageName } from "./picture.js";
import { findSides } from "./places.js";
import { viewTexts } from "./view-texts.js";

/** @import { Moment, Told } from "./moment.js" */

/** @type {(template: string, values: Record<string, string>) => string} */
const fill = (template, values) => template.replace(/\{(\w+)\}/g, (_, name) => values[name]);

/**
 * A sentence about a client that has a name, with that name.
 * @param {Told} told
 */
function aboutClient({ name, values, read }) {
  const template = viewTexts().clientSteps[name];
  const { client, node, call = "", result = "" } = values;
  if (!template || !hasName(`c${client}`)) return undefined;
  return fill(template, { client: clientName(client), node, call: withNames(call), result: nameResult(result, read) });
}

/**
 * The tables of simpler sentences that apply to a step, the most specific first.
 * @param {Moment} moment
 * @param {Set<string>} hidden
 * @param {boolean} isPlain
 */
function simplerSentences(moment, hidden, isPlain) {
  const words = viewTexts();
  const hidesLogs = isPlain || hidden.has("logs");
  const { lane, nodes } = moment;
  const isAboutNoOp = lane.kind === "node" && nodes[lane.id - 1]?.log.at(-1)?.kind === "no-op";
  /** @type {[boolean, Record<string, string>][]} */
  const tables = [[hidesLogs && isAboutNoOp, words.newLeaderSteps],
    [isPlain && members(moment).length === 1, words.singleNodeSteps],
    [isPlain && hidden.has("majorities"), words.stepsWithoutMajorities], [isPlain, words.plainSteps],
    [hidesLogs, words.stepsWithoutLogs], [hidden.has("pre-vote"), words.stepsWithoutPreVote],
    [hidden.has("no-op"), words.stepsWithoutNoOp]];
  return tables.filter(([applies]) => applies).map(([, table]) => table);
}

/**
 * @param {Moment} moment
 * @param {Set<string>} hidden The topics that the figure leaves out.
 * @param {boolean} isPlain True if its readers do not know Raft.
 */
export function describeStep(moment, hidden, isPlain) {
  const words = viewTexts();
  const main = moment.told.find(({ weight }) => weight === moment.weight);
  if (!main) return withNames(moment.says);
  // A read that ends in the step in which its leader is confirmed is told by its result.
  const response = moment.told.find(({ name }) => name === "CLIENT_GETS_RESPONSE");
  const told = isPlain && main.name === "CONFIRMS_READ_INDEX" ? response ?? main : main;
  const { name, template, values, says } = told;
  const sides = name === "ACTION_CUT_LINKS" ? findSides(members(moment).map(({ id }) => id), moment.links) : [];
  if (sides.length > 1) return words.partitioned(sides.map((side) => side.join(", ")).sort().join(" | "));
  if ("route" in values) {
    return fill(template, { message: words.message(values.route, messageName(values.kind, isPlain)) });
  }
  if ("siblings" in values) return withNames(fill(template, { ...values, siblings: withValueNames(values.siblings) }));
  const simpler = simplerSentences(moment, hidden, isPlain).find((table) => name in table)?.[name];
  const sentence = aboutClient(told) ?? withNames(simpler ? fill(simpler, values) : says);
  return hidden.has("no-op") ? sentence.replaceAll("no-op", words.emptyEntry) : sentence;
}
