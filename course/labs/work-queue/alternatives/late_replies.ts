// No lease timers. A `take` is served 0.3 s late with a random task; other replies are held for 0.4 s.
// The tokens of each task are 0, -1 and -2. A late `complete` is refused.
import { type Body, type Message, Node, PRECONDITION_FAILED } from "../../../library/node.ts";

type Task = { name: string; deliveries: number; end: number; isDone: boolean };
const node = new Node();
const tasks = new Map<string, Task>();

function later(message: Message, body: Body): void {
  node.after(0.4, () => node.reply(message, body));
}

function idle(): Task[] {
  return [...tasks.values()].filter((task) => !task.isDone && task.end <= Date.now());
}

function take(message: Message): void {
  const waiting = idle().filter((task) => task.deliveries < 3);
  const task = waiting[Math.floor(Math.random() * waiting.length)];
  if (task === undefined) {
    node.reply(message, { type: "take_ok", task: null });
    return;
  }
  task.deliveries += 1;
  task.end = Date.now() + 5200;
  node.reply(message, { type: "take_ok", task: task.name, token: 1 - task.deliveries });
}

node.on("put", (message) => {
  const name = message.body.task as string;
  if (!tasks.has(name)) tasks.set(name, { name, deliveries: 0, end: 0, isDone: false });
  later(message, { type: "put_ok" });
});
node.on("take", (message) => node.after(0.3, () => take(message)));
node.on("complete", (message) => {
  const task = tasks.get(message.body.task as string);
  if (task && message.body.token === 1 - task.deliveries && (task.isDone || Date.now() < task.end)) {
    task.isDone = true;
    later(message, { type: "complete_ok" });
  } else {
    later(message, { type: "error", code: PRECONDITION_FAILED, text: "no such lease" });
  }
});
node.on("dead_letters", (message) => {
  const dead = idle().filter((task) => task.deliveries === 3);
  later(message, { type: "dead_letters_ok", tasks: dead.map((task) => task.name) });
});
node.run();
