// Takes the place of the lab in `archipel lab debug`: the turns come from a recording. Node loads this file with
// `--require`. It answers the shim's reads of standard input, and takes what is written to standard output.

const { Buffer, builtin, process, shimFolder } = require("./runtime.cjs");

/** @typedef {{ line: string, title: string, sent: unknown[] | null }} Turn */

const [fs, path, inspector, url, util] = ["fs", "path", "inspector", "url", "util"].map(builtin);
const { readSync, writeSync } = fs;
const folder = path.resolve(shimFolder, "../..");
/** @type {{ start: string, stop: number, firstShown: number, turns: Turn[], texts: Record<string, string> }} */
const { start, stop, firstShown, turns, texts } = JSON.parse(fs.readFileSync(`${folder}/recording.json`, "utf8"));

let turnCount = 0;
let unread = Buffer.alloc(0);
let written = Buffer.alloc(0);

/** @param {string[]} lines */
const say = (...lines) => writeSync(2, `${lines.join("\n")}\n`);

/** @type {(code: number, ...lines: string[]) => void} */
function end(code, ...lines) {
  say("", ...lines);
  process.reallyExit(code);
}

/** @param {unknown[]} messages */
function listing(messages) {
  const lines = messages.length > 0 ? messages.map((message) => JSON.stringify(message)) : [texts.nothing];
  return lines.map((line) => `  ${line.slice(0, 300)}`);
}

/**
 * The message in a line, the line itself if it has none, or nothing if it is for the lab.
 * @param {string} line
 * @returns {unknown[]}
 */
function parse(line) {
  try {
    const { src, dest, body } = JSON.parse(line);
    return dest === "lab" ? [] : [{ src, dest, body }];
  } catch {
    return [line];
  }
}

/**
 * Ends the replay if the program has not sent what it sent in the recording.
 * @param {Turn} turn
 */
function compare(turn) {
  const lines = written.toString().split("\n");
  written = Buffer.from(lines.pop());
  const sent = lines.flatMap(parse);
  if (turn.sent === null) end(0, texts.failed, ...listing(sent), texts.next);
  else if (!util.isDeepStrictEqual(sent, turn.sent)) {
    end(1, texts.differs, turn.title, texts.then, ...listing(turn.sent), texts.now, ...listing(sent), texts.next);
  }
}

/** Lets a debugger stop at the next line of the program's own code: each line has a breakpoint until one is hit. */
function stopSoon() {
  const [own, shims] = [path.dirname(folder), folder].map((name) => `${url.pathToFileURL(name).href}/`);
  const session = new inspector.Session();
  /** @type {string[]} */
  const breakpoints = [];
  session.connect();
  session.on("Debugger.scriptParsed", (/** @type {any} */ { params: { scriptId, url: file, endLine } }) => {
    if (!file.startsWith(own) || file.startsWith(shims) || /\/node\.ts$|\/node_modules\//.test(file)) return;
    for (let lineNumber = 0; lineNumber <= endLine; lineNumber++) {
      /** @type {(error: unknown, result: any) => unknown} */
      const keep = (error, result) => error || breakpoints.push(result.breakpointId);
      session.post("Debugger.setBreakpoint", { location: { scriptId, lineNumber } }, keep);
    }
  });
  session.on("Debugger.paused", () => {
    session.removeAllListeners();
    for (const breakpointId of breakpoints) session.post("Debugger.removeBreakpoint", { breakpointId });
    // A step skips a file only if all sessions skip it, so this one must not object to the editor's `skipFiles`.
    session.post("Debugger.setBlackboxPatterns", { patterns: [".*"] });
  });
  session.post("Debugger.enable");
}

/** @param {number} number */
function beginTurn(number) {
  if (number >= firstShown) say(turns[number - 1].title);
  if (number === stop && inspector.url() !== undefined) stopSoon();
}

/** @type {(descriptor: number, buffer: Uint8Array, ...others: unknown[]) => number} */
fs.readSync = (descriptor, buffer, ...others) => {
  if (descriptor !== 0) return readSync(descriptor, buffer, ...others);
  if (unread.length === 0) {
    if (turnCount > 0) compare(turns[turnCount - 1]);
    if (turnCount === turns.length) end(0, texts.end);
    unread = Buffer.from(`${turns[turnCount++].line}\n`);
    // The first turn has begun with the start of the program.
    if (turnCount > 1) beginTurn(turnCount);
  }
  const count = unread.copy(buffer);
  unread = unread.subarray(count);
  return count;
};

/** @type {(descriptor: number, data: string | Uint8Array, ...others: unknown[]) => number} */
fs.writeSync = (descriptor, data, ...others) => {
  if (descriptor !== 1) return writeSync(descriptor, data, ...others);
  const bytes = Buffer.from(data);
  // What the shim tells the lab begins with this byte.
  if (bytes[0] !== 0x1e) written = Buffer.concat([written, bytes]);
  else if (bytes.toString("latin1", 1, 2) === "!") end(1, bytes.toString("utf8", 2).trim());
  return bytes.length;
};

const work = `${folder}/work`;
fs.rmSync(work, { recursive: true, force: true });
fs.mkdirSync(work);
process.chdir(work);
process.env.ARCHIPEL_LAB_SHIM = start;
require("./shim.cjs");
beginTurn(1);
