// The cluster at a step, as src/responder.rs describes it, and what several views compute from it. Times are in
// microseconds.

/**
 * @typedef {object} Entry
 * @property {number} index
 * @property {number} term
 * @property {string} text
 * @property {"command" | "no-op" | "internal"} [kind] The entries of a lab's nodes have none.
 * @property {{ key: string, value: number } | null} [write] What a plain write of the key/value store stores.
 */
/**
 * @typedef {object} Message
 * @property {number} id
 * @property {number} from
 * @property {number} to
 * @property {string} kind
 * @property {string} text
 * @property {number} sent
 * @property {number | null} end When it arrives, or is drawn for the last time; null if that is not known yet.
 * @property {"arrives" | "lost" | "cut"} fate
 * @property {boolean | null} [answer] Whether it accepts a request, if it accepts or rejects one.
 */
/**
 * The values that a read of a key has found. It is null for all other responses.
 * @typedef {string[] | null} Read
 */
/**
 * A sentence about a step. `says` is `template` with its placeholders replaced by `values`.
 * @typedef {{ says: string, name: string, template: string, values: Record<string, string>, read: Read,
 *   weight: number, code: string }} Told
 */
/**
 * @typedef {{ id: number, state: string, role: string, term: number, vote: number | null, commit: number,
 *   applied: number, durable: number, isInDoubt: boolean, stands: number | null, log: Entry[] }} ClusterNode
 * @typedef {{ from: number, to: number, fault: "cut" | "slow" | "lossy" }} FaultyLink
 * @typedef {"done" | "refused" | "unknown"} Outcome
 * @typedef {{ id: number, name: string, token: number }} TakenTask
 * @typedef {{ at: number, outcome: Outcome, result: string, read: Read, taken: TakenTask[] }} RequestEnd
 * @typedef {{ at: number, client: number, node: number | null, call: string, end: RequestEnd | null }} ClientRequest
 * @typedef {{ at: number, node: number, state: string, role: string, term: number, vote: number | null }} Change
 * @typedef {{ since: number, tables: { name: string, rows: Record<string, string>[] }[] }} Stored
 * @typedef {{ requests: ClientRequest[], changes: Change[], messages: Message[], stored: Stored[] }} History
 * @typedef {{ id: number, name?: string, wants: string | null, told: { text: string, outcome: Outcome } | null,
 *   caption: { call: string, result: string, read?: Read } | null }} Client
 * @typedef {{ kind: "node" | "client", id: number } | { kind: "world" }} Lane
 * @typedef {{ at: number, says: string, weight: number, lane: Lane, told: Told[], nodes: ClusterNode[],
 *   clients: Client[], flights: Message[], links: FaultyLink[], history: History }} Moment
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
 * The rows of a table of a node. src/contents.rs has the names of the tables and of their columns.
 * @param {Moment} moment
 * @param {ClusterNode} node
 * @param {string} table
 */
export const storedRows = ({ history }, node, table) =>
  history.stored[node.id - 1].tables.find(({ name }) => name === table)?.rows ?? [];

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
export const commands = ({ log }) => log.filter(({ kind }) => kind === "command");

/**
 * The request with which a client has repeated one that got no response.
 * @param {ClientRequest} request
 * @param {ClientRequest[]} requests
 */
export const findRetry = (request, requests) => (request.end ? undefined : requests.find((other) =>
  other.client === request.client && other.at > request.at && other.call === request.call
  && other.end?.at !== other.at));
