// A work queue over TCP, with leases and a log on disk.

import fs from "node:fs";
import net from "node:net";

const HOST = process.env.HOST ?? "127.0.0.1";
const PORT = Number(process.env.PORT ?? "4000");
const LEASE_MS = Number(process.env.LEASE ?? "10") * 1000;
const DATA = process.env.DATA ?? "data";
const LOG = `${DATA}/queue.log`;

type Task = { text: string; leaseEnd: number; isDone: boolean };

const tasks = new Map<string, Task>();

function state(task: Task): string {
  if (task.isDone) return "done";
  return performance.now() < task.leaseEnd ? "taken" : "waiting";
}

function parse(line: string): [string, string] {
  const [command, ...words] = line.split(" ");
  return [command, words.join(" ")];
}

// Changes the tasks in memory, for a PUT or a DONE.
function apply(line: string): void {
  const [command, argument] = parse(line);
  if (command === "PUT") {
    tasks.set(String(tasks.size + 1), { text: argument, leaseEnd: 0, isDone: false });
  } else {
    const task = tasks.get(argument);
    if (task) task.isDone = true;
  }
}

// Returns when the line is on disk.
function save(line: string): void {
  fs.appendFileSync(LOG, `${line}\n`, { flush: true });
}

function load(): void {
  fs.mkdirSync(DATA, { recursive: true });
  if (!fs.existsSync(LOG)) return;
  // A crash can leave half a line at the end. No client got OK for it, so it can go.
  fs.truncateSync(LOG, fs.readFileSync(LOG).lastIndexOf("\n") + 1);
  for (const line of fs.readFileSync(LOG, "utf8").split("\n").slice(0, -1)) apply(line);
}

function take(): string {
  for (const [id, task] of tasks) {
    if (state(task) === "waiting") {
      task.leaseEnd = performance.now() + LEASE_MS;
      return `TASK ${id} ${task.text}`;
    }
  }
  return "EMPTY";
}

function answer(line: string): string {
  const [command, argument] = parse(line);
  if (command === "PING") return "PONG";
  if (command === "ECHO") return argument;
  if (command === "PUT") {
    save(line);
    apply(line);
    return `OK ${tasks.size}`;
  }
  if (command === "TAKE") return take();
  if (command === "DONE") {
    if (!tasks.has(argument)) return "ERROR unknown task";
    save(line);
    apply(line);
    return "OK";
  }
  if (command === "STATS") {
    const count = (name: string) => [...tasks.values()].filter((task) => state(task) === name).length;
    return `waiting=${count("waiting")} taken=${count("taken")} done=${count("done")}`;
  }
  return "ERROR unknown command";
}

function serve(connection: net.Socket): void {
  let buffer = "";
  connection.setEncoding("utf8");
  connection.on("data", (piece) => {
    buffer += piece;
    while (buffer.includes("\n")) {
      const end = buffer.indexOf("\n");
      const line = buffer.slice(0, end);
      buffer = buffer.slice(end + 1);
      connection.write(`${answer(line.trim())}\n`);
    }
  });
  connection.on("error", () => console.log("a connection broke"));
}

load();
net.createServer(serve).listen(PORT, HOST, () => console.log(`listening on ${HOST}:${PORT}, with ${tasks.size} tasks`));
