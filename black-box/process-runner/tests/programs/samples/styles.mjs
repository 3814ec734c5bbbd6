// Answers each line after a quarter of a second, in the style of programming that the argument names.

import fs from "node:fs";
import readline from "node:readline";
import { setTimeout as importedTimeout } from "node:timers";
import { promisify } from "node:util";

const DELAY = 250;

function encode(line) {
  const { src, dest, body } = JSON.parse(line);
  return JSON.stringify({ src: dest, dest: src, body });
}

function answer(line) {
  console.error("answering");
  console.log(encode(line));
}

const lines = (input = process.stdin) => readline.createInterface({ input, terminal: false });

function splitter(handle) {
  let unfinished = Buffer.alloc(0);
  return (bytes) => {
    unfinished = Buffer.concat([unfinished, bytes]);
    if (unfinished[unfinished.length - 1] !== 10) return;
    handle(unfinished.toString());
    unfinished = Buffer.alloc(0);
  };
}

const styles = {
  plain: () => lines().on("line", (line) => setTimeout(answer, DELAY, line)),
  data: () => process.stdin.on("data", splitter((line) => importedTimeout(answer, DELAY, line))),
  device: () => lines(fs.createReadStream("/dev/stdin")).on("line", (line) => setTimeout(answer, DELAY, line)),
  async promises() {
    const modern = await import("node:timers/promises").catch(() => ({ setTimeout: promisify(setTimeout) }));
    await fs.promises.readFile(process.argv[1]);
    for await (const line of lines()) {
      await modern.setTimeout(DELAY / 2);
      await fs.promises.readFile(process.argv[1]);
      await promisify(setTimeout)(DELAY / 2);
      answer(line);
    }
  },
  intervals() {
    lines().on("line", (line) => {
      const cancelled = Array.from({ length: 50 }, (_, index) => setTimeout(answer, (index * 37) % 400, line));
      for (const timer of cancelled) clearTimeout(Number(timer));
      const last = setTimeout(answer, DELAY - 40, line);
      let rounds = 0;
      const interval = setInterval(() => (++rounds < 5 ? last.refresh() : clearInterval(interval)), 10);
    });
  },
  immediates() {
    const waitUntil = (end, line) => (Date.now() < end ? setImmediate(waitUntil, end, line) : answer(line));
    lines().on("line", (line) => waitUntil(Date.now() + DELAY, line));
  },
  watchingTheClock() {
    lines().on("line", (line) => {
      const until = Date.now() + DELAY;
      while (Date.now() < until);
      answer(line);
    });
  },
  blocking() {
    const buffer = Buffer.alloc(4096);
    const take = splitter((line) => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, DELAY);
      fs.writeSync(2, "answering\n");
      fs.writeSync(1, `${encode(line)}\n`);
    });
    for (;;) take(buffer.subarray(0, fs.readSync(0, buffer)));
  },
};

styles[process.argv[2]]();
