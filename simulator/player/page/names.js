// The words of a figure's story in place of the simulator's identifiers, and a run without what a page has not taught.
// `names=c0:Ada,key0:TV,none:in stock,1:sold` names a client, a key, the absence of a value, and a value.

import { messageGroup } from "./picture.js";

/** @import { ClientRequest, ClusterNode, Message, Moment, Read } from "./moment.js" */

/** A key with its value, or an identifier alone: that of a key, a task or message, a queue, or a room. */
const IDENTIFIER = /\b(key\d+|[tqr]\d+)\b(?:( ?= ?)(\d+))?/g;

/** @type {Map<string, string> | null} */
let names = null;

/** @param {string | undefined} list */
export function setNames(list) {
  const pairs = list?.split(",").filter(Boolean).map((pair) => pair.split(":"));
  names = pairs ? new Map(pairs.map(([identifier, ...name]) => [identifier, name.join(":")])) : null;
}

/** @param {string} identifier */
export const hasName = (identifier) => names?.has(identifier) ?? false;

/** @param {string} identifier */
export const nameOf = (identifier) => names?.get(identifier) ?? identifier;

/** @param {number | string} id */
export const clientName = (id) => nameOf(`c${id}`);

/**
 * How many of a run's clients are drawn. A figure with names leaves out those that have no part in its story.
 * @param {number} count
 */
export const castSize = (count) =>
  (names ? Array.from({ length: count }, (_, id) => hasName(`c${id}`)).lastIndexOf(true) + 1 : count);

/** @param {string} text */
export const withNames = (text) => text.replace(IDENTIFIER, (_, identifier, equals, value) =>
  (equals ? `${nameOf(identifier)}${hasName(value) ? " = " : equals}${nameOf(value)}` : nameOf(identifier)));

/** A report of the simulator, in which clients have numbers. @param {string | null} text */
export const nameReport = (text) => text && withNames(text)
  .replace(/\b(?:le )?client (\d+)/gi, (client, id) => (hasName(`c${id}`) ? clientName(id) : client));

/** @param {string} text */
export const withValueNames = (text) => text.replace(/\b\d+\b/g, nameOf);

/**
 * A copy of a value in the fewest words: a value with a name needs no key.
 * @param {string} key
 * @param {string} value
 */
export const describeValue = (key, value, equals = " = ") =>
  (hasName(value) ? nameOf(value) : `${nameOf(key)}${equals}${value}`);

/** The most characters of a copy of a value. */
export const valueLengthMax = () =>
  Math.max(nameOf("none").length, ...["1", "2"].map((value) => describeValue("key0", value).length));

/**
 * The result of a call. That of a read consists of values, or says that there is none.
 * @param {string} result
 * @param {Read | undefined} read
 */
export function nameResult(result, read) {
  if (!read) return withNames(result);
  return read.length > 0 ? withValueNames(result) : names?.get("none") ?? result;
}

/** @param {ClientRequest} request */
function nameRequest(request) {
  const { call, end } = request;
  return { ...request, call: withNames(call),
    end: end && { ...end, result: nameResult(end.result, end.read) } };
}

/**
 * A moment as a figure shows it. `hidden` has the topics that it leaves out;
 * docs/learn/simulated-cluster.md lists them.
 * @param {Moment} moment
 * @param {Set<string>} hidden
 * @param {boolean} isPlain
 * @returns {Moment}
 */
export function retell(moment, hidden, isPlain) {
  const { nodes, clients, flights, history } = moment;
  /** @param {Message} message */
  const isShown = ({ kind }) => !(hidden.has("heartbeats") && messageGroup(kind) === "heartbeats")
    && !(hidden.has("pre-vote") && (kind === "PreVote" || kind === "PreVoteReply"));
  const beforeElection = isPlain ? "candidate" : hidden.has("pre-vote") ? "timed-out" : "pre-candidate";
  /** @param {ClusterNode} node */
  const retellNode = (node) => ({ ...node, role: node.role === "pre-candidate" ? beforeElection : node.role,
    stands: hidden.has("heartbeats") ? null : node.stands });
  const cast = clients.slice(0, castSize(clients.length)).map((client) => {
    const { id, caption } = client;
    return { ...client, name: hasName(`c${id}`) ? clientName(id) : client.name,
      caption: caption && { call: withNames(caption.call), result: nameResult(caption.result, caption.read) } };
  });
  return { ...moment, nodes: nodes.map(retellNode), clients: cast, flights: flights.filter(isShown),
    history: history
      && { ...history, requests: history.requests.map(nameRequest), messages: history.messages.filter(isShown) } };
}
