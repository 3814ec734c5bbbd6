// What the keys do in the editor, beyond a plain text area: they indent, close brackets, and comment lines out.

/**
 * Replaces the text between `from` and `to`. The cursor then follows the new text, unless there is a `selection`.
 * @typedef {{ from: number, to: number, text: string, selection?: [number, number] }} Edit
 * @typedef {Pick<HTMLTextAreaElement, "value" | "selectionStart" | "selectionEnd">} Area
 */

const CLOSING = new Map([["(", ")"], ["[", "]"], ["{", "}"], ['"', '"']]);

/** @type {(text: string, position: number) => number} */
const lineStart = (text, position) => text.slice(0, position).lastIndexOf("\n") + 1;

/** Changes the lines that the selection touches. @type {(area: Area, change: (lines: string) => string) => Edit} */
function changeLines({ value, selectionStart: start, selectionEnd: end }, change) {
  const [from, to] = [lineStart(value, start), `${value}\n`.indexOf("\n", Math.max(start, end - 1))];
  const text = change(value.slice(from, to));
  const cursor = Math.max(from, start + text.length - (to - from));
  return { from, to, text, selection: start === end ? [cursor, cursor] : [from, from + text.length] };
}

/** @type {(lines: string, sign: string) => string} */
function toggleComment(lines, sign) {
  const filled = lines.split("\n").filter((line) => line.trim());
  if (filled.every((line) => line.trim().startsWith(sign))) {
    return lines.replace(new RegExp(`^([ \t]*)${sign} ?`, "gm"), "$1");
  }
  const depth = Math.min(...filled.map((line) => line.search(/\S/)));
  return lines.replace(new RegExp(String.raw`^.{${depth}}(?=.*\S)`, "gm"), `$&${sign} `);
}

/** Nothing if the key does what it does everywhere. @type {(e: KeyboardEvent, a: Area, l: string) => Edit | null} */
export function editFor({ key, shiftKey, ctrlKey, metaKey, altKey }, area, language) {
  const [step, sign] = language === "Python" ? ["    ", "#"] : ["  ", "//"];
  const { value, selectionStart: from, selectionEnd: to } = area;
  const [before, next] = [value.slice(lineStart(value, from), from), value.charAt(to)];
  const isInEmptyPair = CLOSING.get(before.slice(-1)) === next;
  const dedent = (/** @type {string} */ lines) => lines.replace(new RegExp(`^( {1,${step.length}}|\t)`, "gm"), "");
  /** @type {(left: string, right: string) => Edit} */
  const aroundCursor = (left, right) =>
    ({ from, to, text: left + right, selection: [from + left.length, from + left.length] });

  // Windows reports AltGr, with which a French keyboard types brackets, as Ctrl and Alt.
  if (metaKey || (ctrlKey && !altKey)) return key === "/" ? changeLines(area, (it) => toggleComment(it, sign)) : null;
  if (key === "Tab" && shiftKey) return changeLines(area, dedent);
  if (key === "Tab" && from < to) return changeLines(area, (lines) => lines.replace(/^(?=.)/gm, step));
  if (key === "Tab") return { from, to, text: step.slice(before.length % step.length) };
  if (key === "Enter") {
    const [indent, code] = [before.replace(/\S.*/, ""), before.trim()];
    const opens = /[:{([]$/.test(code) && !code.startsWith(sign);
    if (opens) return aroundCursor(`\n${indent}${step}`, isInEmptyPair ? `\n${indent}` : "");
    const endsBlock = language === "Python" && /^(return|break|continue|raise)\b/.test(code) && !next.trim();
    return { from, to, text: `\n${endsBlock ? dedent(indent) : indent}` };
  }
  const closing = CLOSING.get(key);
  if (from < to) {
    return closing ? { from, to, text: key + value.slice(from, to) + closing, selection: [from + 1, to + 1] } : null;
  }
  if (key === next && [...CLOSING.values()].includes(key)) return { from, to: to + 1, text: key };
  if (key === "Backspace" && isInEmptyPair) return { from: from - 1, to: to + 1, text: "" };
  if (["Backspace", "}"].includes(key) && /^ +$/.test(before)) {
    return { from: from - (before.length % step.length || step.length), to, text: key === "}" ? key : "" };
  }
  const endsString = key === '"' && (before.endsWith(key) || before.split(key).length % 2 === 0);
  return closing && !endsString && /^[\s)\]},;:]?$/.test(next) ? aroundCursor(key, closing) : null;
}
