// The files beside this one. Large ones are loaded only when they are needed.

/** @param {string} name */
async function fetchFile(name) {
  const response = await fetch(new URL(name, import.meta.url));
  if (!response.ok) throw new Error(`${response.url}: ${response.status}`);
  return response;
}

/**
 * The file names of the WebAssembly modules. There are none if the program was built without them.
 * @type {Record<string, string | undefined>}
 */
export const modules = await (await fetchFile("modules.json")).json();

export const loadText = async (/** @type {string} */ name) => (await fetchFile(name)).text();

/** @type {Map<string, ArrayBuffer>} */
const loaded = new Map();

/**
 * Loads a module, or a file of the driver for Python. The page decompresses it, so that any web server can serve it.
 * @param {string} name
 */
export async function loadFile(name) {
  let content = loaded.get(name) ?? (await (await fetchFile(modules[name] ?? `${name}.py`)).arrayBuffer());
  // Some servers declare the compression, and the browser has then undone it.
  if (new DataView(content).getUint16(0) === 0x1f8b) content = await decompress(content, "gzip");
  loaded.set(name, content);
  return content;
}

/** @type {(content: ArrayBuffer, format: CompressionFormat) => Promise<ArrayBuffer>} */
export const decompress = (content, format) =>
  new Response(new Blob([content]).stream().pipeThrough(new DecompressionStream(format))).arrayBuffer();
