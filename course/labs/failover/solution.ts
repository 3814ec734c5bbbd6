// A store that replaces its leader by itself. The leader confirms writes alone, so a failover can lose them.

import { Disk, KEY_DOES_NOT_EXIST, type Message, Node, TEMPORARILY_UNAVAILABLE } from "../../library/node.ts";

type State = { epoch: number; leader: string; number: number; values: Record<string, unknown> };

const HEARTBEAT_EVERY_S = 0.25;
const ELECTION_TIMEOUT_S = 2.0;
const FORWARD_TIMEOUT_S = 0.8;

const node = new Node();
const disk = new Disk<State>(node);
let state: State;
let electionTimer: { cancel(): void } | undefined;

/** Compares two states: first their epochs, then their numbers, then the names of their leaders. */
function isBehind(one: State, other: State): boolean {
  // <failover>
  //en: Two nodes can begin the same epoch, and heartbeats can overtake each other. Compare all three fields.
  //fr: Deux nœuds peuvent ouvrir la même époque, et les battements peuvent se doubler. Comparez les trois champs.
  //: return one.epoch < other.epoch;
  if (one.epoch !== other.epoch) return one.epoch < other.epoch;
  if (one.number !== other.number) return one.number < other.number;
  return one.leader < other.leader;
  // </failover>
}

function recover(records: State[]): void {
  const first = { epoch: 1, leader: node.ids[0], number: 0, values: {} };
  setState(records.at(-1) ?? first);
  node.every(HEARTBEAT_EVERY_S, sendHeartbeats);
  restartElectionTimer();
}

function isLeader(): boolean {
  return state.leader === node.id;
}

/** Replaces the state and saves it. A leader sends it to its followers at once. */
function setState(next: State): void {
  if (JSON.stringify(next) === JSON.stringify(state)) return;
  state = next;
  disk.append(next);
  disk.afterFlush(show);
  sendHeartbeats();
}

function show(): void {
  node.show({ role: isLeader() ? "leader" : "follower", epoch: state.epoch, data: state.values });
}

function restartElectionTimer(): void {
  // <failover>
  //en: Cancel the timer, if there is one. Start a new one, which calls onElectionTimeout.
  //fr: Annulez le minuteur, s'il y en a un. Lancez-en un nouveau, qui appelle onElectionTimeout.
  electionTimer?.cancel();
  electionTimer = node.after(ELECTION_TIMEOUT_S, onElectionTimeout);
  // </failover>
}

/** Runs on every node, four times a second and after each change. */
function sendHeartbeats(): void {
  // <failover>
  //en: A leader sends its state to all other nodes.
  //fr: Un leader envoie son état à tous les autres nœuds.
  // <short failover>
  //en: (1) If this node is the leader, send { type: "heartbeat", state } to each of node.peers.
  //fr: (1) Si ce nœud est le leader, envoyez { type: "heartbeat", state } à chacun des node.peers.
  if (!isLeader()) return;
  for (const peer of node.peers) node.send(peer, { type: "heartbeat", state });
  // </short failover>
  // </failover>
}

/** Runs on any node whose election timer has run out. */
function onElectionTimeout(): void {
  // <failover>
  //en: A follower becomes the leader of the next epoch.
  //fr: Un suiveur devient le leader de l'époque suivante.
  // <short failover>
  //en: (2) Unless this node leads already, call setState with a copy of the state that has the next
  //en: epoch, and node.id as its leader. `write` shows how to make such a copy.
  //fr: (2) Si ce nœud n'est pas déjà le leader, appelez setState avec une copie de l'état qui porte
  //fr: l'époque suivante, et node.id comme leader. `write` montre comment faire une telle copie.
  if (isLeader()) return;
  setState({ ...state, epoch: state.epoch + 1, leader: node.id });
  // </short failover>
  // </failover>
}

function onHeartbeat(message: Message): void {
  const received = message.body.state as State;
  // <failover>
  //en: Which heartbeats must be ignored? The others show that the leader is alive.
  //fr: Quels battements de cœur faut-il ignorer ? Les autres montrent que le leader est en vie.
  //: setState(received);
  // <short failover>
  //en: (3) If `received` is behind this node's state (see isBehind), ignore it. Otherwise take it, and
  //en: restart the election timer.
  //fr: (3) Si `received` est en retard sur l'état de ce nœud (voir isBehind), ignorez-le. Sinon, adoptez-le
  //fr: et relancez le minuteur d'élection.
  //: setState(received);
  if (isBehind(received, state)) return;
  setState(received);
  restartElectionTimer();
  // </short failover>
  // </failover>
}

function write(message: Message): void {
  const { body } = message;
  if (isLeader()) {
    const values = { ...state.values, [body.key as string]: body.value };
    setState({ ...state, number: state.number + 1, values });
    disk.afterFlush(() => node.reply(message, { type: "write_ok" }));
  } else if (node.ids.includes(message.src)) {
    node.error(message, TEMPORARILY_UNAVAILABLE, "the leader has changed");
  } else {
    node.call(state.leader, body, (reply) => node.reply(message, reply.body), FORWARD_TIMEOUT_S);
  }
}

function read(message: Message): void {
  const key = message.body.key as string;
  if (Object.hasOwn(state.values, key)) node.reply(message, { type: "read_ok", value: state.values[key] });
  else node.error(message, KEY_DOES_NOT_EXIST, "the key does not exist");
}

function whoLeads(message: Message): void {
  node.reply(message, { type: "who_leads_ok", epoch: state.epoch, leader: state.leader });
}

disk.load(recover);
node.on("heartbeat", onHeartbeat);
node.on("write", write);
node.on("read", read);
node.on("who_leads", whoLeads);
node.run();
