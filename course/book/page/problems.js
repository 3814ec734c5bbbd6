// The generated problems of `course/problems`: asks for them, and draws them for the screen and for paper. Their
// questions are forms that `book.js` grades, and `diagram.js` draws their diagrams.

/**
 * @typedef {object} ProblemQuestion
 * @property {string} asks
 * @property {"radio" | "checkbox" | "text"} input
 * @property {string[]} choices A choice may have a definition after a colon.
 * @property {number[]} key The positions of the right choices, or the numbers to write.
 * @property {string[]} why
 *
 * @typedef {{ rows: string[][] }} ProblemTable
 * @typedef {{ kind: string, parts: string[], lines: string[], description: string[] }} ProblemDiagram
 *
 * @typedef {object} Problem
 * @property {string} kind
 * @property {string} title
 * @property {string[]} statement
 * @property {ProblemTable | ProblemDiagram} figure
 * @property {ProblemQuestion[]} questions
 *
 * @typedef {(request: object) => Promise<any>} SendRequest
 * @typedef {(tag: string, properties?: object, ...children: (Node | string)[]) => HTMLElement} CreateElement
 *
 * @typedef {object} ProblemTools
 * @property {(up: string, request: object) => Promise<any>} ask `up` leads from the page to the top of the site.
 * @property {(problem: Problem, heading: HTMLElement, questions: HTMLElement[]) => HTMLElement} draw
 * @property {(question: ProblemQuestion) => HTMLElement} drawForm A question that the page grades.
 * @property {(question: ProblemQuestion, prefix: string) => HTMLElement} drawBlank A question without its answer.
 * @property {(question: ProblemQuestion) => HTMLElement} drawExplanation
 * @property {(question: ProblemQuestion) => string} rightAnswer
 */

(() => {
  /** @type {CreateElement} */
  const element = Reflect.get(window, "archipelElements").element;
  const language = document.documentElement.lang.startsWith("fr") ? "fr" : "en";
  const texts = {
    en: { check: "Check", answer: "Your answer", several: "Tick all that apply." },
    fr: { check: "Vérifier", answer: "Votre réponse", several: "Cochez toutes les bonnes réponses." },
  }[language];
  /** Choices of up to so many characters share a line. */
  const SHORT_CHOICE_MAX = 12;

  /**
   * The generator runs in the page if the site has it as WebAssembly, and otherwise in `archipel learn`.
   * @type {(up: string) => Promise<SendRequest>}
   */
  async function connect(up) {
    const play = new URL(`${up}play/`, location.href);
    const modules = await (await fetch(new URL("editor/modules.json", play))).json();
    if (modules.problems) {
      const { startModule } = await import(new URL("cluster.js", play).href);
      return startModule(new URL(`editor/${modules.problems}`, play).href);
    }
    return async (request) => {
      const response = await fetch(new URL("problems", play), { method: "POST", body: JSON.stringify(request) });
      if (!response.ok) throw new Error(await response.text());
      return response.json();
    };
  }

  /** @type {SendRequest | undefined} */
  let send;

  /** @type {ProblemTools["ask"]} */
  async function ask(up, request) {
    send ??= await connect(up);
    const response = await send({ ...request, language });
    if (response.error || response.broken) throw new Error(response.error ?? response.broken);
    return response;
  }

  /** @param {ProblemTable} table */
  function drawTable({ rows: [head, ...body] }) {
    /** @param {string[]} cells */
    const drawRow = ([heading, ...cells]) =>
      element("tr", {}, element("th", { scope: "row" }, heading), ...cells.map((cell) => element("td", {}, cell)));
    return element("figure", { className: "grid", tabIndex: 0 }, element("table", {},
      element("thead", {}, element("tr", {}, ...head.map((cell) => element("th", { scope: "col" }, cell)))),
      element("tbody", {}, ...body.map(drawRow))));
  }

  /** @param {ProblemDiagram} diagram */
  function drawDiagram({ kind, parts, lines, description }) {
    const sketch = element("div", { className: "illustration sketch", ariaHidden: "true" });
    Object.assign(sketch.dataset, { kind, parts: parts.join("\n"), draw: lines.join("\n") });
    Reflect.get(window, "archipelIllustration")(sketch);
    const sentences = description.map((sentence) => element("li", {}, sentence));
    return element("figure", { className: "beside" }, sketch, element("ol", { className: "unseen" }, ...sentences));
  }

  /** @type {ProblemTools["draw"]} */
  function draw({ statement, figure }, heading, questions) {
    return element("section", { className: "generated" }, heading,
      element("div", { className: "statement" }, ...statement.map((paragraph) => element("p", {}, paragraph))),
      "rows" in figure ? drawTable(figure) : drawDiagram(figure),
      element("div", { className: "questions" }, ...questions));
  }

  /** @type {(question: ProblemQuestion, prefix: string) => HTMLElement} */
  function drawFields({ asks, input, choices }, prefix) {
    const hint = input === "checkbox" ? element("small", {}, texts.several) : "";
    const fields = choices.map((choice, value) =>
      element("label", {}, element("input", { type: input, name: "answer", value }), element("span", {}, choice)));
    if (input === "text") {
      fields.push(element("input", { type: "text", name: "answer", ariaLabel: texts.answer, autocomplete: "off" }));
    }
    const areShort = choices.every(({ length }) => length <= SHORT_CHOICE_MAX);
    return element("fieldset", { className: areShort ? "short" : "" },
      element("legend", {}, `${prefix}${asks} `, hint), ...fields);
  }

  /** @type {ProblemTools["rightAnswer"]} */
  function rightAnswer({ input, choices, key }) {
    if (input === "text") return key.join(", ");
    const names = key.map((position) => choices[position].split(/ ?:/)[0]);
    const separator = language === "fr" ? " ; " : "; ";
    return names.join(names.some((name) => name.includes(",")) ? separator : ", ");
  }

  /** @type {ProblemTools["drawExplanation"]} */
  const drawExplanation = ({ why }) =>
    element("ul", { className: "why" }, ...why.map((step) => element("li", {}, step)));

  /** @type {ProblemTools["drawForm"]} */
  function drawForm(question) {
    const explanation = Object.assign(drawExplanation(question), { hidden: true });
    const form = element("form", { className: "question" }, drawFields(question, ""),
      element("button", {}, texts.check),
      element("div", { className: "feedback", role: "status", tabIndex: -1 }, explanation));
    const typed = question.key.length > 1 ? "digits" : "accepts";
    form.dataset[question.input === "text" ? typed : "right"] = question.key.join(" ");
    form.dataset.generatedAnswer = rightAnswer(question);
    return form;
  }

  /** @type {ProblemTools["drawBlank"]} */
  const drawBlank = (question, prefix) =>
    element("div", { className: "question" }, Object.assign(drawFields(question, prefix), { disabled: true }));

  /** @type {ProblemTools} */
  const tools = { ask, draw, drawForm, drawBlank, drawExplanation, rightAnswer };
  Object.assign(window, { archipelProblems: tools });
})();
