// One loop does everything. Messages wait for the next tick, the timeouts are random and counted in ticks, the disk
// gets one record for a whole tick, and every reply waits for it. A leader answers an old heartbeat with its own.

import { type Body, Disk, type Message, Node } from "../../../library/node.ts";

type State = { epoch: number; leader: string; number: number; values: Record<string, unknown> };

const node = new Node();
const disk = new Disk<State>(node);
const inbox: Message[] = [];
let state: State = { epoch: 1, leader: "n0", number: 0, values: {} };
let [now, beatAt, electionAt] = [0, 0, 30];

const rank = (it: State): string => [it.epoch, it.number, it.leader].map((part) => `${part}`.padStart(12)).join();

function beat(): void {
  beatAt = now + 8;
  for (const peer of node.peers.toReversed()) node.send(peer, { type: "heartbeat", state });
}

function handle(message: Message): Body | undefined {
  const { type, value } = message.body;
  const key = message.body.key as string;
  if (type === "who_leads") return { type: "who_leads_ok", epoch: state.epoch, leader: state.leader };
  if (type === "read") {
    if (!Object.hasOwn(state.values, key)) return { type: "error", code: 20 };
    return { type: "read_ok", value: state.values[key] };
  }
  if (type === "heartbeat") {
    const theirs = message.body.state as State;
    if (rank(theirs) >= rank(state)) [state, electionAt] = [theirs, now + 21 + Math.random() * 38];
    else if (state.leader === node.id) node.send(message.src, { type: "heartbeat", state });
  } else if (state.leader === node.id) {
    state = { ...state, number: state.number + 1, values: { ...state.values, [key]: value } };
    beat();
    return { type: "write_ok" };
  } else {
    node.call(state.leader, { type, key, value }, (reply) => node.reply(message, reply.body), 0.5);
  }
  return undefined;
}

function tick(): void {
  const before = JSON.stringify(state);
  now += 1;
  if (state.leader !== node.id && now >= electionAt) {
    state = { ...state, epoch: state.epoch + 1, leader: node.id };
    beatAt = now;
  }
  if (state.leader === node.id && now >= beatAt) beat();
  const handled = inbox.splice(0).map((message) => ({ message, reply: handle(message) }));
  if (JSON.stringify(state) !== before) disk.append(state);
  disk.afterFlush(() => {
    for (const { message, reply } of handled.reverse()) if (reply) node.reply(message, reply);
  });
}

disk.load((records) => {
  state = records.at(-1) ?? state;
  node.every(0.05, tick);
});
for (const type of ["heartbeat", "read", "write", "who_leads"]) node.on(type, (message) => inbox.push(message));
node.run();
