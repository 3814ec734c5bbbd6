// The connection to the cluster, which is the production code. It runs in this page as WebAssembly if index.html names
// a module, otherwise in the program that serves the page. Requests and responses are JSON; src/responder.rs
// lists them.

/** A node has broken one of its own assertions, and the run is over. The message is that of the assertion. */
export class NodePanic extends Error {}

/**
 * Opens the cluster. Returns a function that sends a request, given its name and its fields, and returns a promise of
 * the response.
 */
export async function openCluster() {
  const module = document.getElementById("module");
  // In a lab's page of the book, the check that has made the run responds.
  const send = frameElement?.archipelRespond ?? (module ? await connectToModules(module) : connectToServer());
  // Requests are sent one by one, because each may depend on what the last one has changed.
  let last = Promise.resolve();
  return (name, fields = {}) => {
    const response = last.then(() => send({ ask: name, ...fields }));
    last = response.catch(() => {});
    return response.then(checkResponse);
  };
}

function checkResponse(response) {
  if (response.broken) throw new NodePanic(response.broken);
  if (response.error) throw new Error(response.error);
  return response;
}

/** The token with which the user has logged in on the page for the running cluster, if this is a page of a node. */
const loadToken = () => JSON.parse(sessionStorage.getItem("archipel-token"))?.token;

/** The reason in an error response, which is text or JSON. */
async function readError(response) {
  const text = await response.text();
  try {
    return JSON.parse(text).error;
  } catch {
    return text;
  }
}

/** Connects to the program that serves this page. It runs a cluster for this tab until the tab is closed. */
function connectToServer() {
  const id = Array.from(crypto.getRandomValues(new Uint32Array(4)), (part) => part.toString(36)).join("");
  const url = new URL(`run/${id}`, document.baseURI);
  const token = loadToken();
  const headers = { "Content-Type": "application/json", ...(token ? { Authorization: `Bearer ${token}` } : {}) };
  addEventListener("pagehide", () => { fetch(`${url}/close`, { method: "POST", headers, keepalive: true }); });
  // The browser may restore the page from its cache, but its cluster no longer exists.
  addEventListener("pageshow", (event) => { if (event.persisted) location.reload(); });
  return async (request) => {
    const response = await fetch(url, { method: "POST", headers, body: JSON.stringify(request) });
    if (!response.ok) throw new Error(await readError(response));
    return response.json();
  };
}

/** Loads and compiles a module. The page decompresses it itself, so that any web server can serve it. */
async function compileModule(url) {
  if (!("DecompressionStream" in window)) throw new Error("this browser has no DecompressionStream");
  const response = await fetch(url);
  if (!response.ok) throw new Error(`${url}: ${response.status}`);
  const decompressed = response.body.pipeThrough(new DecompressionStream("gzip"));
  const headers = { "Content-Type": "application/wasm" };
  return WebAssembly.compileStreaming(new Response(decompressed, { headers }));
}

/** Starts a module. Returns a function that sends it a request. A panic ends the module, and a new one is started. */
export async function startModule(url) {
  const module = await compileModule(url);
  const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];
  let { exports } = await WebAssembly.instantiate(module, {});
  const readResponse = () =>
    JSON.parse(decoder.decode(new Uint8Array(exports.memory.buffer, exports.response(), exports.response_len())));
  const call = async (request) => {
    const bytes = encoder.encode(JSON.stringify(request));
    const address = exports.request_buffer(bytes.length);
    new Uint8Array(exports.memory.buffer, address, bytes.length).set(bytes);
    try {
      exports.handle_request();
      return readResponse();
    } catch (trap) {
      const { panic } = trap instanceof WebAssembly.RuntimeError ? readResponse() : {};
      ({ exports } = await WebAssembly.instantiate(module, {}));
      return { panic: panic ?? { message: `${trap}` } };
    }
  };
  return repeatAfterPanic(call);
}

/**
 * Returns a function that sends a request with `call`. If a node panics, the same scenario runs again in the new
 * module, and ends before the event that has panicked. So the reader can still watch it, as in a program that catches
 * the panic.
 */
function repeatAfterPanic(call) {
  /** The request that has opened the run, and the moment up to which it has run. */
  let opened = null, until = 0;
  return async (request) => {
    if (request.ask === "open") [opened, until] = [request, 0];
    if (request.ask === "story") opened = null;
    if (request.ask === "run") until = Math.max(until, request.until);
    const response = await call(request);
    if (!response.panic) return response;
    // A run that was only tried has panicked, not the one that the reader watches.
    const isTrial = opened && request.ask === "split-vote";
    if (!isTrial && (!opened || opened.panic || !response.panic.event)) return { broken: response.panic.message };
    if (!isTrial) opened = { ...opened, panic: response.panic };
    await call(opened);
    await call({ ask: "run", until, events: Number.MAX_SAFE_INTEGER });
    return isTrial ? {} : call(request);
  };
}

/** Runs the cluster in this page. The Redis-compatible store is a module of its own, loaded when a reader opens the
 * store. */
async function connectToModules({ href, dataset }) {
  const sendToCluster = await startModule(href);
  let sendToStore = null, send = sendToCluster;
  return async (request) => {
    if (request.ask === "open" || request.ask === "story") send = sendToCluster;
    if (request.ask === "open" && / ?--system (redis|store)\b/.test(request.scenario) && dataset.store) {
      sendToStore ??= startModule(new URL(dataset.store, href).href);
      send = await sendToStore;
    }
    const response = await send(request);
    if (response.systems && dataset.store) response.systems = [...new Set([...response.systems, "store"])];
    return response;
  };
}
