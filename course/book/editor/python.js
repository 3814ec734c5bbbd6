// Python in the worker: CPython as WebAssembly, in which driver.py runs the programs. The text of the function is sent
// to the worker, so it uses nothing outside itself.

/**
 * The exports of `xtask/src/lab_modules/python.c`.
 * @typedef {object} Interpreter
 * @property {WebAssembly.Memory} memory
 * @property {() => void} _initialize
 * @property {(size: number) => number} allocate
 * @property {(name: number, code: number, size: number, isPackage: boolean) => void} add_module
 * @property {(driver: number) => number} start
 * @property {(request: number) => number} respond
 */

/**
 * @param {Record<string, ArrayBuffer>} files
 * @returns {Promise<import("./worker.js").Runtime>}
 */
export async function startPython(files) {
  const [SUCCESS, BAD_DESCRIPTOR, NOT_IMPLEMENTED, CHARACTER_DEVICE] = [0, 8, 52, 2];
  const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];
  let [printed, lastTurn] = ["", "turn 0 0 0"];
  const view = () => new DataView(python.memory.buffer);
  const bytes = () => new Uint8Array(python.memory.buffer);

  /** @type {(size: number, typeOffset: number) => (descriptor: number, address: number) => number} */
  const describeStream = (size, typeOffset) => (descriptor, address) => {
    if (descriptor > 2) return BAD_DESCRIPTOR;
    bytes().fill(0, address, address + size)[address + typeOffset] = CHARACTER_DEVICE;
    return SUCCESS;
  };

  /**
   * The calls of WASI that the interpreter needs. It has no files and no environment.
   * @type {Record<string | symbol, (...values: number[]) => number>}
   */
  const system = {
    environ_sizes_get(count, size) {
      for (const address of [count, size]) view().setUint32(address, 0);
      return SUCCESS;
    },
    random_get: () => SUCCESS,
    fd_prestat_get: () => BAD_DESCRIPTOR,
    fd_fdstat_get: describeStream(24, 0),
    fd_filestat_get: describeStream(64, 16),
    clock_res_get(_clock, address) {
      view().setBigUint64(address, 1n, true);
      return SUCCESS;
    },
    clock_time_get(_clock, _precision, address) {
      view().setBigUint64(address, BigInt(lastTurn.split(" ")[3]), true);
      return SUCCESS;
    },
    fd_write(_descriptor, vectors, count, written) {
      let total = 0;
      for (let vector = vectors; vector < vectors + 8 * count; vector += 8) {
        const [start, size] = [view().getUint32(vector, true), view().getUint32(vector + 4, true)];
        printed = (printed + decoder.decode(bytes().subarray(start, start + size))).slice(-2000);
        total += size;
      }
      view().setUint32(written, total, true);
      return SUCCESS;
    },
  };
  const wasi = new Proxy(system, { get: (calls, name) => calls[name] ?? (() => NOT_IMPLEMENTED) });
  const { instance } = await WebAssembly.instantiate(files.python, { wasi_snapshot_preview1: wasi });
  const python = /** @type {Interpreter} */ (instance.exports);

  /** @param {Uint8Array} content */
  function store(content) {
    const address = python.allocate(content.length);
    bytes().set(content, address);
    return address;
  }

  python._initialize();
  const library = new Uint8Array(files["python-library"]);
  let offset = 4 + new DataView(library.buffer).getUint32(0, true);
  for (const [name, size, isPackage] of JSON.parse(decoder.decode(library.subarray(4, offset)))) {
    python.add_module(store(encoder.encode(name)), store(library.subarray(offset, offset + size)), size, isPackage);
    offset += size;
  }
  if (python.start(store(new Uint8Array(files.driver))) !== 0) throw new Error(`Python has not started: ${printed}`);

  /** @param {string} request */
  function call(request) {
    if (request.startsWith("turn")) lastTurn = request;
    const address = python.respond(store(encoder.encode(request)));
    if (address === 0) throw new Error(`Python has failed: ${printed}`);
    return decoder.decode(bytes().subarray(address, bytes().indexOf(0, address)));
  }

  call(`sources ${JSON.stringify({ event_loop: decoder.decode(files.event_loop) })}`);
  return { call };
}
