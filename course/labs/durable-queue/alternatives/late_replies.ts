// async/await: every request, even one that changes nothing, appends a record and flushes; its reply leaves 0.2 s
// after that. Tokens are the times at which leases end. A late `complete` is accepted unless the task is dead.
import { type Body, Disk, Node, PRECONDITION_FAILED } from "../../../library/node.ts";

type Task = { name: string; ends: number[]; isDone: boolean };
const node = new Node();
const disk = new Disk<Task | "nothing">(node);
const tasks = new Map<string, Task>();

function isIdle(task: Task): boolean {
  return !task.isDone && task.ends.every((end) => end <= Date.now());
}

function isDead(task: Task): boolean {
  return isIdle(task) && task.ends.length === 3;
}

function serve(type: string, decide: (body: Body) => [Body, Task?]): void {
  node.on(type, async (message) => {
    const [reply, changed] = decide(message.body);
    if (changed) tasks.set(changed.name, changed);
    disk.append(changed ?? "nothing");
    await new Promise<void>((resolve) => disk.afterFlush(resolve));
    await new Promise<void>((resolve) => node.after(0.2, resolve));
    node.reply(message, reply);
  });
}

serve("put", (body) => {
  const name = body.task as string;
  return [{ type: "put_ok" }, tasks.get(name) ?? { name, ends: [], isDone: false }];
});
serve("take", () => {
  const waiting = [...tasks.values()].filter((task) => isIdle(task) && !isDead(task));
  const [task] = waiting.sort((a, b) => a.ends.length - b.ends.length);
  if (!task) return [{ type: "take_ok", task: null }];
  const token = Math.ceil(Date.now()) + 5600;
  const leased = { ...task, ends: [...task.ends, token] };
  return [{ type: "take_ok", task: task.name, token }, leased];
});
serve("complete", (body) => {
  const task = tasks.get(body.task as string);
  if (!task || task.ends.length === 0 || task.ends.at(-1) !== body.token || isDead(task)) {
    return [{ type: "error", code: PRECONDITION_FAILED, text: "this token is not valid" }];
  }
  return [{ type: "complete_ok" }, { ...task, isDone: true }];
});
serve("dead_letters", () => {
  const names = [...tasks.values()].filter(isDead).map((task) => task.name);
  return [{ type: "dead_letters_ok", tasks: names.reverse() }];
});

disk.load((records) => {
  for (const record of records) if (record !== "nothing") tasks.set(record.name, record);
});
node.run();
