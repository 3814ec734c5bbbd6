// Turns a module in TypeScript into a function, so that each node can run its own copy. Every line keeps its number.
// The text of the function is sent to the worker, so it uses nothing outside itself.

/**
 * @typedef {(imports: object) => (globals: object, host: object) => Generator | AsyncGenerator} Factory
 * The first step of the generator declares the module's variables, and the second runs its statements.
 * @typedef {import("./module-syntax.js").Links & { create: Factory }} Module
 * @typedef {{ file: string, globals: string[], watchesLoops: boolean, hasProbes: boolean }} ModuleOptions
 */

/**
 * Loads two parts of Node: Amaro, which removes types, and the parser Acorn.
 * @param {Record<string, ArrayBuffer>} scripts
 * @param {typeof import("./module-syntax.js").rewriteModule} rewriteModule
 */
export function loadCompiler(scripts, rewriteModule) {
  /** @param {string} base64 */
  function decodeBase64(base64) {
    const text = atob(base64);
    const bytes = new Uint8Array(text.length);
    for (let index = 0; index < text.length; index += 1) bytes[index] = text.charCodeAt(index);
    return bytes;
  }
  const builtins = () => ({ Buffer: { from: decodeBase64 }, TextEncoder, TextDecoder });
  const [amaro, acorn] = [scripts.amaro, scripts.acorn].map((script) => {
    const module = { exports: /** @type {any} */ ({}) };
    new Function("module", "exports", "require", new TextDecoder().decode(script))(module, module.exports, builtins);
    return module.exports;
  });

  // WebKit gives every error a `line`, which may be one of the library. So this field has another name.
  /** @type {(message: string, sourceFile: string, sourceLine: number, code?: string) => Error} */
  const syntaxError = (message, sourceFile, sourceLine, code) =>
    Object.assign(new SyntaxError(message), { sourceFile, sourceLine, code });

  /** @type {(source: string, file: string) => string} */
  function removeTypes(source, file) {
    try {
      return amaro.transformSync(source, { mode: "strip-only" }).code.replace(/^#!.*/, "");
    } catch (error) {
      const { code, message, startLine } = /** @type {{ code: string, message: string, startLine: number }} */ (error);
      const kind = code === "UnsupportedSyntax" ? "UNSUPPORTED" : "INVALID";
      throw syntaxError(message, file, startLine, `ERR_${kind}_TYPESCRIPT_SYNTAX`);
    }
  }

  /** @type {(code: string, options: ModuleOptions) => ReturnType<typeof rewriteModule>} */
  function parse(code, options) {
    try {
      return rewriteModule(acorn, code, options);
    } catch (error) {
      const { message, loc } = /** @type {Error & { loc?: { line: number } }} */ (error);
      throw loc ? syntaxError(message.replace(/ \(\d+:\d+\)$/, ""), options.file, loc.line) : error;
    }
  }

  // Unlike `new Function`, an indirect `eval` puts no lines before the code.
  /** @type {(code: string, file: string) => any} */
  const evaluateAs = (code, file) => Reflect.get(self, "eval")(`${code}\n//# sourceURL=file:///${file}`);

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

  /** @type {(code: string, file: string) => Factory} */
  function loadAsScript(code, file) {
    const text = `self.$module = (Error) => ${code}`;
    const address = URL.createObjectURL(new Blob([text], { type: "text/javascript" }));
    filesByAddress.set(address, `file:///${file}`);
    Reflect.get(self, "importScripts").call(self, address);
    URL.revokeObjectURL(address);
    return Reflect.get(self, "$module")(TracedError);
  }

  /** It throws a `SyntaxError` with a `sourceLine`. @type {(source: string, options: ModuleOptions) => Module} */
  function compile(source, options) {
    const { body, prologue, ...links } = parse(removeTypes(source, options.file), options);
    const globals = options.globals.filter((name) => !links.imports.has(name));
    const locals = [...links.exports.values()].filter((name) => typeof name === "string");
    const bindings = locals.map((name) => `["${name}", () => ${name}]`);
    const generator = `${links.awaits ? "async " : ""}function* () { "use strict"; `
      + `$$host.export([${bindings}]); ${prologue} yield; ${body}\n}`;
    // Through `with`, each use of an imported name reads the current value, unless a local variable hides it.
    const scope = links.imports.size > 0 ? "with ($$imports)" : "";
    const code = `($$imports) => { ${scope} return ({ ${globals} }, $$host) => (${generator})(); }`;
    return { ...links, create: (tracesEval ? evaluateAs : loadAsScript)(code, options.file) };
  }

  return { compile, stackOf };
}
