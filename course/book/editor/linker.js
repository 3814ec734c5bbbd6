// Loads, links and evaluates the ES modules of one process, in the three phases of the language's specification. The
// browser's own loader cannot serve: it is asynchronous, never frees a module, and gives all modules the same globals.
// The text of the function is sent to the worker, so it uses nothing outside itself.

/**
 * @typedef {import("./module-syntax.js").Dependency} Dependency
 * @typedef {import("./module-syntax.js").Import} Import
 * @typedef {() => unknown} Binding Reads the current value of a variable.
 * @typedef {object} Instance A module in one process.
 * @property {string} file
 * @property {import("./typescript.js").Module | null} module JSON files and Node's own modules have none.
 * @property {Map<string, Binding>} locals
 * @property {Map<Dependency, Instance>} dependencies
 * @property {object} imports
 * @property {Binding} namespace
 * @property {() => unknown} run Its own statements. It returns a promise if they have an `await`.
 * @property {() => unknown} [outcome] Repeats what its evaluation has returned or thrown.
 * @typedef {object} Environment
 * @property {Map<string, string>} files
 * @property {(source: string, file: string) => import("./typescript.js").Module} compile
 * @property {Record<string, unknown>} globals
 * @property {Record<string, object>} builtins
 * @property {() => void} countRound
 * @property {(name: string) => never} endAsUnavailable
 */

/**
 * Runs `main.ts`. It returns a promise if a module waits for one.
 * @param {Environment} environment
 */
export function runModules({ files, compile, globals, builtins, countRound, endAsUnavailable }) {
  /** @type {Map<string, Instance>} */
  const instances = new Map();

  /** @type {(error: Error, sourceFile: string, sourceLine: number, code?: string) => Error} */
  const located = (error, sourceFile, sourceLine, code) => Object.assign(error, { sourceFile, sourceLine, code });

  /** @type {(file: string, module: Instance["module"], values?: object) => Instance} */
  function addInstance(file, module, values = {}) {
    /** @type {object | undefined} */
    let namespace;
    /** @type {Instance} */
    const instance = {
      file, module, dependencies: new Map(), imports: Object.create(null), run() {},
      locals: new Map(Object.entries(values).map(([name, value]) => [name, () => value])),
      namespace() {
        namespace ??= createNamespace(instance);
        return namespace;
      },
    };
    instances.set(file, instance);
    return instance;
  }

  /** @type {(dependency: Dependency, importer: string) => Instance} */
  function load({ specifier, type, line }, importer) {
    if (!/^(\.{0,2}\/|file:)/.test(specifier)) {
      const name = specifier.replace(/^node:/, "");
      const builtin = Object.hasOwn(builtins, name) ? builtins[name] : endAsUnavailable(specifier);
      return instances.get(`node:${name}`) ?? addInstance(`node:${name}`, null, { ...builtin, default: builtin });
    }
    // The program has a folder of its own, so `../node.ts` is not found.
    const url = new URL(specifier, `file:///program/${importer}`);
    const file = decodeURIComponent(url.pathname).replace(/^\/program\//, "");
    const [source, isJson] = [files.get(file), file.endsWith(".json")];
    if (source === undefined) {
      throw located(new Error(`Cannot find module '${specifier}'`), importer, line, "ERR_MODULE_NOT_FOUND");
    }
    if (isJson !== (type === "json")) {
      const [problem, code] = isJson ? ['needs an import attribute of "type: json"', "MISSING"]
        : ['is not of type "json"', "TYPE_INCOMPATIBLE"];
      throw located(new TypeError(`Module "${specifier}" ${problem}`), importer, line, `ERR_IMPORT_ATTRIBUTE_${code}`);
    }
    return instances.get(file)
      ?? (isJson ? addInstance(file, null, { default: JSON.parse(source) }) : instantiate(file, source, url.href));
  }

  /** @type {(file: string, source: string, url: string) => Instance} */
  function instantiate(file, source, url) {
    const module = compile(source, file);
    const [instance, filename] = [addInstance(file, module), `/program/${file}`];
    const steps = module.create(instance.imports)(globals, {
      countRound,
      hasRun: module.hasRun,
      meta: { main: file === "main.ts", url, filename, dirname: filename.replace(/\/[^/]*$/, "") },
      nameDefault: (/** @type {object} */ it) => Object.defineProperty(it, "name", { value: "default" }),
      export(/** @type {[string, Binding][]} */ locals) {
        instance.locals = new Map(locals);
      },
      /** @type {(specifier: unknown, options?: { with?: { type?: string } }) => Promise<unknown>} */
      async import(specifier, options) {
        const imported = loadAndLink({ specifier: `${specifier}`, type: options?.with?.type, line: 0 }, file);
        await Promise.resolve(imported).then(evaluate);
        return imported.namespace();
      },
    });
    steps.next();
    instance.run = () => steps.next();
    for (const dependency of module.dependencies) instance.dependencies.set(dependency, load(dependency, file));
    return instance;
  }

  /** @type {(instance: Instance, dependency: Dependency) => Instance} */
  const follow = ({ dependencies }, dependency) => /** @type {Instance} */ (dependencies.get(dependency));

  /**
   * The variables that a module exports under a name. Through `export *`, there may be several.
   * @type {(instance: Instance, name: string | null, seen?: Set<string>) => Binding[]}
   */
  function resolve(instance, name, seen = new Set()) {
    const [{ module, locals }, key] = [instance, `${instance.file}\n${name}`];
    if (name === null) return [instance.namespace];
    if (seen.has(key)) return [];
    seen.add(key);
    const own = module ? module.exports.get(name) : name;
    if (typeof own === "string") return [locals.get(own) ?? []].flat();
    if (own) return resolve(follow(instance, own.from), own.name, seen);
    const stars = name === "default" ? [] : module?.stars ?? [];
    return [...new Set(stars.flatMap((star) => resolve(follow(instance, star), name, seen)))];
  }

  /** @param {Instance} instance */
  function createNamespace(instance) {
    const sources = new Set([instance]);
    for (const source of sources) for (const star of source.module?.stars ?? []) sources.add(follow(source, star));
    const names = [...sources].flatMap(({ module, locals }) => [...(module?.exports ?? locals).keys()]);
    const namespace = Object.create(null, { [Symbol.toStringTag]: { value: "Module" } });
    for (const name of new Set(names.sort())) {
      const found = resolve(instance, name);
      const set = refuse(`Cannot assign to read only property '${name}' of object '[object Module]'`);
      if (found.length === 1) Object.defineProperty(namespace, name, { get: found[0], set, enumerable: true });
    }
    return Object.preventExtensions(namespace);
  }

  const refuse = (/** @type {string} */ message) => () => {
    throw new TypeError(message);
  };

  /** @type {(instance: Instance, wanted: Import) => Binding} */
  function bind(instance, { from, name, line }) {
    const found = resolve(follow(instance, from), name);
    if (found.length === 1) return found[0];
    if (follow(instance, from).file.startsWith("node:")) endAsUnavailable(`${name}`);
    const problem = found.length ? "contains conflicting star exports for name" : "does not provide an export named";
    const error = new SyntaxError(`The requested module '${from.specifier}' ${problem} '${name}'`);
    throw located(error, instance.file, line);
  }

  /** @param {Instance} instance */
  function link(instance) {
    const set = refuse("Assignment to constant variable.");
    for (const own of instance.module?.exports.values() ?? []) if (typeof own !== "string") bind(instance, own);
    for (const [name, wanted] of instance.module?.imports ?? []) {
      Object.defineProperty(instance.imports, name, { get: bind(instance, wanted), set });
    }
  }

  /** @type {(dependency: Dependency, importer: string) => Instance} */
  function loadAndLink(dependency, importer) {
    const known = instances.size;
    const added = () => [...instances.values()].slice(known);
    try {
      const instance = load(dependency, importer);
      added().reverse().forEach(link);
      return instance;
    } catch (error) {
      // The program may catch the error of an `import()`, and try again.
      for (const { file } of added()) instances.delete(file);
      throw error;
    }
  }

  /** Runs a module once, after its dependencies. @type {(instance: Instance) => unknown} */
  function evaluate(instance) {
    if (instance.outcome) return instance.outcome();
    instance.outcome = () => {}; // A circular import does not wait for it.
    try {
      const pending = [...instance.dependencies.values()].map(evaluate).filter((it) => it instanceof Promise);
      const result = pending.length > 0 ? Promise.all(pending).then(instance.run) : instance.run();
      instance.outcome = () => result;
    } catch (error) {
      instance.outcome = () => {
        throw error;
      };
    }
    return instance.outcome();
  }

  const main = loadAndLink({ specifier: "./main.ts", line: 0 }, "");
  // An async generator can be resumed at once only after its `yield` has settled.
  const awaits = [...instances.values()].some(({ module }) => module?.awaits);
  return awaits ? Promise.resolve(main).then(evaluate) : evaluate(main);
}
