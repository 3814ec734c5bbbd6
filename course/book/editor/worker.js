// The worker in which a whole check runs. The tester is WebAssembly, and calls a runtime for each turn of the program.
// The text of the function is sent to the worker, so it uses nothing outside itself.
//
//   page ─ request ─▶ tester ─ turn ─▶ runtime ─▶ program
//        ◀─ progress, and the number of the turn that is running; then the response

/**
 * @typedef {{ call(request: string): string | Promise<string> }} Runtime
 * @typedef {object} Setup
 * @property {Record<string, ArrayBuffer>} files
 * @property {boolean} isAsync Whether a turn must wait for promises.
 * @property {Record<number, number>} hangs How often each turn has hung in earlier workers.
 * @typedef {object} Tester The exports of `course/browser-module`.
 * @property {WebAssembly.Memory} memory
 * @property {(size: number) => number} request_buffer
 * @property {() => number | Promise<number>} handle_request
 * @property {() => number} response
 * @property {() => number} response_len
 */

/**
 * @param {import("./sandbox.js").WorkerParts} parts
 */
export function runWorker(parts) {
  /** What a lesson's program may print, and the turns that it may take. */
  const [OUTPUT_MAX, TURNS_MAX] = [64 << 10, 10_000];
  const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];

  /** @type {(setup: Setup) => Promise<Runtime> | Runtime | null} */
  function startRuntime({ files, isAsync, hangs }) {
    if (files.python) return parts.startPython(files);
    if (!files.amaro) return null;
    const { startNode, loadCompiler, rewriteModule, runModules, createGlobals, createDigest, wordLikeNode } = parts;
    const [options, digest] = [{ isAsync, watchesLoops: Object.keys(hangs).length > 0 }, createDigest()];
    const compiler = loadCompiler(files, rewriteModule);
    return startNode(compiler, runModules, (it, seed) => createGlobals(it, seed, digest), wordLikeNode, options);
  }

  /**
   * Tells the page which turn is running, so that it can replace a worker that hangs. The new worker repeats the check,
   * and looks for the endless loop in that turn. If it hangs again, the third one leaves the turn out.
   * @type {(runtime: Runtime | null, setup: Setup, port: MessagePort) => Runtime["call"]}
   */
  function watchTurns(runtime, { hangs }, port) {
    let turn = 0;
    return (request) => {
      if (request.startsWith("turn")) {
        turn += 1;
        if (hangs[turn] > 1) return JSON.stringify({ end: { kind: "hang" } });
        if (hangs[turn]) runtime?.call("locate");
        port.postMessage(turn);
      } else if (request.startsWith("kill")) {
        port.postMessage(0);
      } else if (request.startsWith("progress")) {
        port.postMessage({ progress: JSON.parse(request.slice("progress".length)) });
        return "";
      }
      return runtime?.call(request) ?? "";
    };
  }

  /** @type {(setup: Setup, call: Runtime["call"]) => Promise<(request: object) => Promise<object>>} */
  async function startTester({ files, isAsync }, call) {
    /** @type {(address: number, size: number) => string} */
    const read = (address, size) => decoder.decode(new Uint8Array(tester.memory.buffer, address >>> 0, size));
    /** @param {string} text */
    function write(text) {
      const bytes = encoder.encode(text);
      const address = tester.request_buffer(bytes.length) >>> 0;
      new Uint8Array(tester.memory.buffer).set(bytes, address);
    }
    // Only JavaScript Promise Integration lets WebAssembly wait for the program's promises.
    const [Suspending, promising] = ["Suspending", "promising"].map((name) => Reflect.get(WebAssembly, name));
    /** @type {(address: number, size: number) => unknown} */
    const callPage = isAsync
      ? new Suspending(async (/** @type {number} */ address, /** @type {number} */ size) =>
        write(await call(read(address, size))))
      : (address, size) => write(/** @type {string} */ (call(read(address, size))));
    const { instance } = await WebAssembly.instantiate(files.course, { page: { call_page: callPage } });
    const tester = /** @type {Tester} */ (instance.exports);
    const handle = isAsync ? promising(tester.handle_request) : tester.handle_request;
    return async (request) => {
      write(JSON.stringify(request));
      try {
        await handle();
      } catch (error) {
        // After a panic, the response is its message.
        if (!read(tester.response(), tester.response_len()).startsWith('{"error"')) throw error;
      }
      return JSON.parse(read(tester.response(), tester.response_len()));
    };
  }

  /** Runs a lesson's program to its end. @type {(program: string, call: Runtime["call"]) => Promise<object>} */
  async function runProgram(program, call) {
    const clocks = (/** @type {number} */ nowNs) => `${nowNs} ${BigInt(startMs) * 1_000_000n + BigInt(nowNs)}`;
    const startMs = Date.now();
    call(`sources ${JSON.stringify({ library: "", programs: [program] })}`);
    call(`start 0 0 ${Math.floor(Math.random() * 2 ** 32)} ${clocks(0)}`);
    let [output, nowNs] = ["", 0];
    for (let turn = 0; turn < TURNS_MAX && output.length <= OUTPUT_MAX; turn += 1) {
      const { out = "", log = "", unflushed = "", wake, end } = JSON.parse(await call(`turn 0 ${clocks(nowNs)} `));
      output += out + log;
      if (output.length > OUTPUT_MAX) break;
      if (end || !wake) return { output: output + unflushed, end };
      nowNs = wake;
    }
    return { output: output.slice(0, OUTPUT_MAX), end: { kind: "flood" } };
  }

  addEventListener("message", ({ data: setup, ports: [port] }) => {
    const started = (async () => {
      const call = watchTurns(await startRuntime(setup), setup, port);
      const respond = setup.files.course ? await startTester(setup, call) : null;
      return (/** @type {{ program: string, modules?: object }} */ { modules, ...request }) => {
        if (modules) call(`sources ${JSON.stringify({ modules })}`);
        return respond ? respond(request) : runProgram(request.program, call);
      };
    })();
    port.onmessage = ({ data }) =>
      started.then((respond) => respond(data)).catch((error) => ({ error: `${error}` }))
        .then((response) => port.postMessage({ response }));
  }, { once: true });
}
