// The page's copy of the history that `archipel lab up` records. `course/message-history` defines these types.
// Processes are indexes, a client is null, and times are microseconds since 1970.

import { askControls } from "./controls.js";

/**
 * @typedef {{ name: "term" | "epoch", number: number } | null} Era
 * @typedef {{ id: number, from: number | null, kind: string, era: Era } | null} Cause
 * @typedef {{ term: number, command: string | null }} LogEntry
 */
/**
 * @typedef {object} Message
 * @property {number} id
 * @property {number | null} from
 * @property {number | null} to
 * @property {string} kind
 * @property {string} label
 * @property {string} body
 * @property {"sent" | "held" | "lost" | "late"} fate
 * @property {number | null} sentAt
 * @property {number | null} arrivedAt
 * @property {number | null} request The id of the client's request that led to it.
 * @property {number | null} tag
 * @property {string | null} before
 * @property {string | null} after
 * @property {string | null} change
 */
/**
 * @typedef {{ kind: "cut" | "healed", links: number[][] }
 *   | { kind: "killed" | "crashed" | "restarted" | "paused" | "resumed" | "stuck" | "responsive", process: number }
 *   | { kind: "leads", process: number, era: Era }
 *   | { kind: "timedOut", process: number, label: string, request: number }
 *   | { kind: "replaced", process: number, key: string, old: string, new: string | null, cause: Cause }
 *   | { kind: "entryReplaced", process: number, index: number, old: LogEntry, new: LogEntry | null,
 *       wasCommitted: boolean, cause: Cause }} Note
 */
/**
 * @typedef {{ count: number, last: Message }} Group
 * @typedef {{ number: number, at: number, message?: Message, fold?: Group[], note?: Note,
 *   state?: { process: number, change: string } }} HistoryRow
 * @typedef {{ request: number, key: string, value: string, confirmedBy: number, stoppedHolders: number[],
 *   removal: Note | null }} LostWrite
 * @typedef {{ beganAt: number, revision: number, firstNumber: number, rows: HistoryRow[],
 *   counts: [number[], number][], notes: { at: number, note: Note }[], lostWrites: LostWrite[] }} Report
 */

export const record = {
  /** The names of the processes. @type {string[]} */
  names: [],
  /** The rows by their numbers. @type {Map<number, HistoryRow>} */
  rows: new Map(),
  beganAt: 0,
  revision: 0,
};

/** A message that proves to matter gets its row late, so the order of the numbers is not that of the times. */
export const rowsByTime = () => [...record.rows.values()].sort((one, other) => one.at - other.at);

/** @type {(process: number | null) => string} */
export const nameOf = (process) => (process === null ? "client" : record.names[process]);

/**
 * Fetches what has changed, and adds it to the record.
 * @returns {Promise<Report>}
 */
export async function refreshHistory() {
  const report = /** @type {Report} */ (await askControls(`/history/${record.revision}`));
  if (report.beganAt !== record.beganAt && record.revision > 0) {
    record.rows.clear();
    record.revision = 0;
    return refreshHistory();
  }
  record.beganAt = report.beganAt;
  record.revision = report.revision;
  for (const number of record.rows.keys()) {
    if (number >= report.firstNumber) break;
    record.rows.delete(number);
  }
  for (const row of report.rows) record.rows.set(row.number, row);
  return report;
}
