// Runs programs in the browser: in a worker, inside a frame that has an origin of its own and may connect nowhere.

import { createDigest } from "./digest.js";
import { wordLikeNode } from "./errors.js";
import { loadFile, modules } from "./files.js";
import { runModules } from "./linker.js";
import { rewriteModule } from "./module-syntax.js";
import { createGlobals } from "./node-globals.js";
import { startNode } from "./node.js";
import { startPython } from "./python.js";
import { runStopwatch, waitForHang } from "./stopwatch.js";
import { texts } from "./texts.js";
import { loadCompiler } from "./typescript.js";
import { runWorker } from "./worker.js";

/**
 * A check or a program, here or on the reader's machine. After a check, it responds to the player.
 * @typedef {{ ask: string, language?: string, program?: string, modules?: object, [field: string]: unknown }} Request
 * @typedef {{ ask(request: Request, onProgress?: (progress: any) => void): Promise<any>, stop(): void }} Session
 */

/** The functions whose text is sent to the worker. @typedef {typeof PARTS} WorkerParts */
const PARTS =
  { startPython, startNode, loadCompiler, rewriteModule, runModules, createGlobals, createDigest, wordLikeNode };

/** A turn that has computed for so long hangs. */
const TURN_MS_MAX = 5000;
/** A lesson's program does all its work in one turn, which can take many seconds on a slow machine. */
const LESSON_TURN_MS_MAX = 30_000;

const FRAME = `<meta http-equiv="Content-Security-Policy"
  content="default-src 'none'; script-src 'unsafe-inline' 'unsafe-eval' blob:; worker-src blob:">
  <script>addEventListener("message", ({ data: { scripts, setup }, ports: [requests, ticks, control] }) => {
    const start = (script) => new Worker(URL.createObjectURL(new Blob([script], { type: "text/javascript" })));
    const [worker, stopwatch] = scripts.map(start);
    worker.postMessage(setup, [requests]);
    stopwatch.postMessage(null, [ticks]);
    control.onmessage = () => { worker.terminate(); stopwatch.terminate(); control.postMessage(null); };
  }, { once: true });</script>`;

/** True if the site has what programs need to run in the browser. */
export const hasSandbox = Boolean(modules.python);

/** Comments, strings and types do not count: Paxos has promises too. @param {string} program */
function usesPromises(program) {
  const code = program.replace(/\/\/.*|\/\*[\s\S]*?\*\/|(["'])(?:\\.|(?!\1).)*\1/g, "");
  return /\b(async|await|new Promise|Promise(?=\.\w)|queueMicrotask|nextTick)\b|\.then\(/.test(code);
}

/** The program, and the modules that it may import, directly or not. @param {Request} request */
function sourcesInUse({ program = "", modules: files = {} }) {
  const used = new Set([program]);
  for (const source of used) {
    for (const [path, text] of Object.entries(files)) if (source.includes(`/${path.split("/").at(-1)}`)) used.add(text);
  }
  return [...used];
}

/**
 * @param {Request} request
 * @param {Record<number, number>} hangs
 * @returns {Promise<import("./worker.js").Setup>}
 */
async function prepare(request, hangs) {
  const { ask, language } = request;
  const runtime = language === "Python" ? ["python", "python-library", "driver", "event_loop"] : ["amaro", "acorn"];
  const names = { run: runtime, check: ["course", ...runtime] }[ask] ?? ["course"];
  const isAsync = names.includes("amaro") && (ask === "run" || sourcesInUse(request).some(usesPromises));
  if (isAsync && ask === "check" && !("Suspending" in WebAssembly)) throw new Error(texts.noPromises);
  const files = await Promise.all(names.map(async (name) => [name, await loadFile(name)]));
  return { files: Object.fromEntries(files), isAsync, hangs };
}

/** @param {import("./worker.js").Setup} setup */
async function startWorker(setup) {
  const frame = Object.assign(document.createElement("iframe"), { hidden: true, srcdoc: FRAME });
  frame.setAttribute("sandbox", "allow-scripts");
  await new Promise((resolve) => document.body.append(Object.assign(frame, { onload: resolve })));
  const [requests, ticks, control] = [new MessageChannel(), new MessageChannel(), new MessageChannel()];
  const script = `(${runWorker})({ ${Object.entries(PARTS).map(([name, part]) => `${name}: ${part}`)} })`;
  const scripts = [script, `(${runStopwatch})()`];
  frame.contentWindow?.postMessage({ scripts, setup }, "*", [requests.port2, ticks.port2, control.port2]);
  control.port1.onmessage = () => frame.remove();
  return { port: requests.port1, stopwatch: ticks.port1, stop: () => control.port1.postMessage(null) };
}

/**
 * Sends a request to a worker. The result is its response, or the number of a turn that hangs.
 * @param {{ port: MessagePort, stopwatch: MessagePort }} worker
 * @param {Request} request
 * @param {(progress: unknown) => void} onProgress
 * @param {AbortSignal} signal
 * @returns {Promise<{ response?: unknown, hangsIn?: number }>}
 */
function exchange({ port, stopwatch }, request, onProgress, signal) {
  const limitMs = request.ask === "run" ? LESSON_TURN_MS_MAX : TURN_MS_MAX;
  const ended = new AbortController();
  let turn = 0;
  return new Promise((resolve, reject) => {
    signal.onabort = () => reject(new Error(texts.stopped));
    waitForHang(stopwatch, () => turn, limitMs, ended.signal).then((hangsIn) => resolve({ hangsIn }));
    port.onmessage = ({ data }) => {
      if (typeof data === "number") turn = data;
      else if (data.progress) onProgress(data.progress);
      else resolve(data);
    };
    port.postMessage(request);
  }).finally(() => ended.abort());
}

/** @returns {Session} */
export function openSandbox() {
  const controller = new AbortController();
  /** @type {Awaited<ReturnType<typeof startWorker>> | null} */
  let worker = null;
  /** @type {Record<number, number>} */
  const hangs = {};
  return {
    async ask(request, onProgress = () => {}) {
      const isFirst = !worker;
      for (;;) {
        worker ??= await startWorker(await prepare(request, hangs));
        if (controller.signal.aborted) {
          worker.stop();
          throw new Error(texts.stopped);
        }
        const { response, hangsIn } = await exchange(worker, request, onProgress, controller.signal);
        if (!hangsIn) return response;
        worker.stop();
        if (!isFirst) throw new Error(texts.hangs);
        worker = null;
        hangs[hangsIn] = (hangs[hangsIn] ?? 0) + 1;
      }
    },
    stop() {
      controller.abort();
      worker?.stop();
    },
  };
}
