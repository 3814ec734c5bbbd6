// Prints the TypeScript on standard input as JavaScript. Node replaces types by spaces, which this removes.

import { readFileSync } from "node:fs";
import { stripTypeScriptTypes } from "node:module";

const source = readFileSync(0, "utf8");
const blanked = stripTypeScriptTypes(source).split("\n");
const lines = [];
source.split("\n").forEach((line, number) => {
  const marked = [...line].map((character, column) => (character === [...blanked[number]][column] ? character : "\0"));
  const kept = marked.join("").replace(/(?<=\S) *\0[\0 ]*\0/g, "").replace(/^( *)\0[\0 ]*/, "$1").replace(/\0/g, "");
  if (kept.trim() !== "" || line.trim() === "") lines.push(kept.replace(/\{,? +(?=\w)/, "{ ").trimEnd());
  // A comment above a type goes with it.
  else while (/^\s*(\/\*\*|\/\/ (?!<))/.test(lines.at(-1) ?? "")) lines.pop();
});
// The lines of a starter are comments here. They may only have types in declarations.
const untyped = lines.map((line) => line.replace(/^(\s*\/\/: +(?:const|let) \w+): [^=]+ =/, "$1 ="));
const code = untyped.join("\n").replace(/\n{3,}/g, "\n\n").replaceAll("../../library/node.ts", "./node.js");
console.log("// @ts-nocheck: generated from the TypeScript by course/labs/tests/course/javascript.rs");
console.log(code.trimEnd());
