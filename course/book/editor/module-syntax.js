// Parses an ES module with Acorn, and rewrites it as the body of a function. Every line keeps its number. The text of
// the function is sent to the worker, so it uses nothing outside itself.

/**
 * @typedef {{ type: string, start: number, end: number, [field: string]: any }} Syntax A node of an ESTree.
 * @typedef {{ parse(code: string, options: object): Syntax }} Acorn
 * @typedef {{ specifier: string, type?: string, line: number }} Dependency `type` is its import attribute.
 * @typedef {{ from: Dependency, name: string | null, line: number }} Import Without a name, it is the namespace.
 * @typedef {object} Links
 * @property {Dependency[]} dependencies
 * @property {Map<string, Import>} imports By their local names.
 * @property {Map<string, string | Import>} exports Each is a local name, or comes from another module.
 * @property {Dependency[]} stars Those of `export * from`.
 * @property {boolean} awaits True if it has an `await` outside any function.
 * @property {Record<number, boolean>} hasRun For each line that has a probe: whether any instance has run it.
 */

/**
 * The body uses `$$host`, which `linker.js` provides. Acorn's errors are passed on.
 * @param {Acorn} acorn
 * @param {string} code
 * @param {import("./typescript.js").ModuleOptions} options
 * @returns {Links & { body: string, prologue: string }}
 */
export function rewriteModule(acorn, code, { watchesLoops, hasProbes }) {
  const DEFAULT = "$$default";
  /** @type {Syntax[]} */
  const tokens = [];
  const program = acorn.parse(code, { ecmaVersion: "latest", sourceType: "module", locations: true, onToken: tokens });
  /** @type {Links} */
  const links = { dependencies: [], imports: new Map(), exports: new Map(), stars: [], awaits: false, hasRun: {} };
  /** @type {{ start: number, end: number, text: string }[]} */
  const edits = [];
  let [prologue, statementStart] = ["", -1];

  /** @type {(start: number, end: number, text: string) => unknown} */
  const replace = (start, end, text) => edits.push({ start, end, text });
  /** @type {(position: number, text: string) => unknown} */
  const insert = (position, text) => replace(position, position, text);
  const nameOf = (/** @type {Syntax} */ node) => node.name ?? node.value;
  /** @type {(node: Syntax, text: string) => Syntax} */
  const firstToken = (node, text) =>
    tokens.find(({ start, end }) => start >= node.start && code.slice(start, end) === text) ?? node;

  /** The names that a declaration or a pattern binds. @type {(node: Syntax | null) => string[]} */
  function boundNames(node) {
    if (!node || node.type === "Identifier") return node ? [node.name] : [];
    const parts = node.declarations ?? node.properties ?? node.elements;
    return (parts ?? [node.id ?? node.value ?? node.left ?? node.argument]).flatMap(boundNames);
  }

  /** Reads a statement that names another module. @param {Syntax} node */
  function addDependency({ type, source, attributes = [], specifiers = [], exported, loc }) {
    const attribute = attributes.find((/** @type {Syntax} */ { key }) => nameOf(key) === "type");
    const from = { specifier: source.value, type: attribute?.value.value, line: loc.start.line };
    links.dependencies.push(from);
    if (exported) links.exports.set(nameOf(exported), { from, name: null, line: from.line });
    else if (type === "ExportAllDeclaration") links.stars.push(from);
    for (const item of specifiers) {
      const [{ line }, local] = [item.loc.start, nameOf(item.local)];
      const implied = item.type === "ImportDefaultSpecifier" ? "default" : null;
      if (item.exported) links.exports.set(nameOf(item.exported), { from, name: local, line });
      else links.imports.set(local, { from, name: item.imported ? nameOf(item.imported) : implied, line });
    }
  }

  /** @param {Syntax} node */
  function rewriteDefault(node) {
    const [{ declaration }, { end }] = [node, firstToken(node, "default")];
    const name = declaration.type.endsWith("Declaration") ? declaration.id?.name : undefined;
    const staysDeclaration = name || declaration.type === "FunctionDeclaration";
    links.exports.set("default", name ?? DEFAULT);
    // As a property, an anonymous class or function gets the name `default`.
    replace(node.start, end, staysDeclaration ? ";" : `;const { default: ${DEFAULT} } = { default:`);
    visit(declaration, false);
    if (!staysDeclaration) {
      replace(code[node.end - 1] === ";" ? node.end - 1 : node.end, node.end, "};");
    } else if (!name) {
      insert(firstToken(node, "(").start, ` ${DEFAULT}`);
      prologue = `$$host.nameDefault(${DEFAULT});`;
    }
  }

  /** A semicolon replaces what is removed, or the statements around it could become one. @param {Syntax} node */
  function rewriteStatement(node) {
    if (node.type === "ExportDefaultDeclaration") return rewriteDefault(node);
    if (!node.source && node.type !== "ExportNamedDeclaration") return visit(node, false);
    replace(node.start, node.declaration?.start ?? node.end, ";");
    if (node.source) return;
    for (const { local, exported } of node.specifiers) {
      links.exports.set(nameOf(exported), links.imports.get(local.name) ?? local.name);
    }
    for (const name of boundNames(node.declaration)) links.exports.set(name, name);
    if (node.declaration) visit(node.declaration, false);
  }

  /**
   * Line coverage: lets a statement in a block or a branch record that it runs. Returns what must follow it.
   * @type {(node: Syntax, parent: Syntax) => string}
   */
  function addProbe(node, parent) {
    const isStatement = /Statement$|^VariableDeclaration$/.test(node.type) && !/^(Block|Empty)/.test(node.type);
    const needsBraces = parent.type === "IfStatement";
    if (!isStatement || !(needsBraces || ["BlockStatement", "SwitchCase"].includes(parent.type))) return "";
    const { line } = node.loc.start;
    links.hasRun[line] = false;
    insert(node.start, `${needsBraces ? "{ " : ""}$$host.hasRun[${line}] = true; `);
    return needsBraces ? "}" : "";
  }

  /** @type {(node: Syntax, isInFunction: boolean) => void} */
  function visit(node, isInFunction) {
    const { type, start, end } = node;
    if (type === "ExpressionStatement") statementStart = start;
    if (type === "AwaitExpression" || node.await || node.kind === "await using") links.awaits ||= !isInFunction;
    if (type === "ImportExpression") insert(start, "$$host.");
    if (type === "MetaProperty" && node.meta.name === "import") replace(start, end, "$$host.meta");
    // Imports are properties of an object, which must not become the `this` of a call. And a line that began with a
    // bracket would continue the line above.
    const called = type === "CallExpression" ? node.callee : node.tag;
    if (links.imports.has(called?.name)) {
      replace(called.start, called.end, `${called.start === statementStart ? "0, " : ""}(0, ${called.name})`);
    }
    const isWatched = watchesLoops && /^(For|While|DoWhile)/.test(type);
    if (isWatched) insert(node.body.start, "{ $$host.countRound(); ");
    for (const child of Object.values(node).flat()) {
      if (!child?.type) continue;
      const closing = hasProbes ? addProbe(child, node) : "";
      visit(child, isInFunction || type.includes("Function"));
      if (closing) insert(child.end, closing);
    }
    if (isWatched) insert(node.body.end, "}");
  }

  for (const node of program.body) if (node.source) addDependency(node);
  program.body.forEach(rewriteStatement);
  for (const { loc } of program.body) delete links.hasRun[loc.start.line];
  let [body, copied] = ["", 0];
  for (const { start, end, text } of edits.sort((one, other) => one.start - other.start)) {
    body += code.slice(copied, start) + text + code.slice(start, end).replace(/./g, "");
    copied = end;
  }
  return { ...links, body: body + code.slice(copied), prologue };
}
