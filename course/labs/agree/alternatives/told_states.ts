// Paxos without requests or replies: nodes only tell each other their durable state for a topic, and react to what
// they know. A value is decided when a majority is known to have voted in the same ballot.
import { Disk, type Message, Node } from "../../../library/node.ts";

type State = { topic: string; promised: number; voted: number; value: string };
type Topic = { own: State; others: Map<string, State>; ballot: number; waiting: Message[]; decided?: string };

const node = new Node();
const disk = new Disk<State>(node);
const topics = new Map<string, Topic>();

function find(name: string): Topic {
  const own = { topic: name, promised: 0, voted: 0, value: "" };
  const topic: Topic = topics.get(name) ?? { own, others: new Map(), ballot: 0, waiting: [] };
  topics.set(name, topic);
  return topic;
}

function tell(state: State, peers: string[]): void {
  disk.afterFlush(() => {
    for (const peer of peers) node.send(peer, { type: "state", state });
  });
}

function change(topic: Topic, fields: Partial<State>): void {
  topic.own = { ...topic.own, ...fields };
  disk.append(topic.own);
  tell(topic.own, node.peers);
}

function isMajority(states: State[]): boolean {
  return states.length * 2 > node.ids.length;
}

function react(topic: Topic): void {
  const { own, ballot, waiting } = topic;
  const promises = [own, ...topic.others.values()].filter((state) => state.promised === ballot);
  if (waiting.length > 0 && own.promised === ballot && own.voted < ballot && isMajority(promises)) {
    const latest = promises.reduce((a, b) => (b.voted > a.voted ? b : a));
    change(topic, { voted: ballot, value: latest.voted > 0 ? latest.value : (waiting[0].body.value as string) });
  }
  const votes = [topic.own, ...topic.others.values()].filter((state) => state.voted > 0);
  topic.decided ??= votes.find((vote) => isMajority(votes.filter((other) => other.voted === vote.voted)))?.value;
  if (topic.decided === undefined) return;
  for (const request of waiting.splice(0)) {
    disk.afterFlush(() => node.reply(request, { type: "propose_ok", decided: topic.decided }));
  }
}

function attempt(topic: Topic): void {
  if (topic.decided !== undefined) return;
  const size = node.ids.length;
  topic.ballot = (Math.floor(topic.own.promised / size) + 1) * size + node.ids.indexOf(node.id);
  change(topic, { promised: topic.ballot });
  react(topic);
  node.after(0.3 + Math.random() * 0.5, () => attempt(topic));
}

node.on("propose", (message) => {
  const topic = find(message.body.topic as string);
  topic.waiting.push(message);
  if (topic.ballot === 0) attempt(topic);
  react(topic);
});
node.on("state", ({ src, body }) => {
  const state = body.state as State;
  const topic = find(state.topic);
  const known = topic.others.get(src) ?? state;
  if (state.promised >= known.promised && state.voted >= known.voted) topic.others.set(src, state);
  if (state.promised < topic.own.promised) {
    tell(topic.own, [src]);
  } else if (state.voted === state.promised && state.voted > topic.own.voted) {
    change(topic, state);
  } else if (state.promised > topic.own.promised) {
    change(topic, { promised: state.promised });
  }
  react(topic);
});
disk.load((states) => {
  for (const state of states) find(state.topic).own = state;
});
node.run();
