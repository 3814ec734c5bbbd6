// The cluster at a step, as src/responder.rs describes it, and what several views compute from it. Times are in
// microseconds.

/**
 * @typedef {[index: number, term: number, text: string]} Entry
 * @typedef {{ id: number, state: string, role: string, term: number, vote: number | null, commit: number,
 *   applied: number, durable: number, isInDoubt: boolean, stands: number | null, log: Entry[] }} ClusterNode
 * @typedef {[id: number, from: number, to: number, kind: string, text: string, sent: number, end: number | null,
 *   fate: string, answer?: boolean | null]} Message
 * @typedef {{ at: number, outcome: string, result: string, trace: string }} RequestEnd
 * @typedef {{ at: number, client: number, node: number | null, call: string, end: RequestEnd | null }} ClientRequest
 * @typedef {{ at: number, node: number, state: string, role: string, term: number, vote: number | null }} Change
 * @typedef {{ since: number, tables: { rows: string[][] }[] }} Stored
 * @typedef {{ requests: ClientRequest[], changes: Change[], messages: Message[], stored: Stored[] }} History
 * @typedef {{ says: string, name: string, values: string[], code: string }} Told
 * @typedef {{ id: number, name?: string, wants: string | null, told: string[] | null,
 *   caption: string[] | null }} Client
 * @typedef {{ at: number, says: string, weight: number, lane: [string, number], told: Told[], nodes: ClusterNode[],
 *   clients: Client[], flights: Message[], links: [number, number, string][], history: History }} Moment
 */

/**
 * The nodes without the spare ones.
 * @param {Moment} moment
 */
export const members = ({ nodes }) => nodes.filter(({ state }) => state !== "unused");

/** @param {Moment} moment */
export const majority = (moment) => Math.floor(members(moment).length / 2) + 1;

/** @param {{ state: string }} node */
export const hasProcess = ({ state }) => state === "up" || state === "paused";

/**
 * The rows of a table of a node. src/contents.rs has the order of the tables and of their columns.
 * @param {Moment} moment
 * @param {ClusterNode} node
 */
export const storedRows = ({ history }, node, table = 0) => history.stored[node.id - 1].tables[table]?.rows ?? [];

/**
 * The node that has applied the most entries.
 * @param {Moment} moment
 */
export const freshestNode = (moment) =>
  members(moment).reduce((best, node) => (node.applied > best.applied ? node : best));

/**
 * The entries of a node that come from clients.
 * @param {ClusterNode} node
 */
export const commands = ({ log }) => log.filter(([, , text]) => !["no-op", "tick", "members", "format"].includes(text));

/**
 * The request with which a client has repeated one that got no response.
 * @param {ClientRequest} request
 * @param {ClientRequest[]} requests
 */
export const findRetry = (request, requests) => (request.end ? undefined : requests.find((other) =>
  other.client === request.client && other.at > request.at && other.call === request.call
  && other.end?.at !== other.at));
