// Syntax highlighting: cuts a program in Python or TypeScript into tokens. It accepts any text, also half-typed code.

/** @typedef {{ kind: string, text: string, start: number }} Token `kind` is empty for plain text. */

const words = (/** @type {string} */ list) => new RegExp(String.raw`\b(?:${list.split(/\s+/).join("|")})\b`);

/** Each kind has a colour in `page/lab.css`. The first that fits counts. @param {Record<string, RegExp>} kinds */
function grammar(kinds) {
  const all = { ...kinds, number: /\b\d[\w.]*/, call: /\b\w+(?=\()/, name: /\.?\b\w+\b(?!\()/, bracket: /[()[\]{}]/ };
  return new RegExp(Object.entries(all).map(([kind, { source }]) => `(?<${kind}>${source})`).join("|"), "g");
}

const PYTHON = grammar({
  todo: /# TODO.*(?:\n[ \t]*#.*)*/,
  comment: /#.*|"""[\s\S]*?(?:"""|$)|'''[\s\S]*?(?:'''|$)/,
  string: /[fbr]{0,2}(?:"(?!"")(?:\\.|[^"\\\n])*"?|'(?!'')(?:\\.|[^'\\\n])*'?)/,
  keyword: words(`and as assert async await break class continue def del elif else except finally for from global if
    import in is lambda nonlocal not or pass raise return self try while with yield`),
  constant: words("True False None"),
});

const TYPESCRIPT = grammar({
  todo: /\/\/ TODO.*(?:\n[ \t]*\/\/.*)*/,
  comment: /\/\/.*|\/\*[\s\S]*?(?:\*\/|$)/,
  string: /"(?:\\.|[^"\\\n])*"?|'(?:\\.|[^'\\\n])*'?|`(?:\\[\s\S]|[^`\\])*`?/,
  keyword: words(String.raw`as async await break case catch class const continue declare default delete(?!\() do else
    export extends finally for from(?=\s["']) function if import in instanceof interface let new of private readonly
    return static switch this throw try type(?=\s\w) typeof var void while yield`),
  constant: words("true false null undefined"),
});

/** Characters that look like a space or like nothing, such as the no-break space. */
export const INVISIBLE = /([^\S\t\n ]|[\u00ad\u200b\u200e\u200f\u2060])/;

/** Together, the tokens are the whole program. @type {(program: string, language: string) => Token[]} */
export function tokenize(program, language) {
  const tokens = [];
  let end = 0;
  for (const { 0: text, index: start, groups = {} } of program.matchAll(language === "Python" ? PYTHON : TYPESCRIPT)) {
    if (groups.name) continue;
    const kind = Object.keys(groups).find((name) => groups[name]) ?? "";
    tokens.push({ kind: "", text: program.slice(end, start), start: end }, { kind, text, start });
    end = start + text.length;
  }
  return [...tokens, { kind: "", text: program.slice(end), start: end }];
}

/** The same lines, with spaces for comments and quotes for strings. @type {(text: string, l: string) => string} */
export function maskText(text, language) {
  const masks = new Map([["comment", " "], ["todo", " "], ["string", '"']]);
  return tokenize(text, language).map((token) => token.text.replace(/./g, masks.get(token.kind) ?? "$&")).join("");
}

/** The bracket beside the cursor and its partner, or nothing. @type {(tokens: Token[], cursor: number) => Token[]} */
export function matchBrackets(tokens, cursor) {
  const open = [];
  for (const token of tokens.filter(({ kind }) => kind === "bracket")) {
    if ("([{".includes(token.text)) {
      open.push(token);
      continue;
    }
    const pair = [open.pop() ?? token, token];
    const isBeside = pair.some(({ start }) => start === cursor || start === cursor - 1);
    if (isBeside && ["()", "[]", "{}"].includes(pair[0].text + token.text)) return pair;
  }
  return [];
}
