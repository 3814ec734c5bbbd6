// Turns a module in TypeScript into a function, so that each node can run its own copy. Every line keeps its number.
// The text of the function is sent to the worker, so it uses nothing outside itself.

/**
 * @typedef {(specifier: string, names: string[], line: number) => object} Importer
 * @typedef {(scope: { [name: string]: unknown, $import: Importer }) => object} Module
 * @typedef {{ file: string, globals: string[], isAsync: boolean, watchesLoops: boolean }} ModuleOptions
 */

/**
 * Loads Amaro, with which Node removes types.
 * @param {ArrayBuffer} script
 */
export function loadCompiler(script) {
  /** @param {string} base64 */
  function decodeBase64(base64) {
    const text = atob(base64);
    const bytes = new Uint8Array(text.length);
    for (let index = 0; index < text.length; index += 1) bytes[index] = text.charCodeAt(index);
    return bytes;
  }
  const amaro = { exports: { transformSync: (/** @type {string} */ code, _options = {}) => ({ code }) } };
  const builtins = () => ({ Buffer: { from: decodeBase64 }, TextEncoder, TextDecoder });
  new Function("module", "exports", "require", new TextDecoder().decode(script))(amaro, amaro.exports, builtins);

  // WebKit gives every error a `line`, which may be one of the library. So this field has another name.
  /** @type {(message: string, sourceLine: number, code?: string) => Error} */
  const syntaxError = (message, sourceLine, code) => Object.assign(new SyntaxError(message), { sourceLine, code });
  const blank = (/** @type {string} */ text) => text.replace(/[^\n]/g, " ");

  /** @param {string} source */
  function removeTypes(source) {
    try {
      return amaro.exports.transformSync(source, { mode: "strip-only" }).code.replace(/^#!.*/, "");
    } catch (error) {
      const { code, message, startLine } = /** @type {{ code: string, message: string, startLine: number }} */ (error);
      const kind = code === "UnsupportedSyntax" ? "UNSUPPORTED" : "INVALID";
      throw syntaxError(message, startLine, `ERR_${kind}_TYPESCRIPT_SYNTAX`);
    }
  }

  /** The declarations for `import CLAUSE from`. @type {(clause: string, specifier: string, line: number) => string} */
  function declareImport(clause, specifier, line) {
    const text = clause.replace(/\/\/.*|\/\*[\s\S]*?\*\//g, "");
    const [, byDefault] = /^\s*([\w$]+)/.exec(text) ?? [];
    const [, namespace] = /\*\s*as\s+([\w$]+)/.exec(text) ?? [];
    const listed = /\{([^}]*)\}/.exec(text)?.[1].split(",").map((item) => item.trim().split(/\s+as\s+/)) ?? [];
    const pairs = [...listed, ["default", byDefault]].filter((pair) => pair.at(-1));
    const load = `$import(${JSON.stringify(specifier)}, ${JSON.stringify(pairs.map(([name]) => name))}, ${line})`;
    const named = `const { ${pairs.map((pair) => pair.join(": "))} } = ${load};`;
    return namespace ? `${named}const ${namespace} = ${load};` : named;
  }

  // Unlike `new Function`, an indirect `eval` puts no lines before the code.
  /** @type {(code: string, file: string) => any} */
  const evaluateAs = (code, file) =>
    Reflect.get(self, "eval")(`"use strict"; ${code}\n//# sourceURL=file:///${file}`);

  // WebKit's stack traces have lines only for scripts that were loaded from an address, and name them by it.
  const tracesEval = evaluateAs("new Error().stack", "probe.ts").includes("probe.ts:1");
  /** @type {Map<string, string>} */
  const filesByAddress = new Map();
  /** The stack trace of an error, with the names of the files. @param {Error} error */
  const stackOf = ({ stack = "" }) => stack.replace(/blob:.*?(?=:\d+:\d+$)/gm, (it) => filesByAddress.get(it) ?? it);
  /** The library reads a stack trace to say which line has caused a warning. */
  const TracedError = new Proxy(Error, {
    construct(...parameters) {
      const error = Reflect.construct(...parameters);
      return Object.assign(error, { stack: stackOf(error) });
    },
  });

  /** @type {(code: string, file: string) => Module} */
  function loadAsScript(code, file) {
    const text = `"use strict"; self.$module = (Error) => ${code}`;
    const address = URL.createObjectURL(new Blob([text], { type: "text/javascript" }));
    filesByAddress.set(address, `file:///${file}`);
    Reflect.get(self, "importScripts").call(self, address);
    URL.revokeObjectURL(address);
    return Reflect.get(self, "$module")(TracedError);
  }

  /** It throws a `SyntaxError` with a `sourceLine`. @type {(source: string, options: ModuleOptions) => Module} */
  function compile(source, { file, globals, isAsync, watchesLoops }) {
    let imports = "";
    const stripped = removeTypes(source);
    const declared = stripped.matchAll(/^export\s+(?:const|let|class|(?:async\s+)?function\*?)\s+([\w$]+)/gm);
    const listed = [...stripped.matchAll(/^export\s+\{([^}]*)\}(?!\s*from)/gm)].flatMap(([, list]) => list.split(","));
    const exported = [...[...declared].map(([, name]) => name), ...listed.filter((item) => item.trim())]
      .map((item) => item.trim().split(/\s+as\s+/).reverse().join(": "));
    let code = stripped
      .replace(/^[ \t]*import\b(?:([^;"'()]*?)\bfrom)?\s*(["'])(.+?)\2/gm, (all, clause, _quote, specifier, offset) => {
        imports += declareImport(clause ?? "", specifier, stripped.slice(0, offset).split("\n").length);
        return blank(all);
      })
      .replace(/^[ \t]*export\s+(?:\{[^}]*\}|default\b)?/gm, blank)
      .replace(/\bimport\.meta\b/g, "({ main: true })");
    if (watchesLoops) code = code.replace(/^\s*(?:while|for|do)\b.*?\{(?=\s*(?:\}|\/\/.*)?$)/gm, "$&$$loop();");
    const wrap = (/** @type {string} */ body) =>
      `(${isAsync ? "async " : ""}function ({ ${globals} }) { { ${imports}${body}\nreturn { ${exported} }; } })`;
    try {
      const module = evaluateAs(wrap(code), file);
      return tracesEval ? module : loadAsScript(wrap(code), file);
    } catch (error) {
      // The browser does not say where a name is declared twice. The shortest beginning with that error ends there.
      const lines = code.split("\n");
      const failsAlike = (/** @type {string} */ _line, /** @type {number} */ index) => {
        try {
          return !evaluateAs(wrap(lines.slice(0, index + 1).join("\n")), file);
        } catch (other) {
          return `${other}` === `${error}`;
        }
      };
      throw syntaxError(/** @type {Error} */ (error).message, lines.findIndex(failsAlike) + 1);
    }
  }

  return { compile, stackOf };
}
