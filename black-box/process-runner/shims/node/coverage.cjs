// Line coverage, from the block counters of V8. Node replaces types by spaces, so positions are those of the source.

const { builtin } = require("./runtime.cjs");

/** @typedef {{ startOffset: number, endOffset: number, count: number }} Block */
/** @typedef {{ url: string, functions: { ranges: Block[] }[] }} Script */

/**
 * The numbers of the lines whose words all lie in blocks that have not run.
 * @type {(source: string, blocks: Block[]) => number[]}
 */
function findMissedLines(source, blocks) {
  const isMissed = new Uint8Array(source.length);
  // V8 lists a block before those that it contains.
  for (const { startOffset, endOffset, count } of blocks) isMissed.fill(count === 0 ? 1 : 0, startOffset, endOffset);
  const missed = [];
  let offset = 0;
  for (const [index, line] of source.split("\n").entries()) {
    const first = line.search(/\w/);
    if (first >= 0 && isMissed[offset + first]) {
      const end = line.replace(/\W+$/, "").length;
      if (!isMissed.subarray(offset + first, offset + end).includes(0)) missed.push(index + 1);
    }
    offset += line.length + 1;
  }
  return missed;
}

/**
 * @typedef {object} Coverage
 * @property {() => number[]} takeMissedLines Returns the lines that have not run since the last call.
 * @property {() => void} stop Removes the counters, which slow all code down.
 */

/**
 * Begins to count, before a file is compiled.
 * @type {(url: string, source: string) => Coverage}
 */
function measureCoverage(url, source) {
  const session = new (builtin("inspector").Session)();
  session.connect();
  session.post("Profiler.enable");
  session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });
  const takeMissedLines = () => {
    /** @type {Script[]} */
    let scripts = [];
    /** @type {(error: unknown, coverage?: { result: Script[] }) => void} */
    const keep = (_error, coverage) => {
      scripts = coverage?.result.filter((script) => script.url === url) ?? [];
    };
    // A session in the same thread responds at once.
    session.post("Profiler.takePreciseCoverage", keep);
    if (scripts.length !== 1) return [];
    return findMissedLines(source, scripts[0].functions.flatMap(({ ranges }) => ranges));
  };
  return { takeMissedLines, stop: () => session.post("Profiler.stopPreciseCoverage") };
}

module.exports = { measureCoverage };
