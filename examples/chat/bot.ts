// A chat bot that replies to messages which begin with its name, and reconnects to another node when its own fails.

import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";

type Line = {
  id: string;
  room: string;
  sequence: number;
  timestamp: number;
  user: string;
  content: string;
  kind?: string;
};

const here = "localhost:3001,localhost:3002,localhost:3003";
const nodes = (process.env.CHAT_URL ?? here).split(",");
const room = (process.env.CHAT_ROOM ?? "general").toLowerCase();
const name = process.env.BOT_NAME ?? "echo_ts";

const secret = randomUUID(); // Identifies the bot at every node, so that repeated messages count once.
let serial = 0; // The serial of the bot's last message.
const unacknowledged = new Map<number, string>(); // Messages without an acknowledgement, by their serial.
let epoch: string | null = null;
let lastSequence: number | null = null;
let lastTimestamp: number | null = null;

// A room that was deleted and created again has another epoch, and its messages begin with number 1.
function enterEpoch(current: string) {
  if (current !== epoch) [epoch, lastSequence] = [current, 0];
}

function connect(node: string): Promise<void> {
  return new Promise((disconnected) => {
    const socket = new WebSocket(`ws://${node}`);
    const send = (message: object) => socket.send(JSON.stringify(message));
    const post = (serial: number) => send({ type: "message", room, content: unacknowledged.get(serial), serial });
    const handleMessage = (line: Line) => {
      if (line.room !== room) return; // Private messages arrive as well.
      enterEpoch(line.id.split("-")[0]);
      if (line.sequence >= lastSequence!) lastTimestamp = line.timestamp;
      if (line.sequence <= lastSequence!) return;
      lastSequence = line.sequence;
      // Other kinds are notices, which bots must not answer, and changes of the room or of a message.
      if (line.kind || !line.content.startsWith(`${name}: `)) return;
      // A message that is sent again with the same serial counts once.
      serial += 1;
      unacknowledged.set(serial, `${line.user}: ${line.content.slice(name.length + 2)}`);
      post(serial);
    };
    socket.onopen = () => {
      send({ type: "login", user: name, client: secret, session: secret });
      send({ type: "join", room, since: lastSequence, sinceTimestamp: lastTimestamp, epoch });
    };
    socket.onmessage = (event) => {
      const { type, data } = JSON.parse(event.data);
      if (type === "joined") {
        // The bot ignores messages from before it joined.
        if (lastSequence === null) [epoch, lastSequence] = [data.epoch, data.sequence];
        // Messages are missing, and all that follow are new, whatever their numbers.
        else if (!data.recovered) lastSequence = 0;
        enterEpoch(data.epoch);
        console.log(`${name} is in ${room} at ${node}`);
        for (const serial of unacknowledged.keys()) post(serial);
      } else if (type === "message") handleMessage(data);
      else if (type === "history") data.messages.forEach(handleMessage);
      else if (type === "ack") unacknowledged.delete(data.serial);
      else if (type === "error") {
        console.log(data.message);
        // A message that was refused is not sent again.
        if (data.status < 500 && data.code !== "too_fast") unacknowledged.delete(data.serial);
        socket.close();
      }
    };
    socket.onclose = () => disconnected();
    socket.onerror = () => disconnected();
  });
}

for (let attempt = 0; ; attempt += 1) {
  await connect(nodes[attempt % nodes.length]);
  await sleep(200);
}
