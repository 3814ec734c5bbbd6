// Shows the characters of stored texts that would be invisible: control characters, and spaces at an end.

/**
 * @param {string} tag
 * @param {{ className?: string, title?: string }} properties
 * @param {string | Node} content
 */
function element(tag, properties, content) {
  const created = Object.assign(document.createElement(tag), properties);
  created.append(content);
  return created;
}

/** Control characters, marks of direction, and spaces without a width. Joiners are part of many scripts and emoji. */
const INVISIBLE = String.raw`[\p{Cc}\u00ad\u061c\u200b\u200e\u200f\u2028-\u202e\u2060\u2066-\u2069\ufeff]`;
const IN_SENTENCES = new RegExp(String.raw`(?![\t\n\r])${INVISIBLE}`, "gu");
/** Two names that differ must look different, so other kinds of spaces and runs of spaces are marked too. */
const IN_NAMES = new RegExp(String.raw`(^ +| +$| {2,}|${INVISIBLE}|(?! )\p{Zs})`, "u");
const IN_VALUES = new RegExp(String.raw`((?<! ) +(?=[\r\n]|$)|\n$|(?!\n)${INVISIBLE}|(?! )\p{Zs}(?=[\r\n]|$))`, "u");

/** @param {string} character */
const codeOf = (character) => `⟨U+${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}⟩`;

/**
 * Replaces invisible characters with their code, as in ⟨U+202E⟩. Some of them would reverse the text around them.
 * @param {string} text
 */
export const visible = (text) => text.replace(IN_SENTENCES, codeOf);

/** @type {Record<string, string>} */
const WHITE_SPACE = { " ": "space", "\t": "tab", "\n": "newline", "\r": "return" };

/**
 * White space stays in the text, so that it is copied with it. The style sheet draws its sign.
 * @param {string} found
 * @param {boolean} isName
 */
function mark(found, isName) {
  const kind = WHITE_SPACE[found.charAt(0)];
  if (!kind || (isName && kind !== "space")) return element("span", { className: "mark" }, codeOf(found));
  const title = found.length > 1 ? `${found.length} spaces` : kind === "return" ? "carriage return" : kind;
  return element("span", { className: `mark ${kind}`, title }, found);
}

/**
 * @param {string} text
 * @param {boolean} isName
 * @returns {DocumentFragment}
 */
function marked(text, isName) {
  const fragment = new DocumentFragment();
  text.split(isName ? IN_NAMES : IN_VALUES).forEach((part, index) => {
    if (part !== "") fragment.append(index % 2 === 0 ? part : mark(part, isName));
  });
  return fragment;
}

/**
 * The name of a key, a field, a queue or a room.
 * @param {string} name
 */
export const markedName = (name) =>
  name === "" ? element("em", {}, "(empty)") : element("bdi", { className: "name" }, marked(name, true));

/**
 * A value with any number of lines.
 * @param {string} text
 */
export const markedValue = (text) => marked(text, false);
