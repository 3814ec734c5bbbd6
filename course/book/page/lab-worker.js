// Runs a learner's program in virtual time. lab.js starts the text of this function as a worker, inside a sandboxed
// frame that may connect nowhere. So the function uses nothing outside itself.

/**
 * @typedef {{ lines: string[], log: string[], wake: number | null, error: string | null }} LabOutput
 * @typedef {{ due: number, interval: number | null, action: () => void }} VirtualTimer
 * @typedef {Map<number, VirtualTimer>} Timers
 * @typedef {{ seed: number, timers: Timers, read: ((text: string) => void)[], isNew: boolean }} Process
 */

Object.assign(window, {
  archipelLabWorker: () => {
    /** The characters that one turn may write. A request to the server has at most 64 KiB. */
    const WRITTEN_MAX = 15_000;
    /** `new Function` puts two lines before the code. */
    const LINES_BEFORE = 2;
    /** @type {Map<number, Process>} */
    const processes = new Map();
    /** @type {LabOutput} */
    let output = { lines: [], log: [], wake: null, error: null };
    let [library, program, nowNs, wallMs, written, timerCount] = ["", "", 0, 0, 0, 0];

    /** @param {unknown} error */
    function fail(error) {
      const place = error instanceof Error && /program\.js:(\d+)/.exec(error.stack ?? "");
      output.error ??= `${error}${place ? ` (program.js:${Number(place[1]) - LINES_BEFORE})` : ""}`.slice(0, 500);
    }

    /** @param {"lines" | "log"} stream */
    const writer = (stream) => (/** @type {unknown[]} */ ...values) => {
      const text = values.map((value) => (typeof value === "string" ? value : JSON.stringify(value))).join(" ");
      written += text.length + 4;
      if (written > WRITTEN_MAX) throw new RangeError(`more than ${WRITTEN_MAX} characters were written at once`);
      output[stream].push(...text.split("\n"));
    };

    /** @param {Process} process */
    function timersOf({ timers }) {
      /** @param {boolean} repeats */
      const set = (repeats) => (/** @type {() => void} */ action, ms = 0) => {
        const interval = Math.max(1, Math.round(ms) || 0) * 1e6;
        timers.set(++timerCount, { due: nowNs + interval, interval: repeats ? interval : null, action });
        return timerCount;
      };
      const clear = (/** @type {number} */ id) => timers.delete(id);
      return { setTimeout: set(false), setInterval: set(true), clearTimeout: clear, clearInterval: clear };
    }

    /**
     * What the program sees of Node: streams, timers, clocks and random numbers.
     * @param {Process} process
     */
    function globalsOf(process) {
      const random = () => {
        process.seed = (Math.imul(process.seed, 1_664_525) + 1_013_904_223) >>> 0;
        return process.seed / 2 ** 32;
      };
      const on = (/** @type {string} */ event, /** @type {(text: string) => void} */ listener) => {
        if (event === "data") process.read.push(listener);
      };
      const exit = () => fail("process.exit");
      const [log, error] = [writer("lines"), writer("log")];
      return {
        ...timersOf(process),
        process: { stdin: { on, setEncoding() {} }, exit },
        console: { log, info: log, debug: log, error, warn: error },
        Math: Object.assign(Object.create(Math), { random }),
        performance: { now: () => nowNs / 1e6 },
        Date: new Proxy(Date, {
          construct: (real, values) => Reflect.construct(real, values.length > 0 ? values : [wallMs]),
          get: (real, name) => (name === "now" ? () => wallMs : Reflect.get(real, name)),
        }),
      };
    }

    /**
     * Runs the library and the program. An import of the library becomes a declaration on the same lines.
     * @param {Process} process
     */
    function load(process) {
      const globals = globalsOf(process);
      const names = [...library.matchAll(/^export \w+ (\w+)/gm)].map((match) => match[1]);
      const exporting = `${library.replace(/^export /gm, "")}\nreturn { ${names} };`;
      // The library changes `console.log`, so it runs only if it is imported.
      const isImported = program.includes("./node.js");
      const exported = isImported && new Function(...Object.keys(globals), exporting)(...Object.values(globals));
      const code = program.replace(/^import (\{[^}]*\}) from "\.\/node\.js";?/m, "const $1 = library;");
      const run = new Function(...Object.keys(globals), "library", `"use strict";${code}\n//# sourceURL=program.js`);
      run(...Object.values(globals), exported);
    }

    /** Returns to the event loop, so that the program's promises settle. */
    const { port1, port2 } = new MessageChannel();
    const settle = () => new Promise((resolve) => {
      port1.onmessage = resolve;
      port2.postMessage(null);
    });

    /** @param {Process} process */
    const nextTimer = ({ timers }) => [...timers].sort(([, one], [, other]) => one.due - other.due)[0];

    /**
     * @param {Process} process
     * @param {string | null} line
     */
    async function takeTurn(process, line) {
      if (process.isNew) load(process);
      process.isNew = false;
      for (let next = nextTimer(process); next && next[1].due <= nowNs; next = nextTimer(process)) {
        const [id, timer] = next;
        if (timer.interval === null) process.timers.delete(id);
        else timer.due = nowNs + timer.interval;
        timer.action();
        await settle();
      }
      if (line !== null) for (const read of process.read) read(`${line}\n`);
      await settle();
      output.wake = nextTimer(process)?.[1].due ?? null;
    }

    addEventListener("unhandledrejection", (event) => fail(event.reason));
    addEventListener("message", ({ data, ports: [port] }) => {
      ({ library, program } = data);
      port.onmessage = async ({ data: { start, turn } }) => {
        for (const { node, seed } of start) processes.set(node, { seed, timers: new Map(), read: [], isNew: true });
        ({ nowNs, wallMs } = turn);
        [output, written] = [{ lines: [], log: [], wake: null, error: null }, 0];
        await takeTurn(/** @type {Process} */ (processes.get(turn.node)), turn.line).catch(fail);
        port.postMessage(output);
      };
    }, { once: true });
  },
});
