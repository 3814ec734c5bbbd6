// A replicated chat room: sequence numbers, retries, cursors and presence.

const KEPT = 3;
const LEASE_S = 15;

class Room {
  epoch = 1;
  last = 0;
  messages = new Map<number, string>();
  replies: Record<string, [string, number]> = {};
}

type Cursor = { epoch: number; next: number };
type Resumed = [cursor: Cursor, isComplete: boolean];

/** Stores a message, drops the oldest, and returns the new number. */
function appendMessage(room: Room, text: string): number {
  room.last += 1;
  room.messages.set(room.last, text);
  room.messages.delete(room.last - KEPT);
  return room.last;
}

/** Appends a message, unless this request has been answered before. */
function post(room: Room, session: string, serial: number, text: string) {
  const key = `${session}/${serial}`;
  if (!(key in room.replies)) {
    room.replies[key] = [text, appendMessage(room, text)];
  }
  const [firstText, number] = room.replies[key];
  return text === firstText ? `message ${number}` : "refused";
}

/** Decides what to do with a message. Showing it moves the cursor. */
function acceptMessage(cursor: Cursor, epoch: number, number: number): string {
  if (epoch !== cursor.epoch || number > cursor.next) return "MissingBefore";
  if (number < cursor.next) return "Duplicate";
  cursor.next += 1;
  return "Show";
}

/** Where to continue, and whether the reader will get every message. */
function resume(cursor: Cursor, epoch: number, first: number): Resumed {
  if (epoch !== cursor.epoch || cursor.next < first) {
    return [{ epoch, next: first }, false];
  }
  return [cursor, true];
}

/** Whether a node's report still counts. An election renews the lease. */
function isPresent(lastReportS: number, electionS: number, nowS: number) {
  const deadlineS = Math.max(lastReportS, electionS) + LEASE_S;
  return deadlineS > nowS;
}

// The third entry is a retry of the first.
const LOG: [string, number, string][] = [
  ["phone", 1, "Dinner?"], ["laptop", 1, "Yes"],
  ["phone", 1, "Dinner?"], ["phone", 2, "At eight"],
];
const replicas = [new Room(), new Room()];
for (const [index, room] of replicas.entries()) {
  const replies = LOG.map((entry) => post(room, ...entry));
  console.log(`node ${index + 1}: ${replies.join(", ")}`);
}

// Ann has read message 1 and moves to node 2. The last message arrives twice.
const room = replicas[1];
const kept = [...room.messages.keys()];
const [ann, isComplete] = resume({ epoch: 1, next: 2 }, room.epoch, kept[0]);
const gap = isComplete ? "with no gap" : "(gap!)";
console.log(`Ann resumes at ${ann.next} ${gap}`);
for (const number of [...kept.filter((n) => n >= ann.next), room.last]) {
  console.log(`message ${number}: ${acceptMessage(ann, room.epoch, number)}`);
}

for (const electionS of [0, 10]) {
  const state = isPresent(2, electionS, 20) ? "online" : "offline";
  console.log(`report at 2 s, election at ${electionS} s: ${state} at 20 s`);
}
