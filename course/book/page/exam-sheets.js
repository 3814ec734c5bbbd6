// What the exam page prints: the papers, or their key. A paper has neither the secret, nor a seed, nor an answer.

/**
 * @typedef {import("./problems.js").Problem} Problem
 * @typedef {{ code: string, problems: Problem[] }} Paper
 *
 * @typedef {object} WrittenExercise Its texts are the book's own HTML.
 * @property {string} id
 * @property {string} title
 * @property {string} asks
 * @property {string} answer
 * @property {{ points: number, reason: string }[]} marks
 *
 * @typedef {{ secret: string, sessions: number[], papers: Paper[], written: WrittenExercise[] }} Exam
 *
 * @typedef {object} ExamSheets
 * @property {(exam: Exam) => HTMLElement[]} drawPapers
 * @property {(exam: Exam, isWorked: boolean) => HTMLElement[]} drawKey
 */

(() => {
  /** @type {import("./problems.js").CreateElement} */
  const element = Reflect.get(window, "archipelElements").element;
  /** `problems.js` is loaded after this file. @returns {import("./problems.js").ProblemTools} */
  const problems = () => Reflect.get(window, "archipelProblems");
  const texts = document.documentElement.lang.startsWith("fr") ? {
    exam: "Systèmes répartis : examen", key: "Corrigé, à ne pas distribuer", variant: "Sujet", name: "Nom :",
    total: "Total :", secret: "Secret :", sessions: "Séances :", written: "Exercices écrits, communs à tous les sujets",
    problemRule: "Dans un problème à 4 points, les questions se partagent les points à parts égales, et seule une "
      + "réponse entièrement juste compte. Il y a toujours au moins une case à cocher.",
    essayRule: "Dans un exercice rédigé, une réponse partielle rapporte des points. Si la place manque, continuez "
      + "sur une autre feuille.",
  } : {
    exam: "Distributed systems: exam", key: "Key, not for students", variant: "Variant", name: "Name:",
    total: "Total:", secret: "Secret:", sessions: "Sessions:", written: "Written exercises, the same in all variants",
    problemRule: "In a problem of 4 points, the questions share the points equally, and only an answer that is "
      + "entirely right counts. At least one choice is always right.",
    essayRule: "In a written exercise, a partial answer earns points. If you need more room, use another sheet.",
  };
  const PROBLEM_POINTS = 4;

  /** @param {WrittenExercise} exercise */
  const pointsOf = ({ marks }) => marks.reduce((sum, { points }) => sum + points, 0);
  /** @type {(paper: Paper, position: number) => string} */
  const nameOf = ({ code }, position) => `${texts.variant} ${position + 1} · ${code}`;
  /** @type {(problem: Problem, position: number) => string} */
  const prefixOf = ({ questions }, position) => (questions.length > 1 ? `(${"abcd"[position]}) ` : "");
  /** @type {(tag: string, innerHTML: string) => HTMLElement} */
  const fromHtml = (tag, innerHTML) => element(tag, { innerHTML });

  /**
   * Each heading of a paper repeats the variant, in case the pages get separated.
   * @type {(number: number, title: Node | string, points: number, variant: string) => HTMLElement}
   */
  const drawHeading = (number, title, points, variant) =>
    element("h3", {}, element("span", {}, `${number}. `, title, ` (${points} points)`), element("small", {}, variant));

  /** @type {(paper: Paper, variant: string, written: WrittenExercise[]) => HTMLElement} */
  function drawPaper(paper, variant, written) {
    const generated = paper.problems.map((problem, index) =>
      problems().draw(problem, drawHeading(index + 1, problem.title, PROBLEM_POINTS, variant),
        problem.questions.map((question, position) => problems().drawBlank(question, prefixOf(problem, position)))));
    const essays = written.map((exercise, index) => element("section", { className: "essay" },
      drawHeading(generated.length + index + 1, fromHtml("span", exercise.title), pointsOf(exercise), variant),
      fromHtml("p", exercise.asks)));
    const total = written.reduce((sum, exercise) => sum + pointsOf(exercise), generated.length * PROBLEM_POINTS);
    const rules = [generated.length > 0 ? texts.problemRule : "", essays.length > 0 ? texts.essayRule : ""];
    return element("section", { className: "exam-sheet" },
      element("h2", {}, element("span", {}, texts.exam), element("span", {}, variant)),
      element("p", { className: "name" }, texts.name),
      element("p", {}, `${texts.total} ${total} points. ${rules.join(" ")}`),
      ...generated, ...essays);
  }

  /** @type {(paper: Paper, variant: string, isWorked: boolean) => HTMLElement} */
  function drawAnswers(paper, variant, isWorked) {
    const rows = paper.problems.flatMap((problem, index) => problem.questions.map((question, position) =>
      element("tr", {},
        element("th", { scope: "row" }, `${index + 1} ${prefixOf(problem, position)}`),
        element("td", {}, position === 0 ? problem.title : ""),
        element("td", {}, element("b", {}, problems().rightAnswer(question)),
          isWorked ? problems().drawExplanation(question) : ""),
        element("td", {}, `/${PROBLEM_POINTS / problem.questions.length}`))));
    return element("section", { className: isWorked ? "answers worked" : "answers" },
      element("h3", {}, variant), element("table", {}, element("tbody", {}, ...rows)));
  }

  /** @type {(exercise: WrittenExercise, number: number) => HTMLElement} */
  function drawModelAnswer(exercise, number) {
    const marks = exercise.marks.map(({ points, reason }) =>
      element("tr", {}, fromHtml("td", reason), element("td", {}, `/${points}`)));
    return element("section", { className: "answers" },
      drawHeading(number, fromHtml("span", exercise.title), pointsOf(exercise), ""),
      fromHtml("p", exercise.answer), element("table", {}, element("tbody", {}, ...marks)));
  }

  /** @type {ExamSheets} */
  const sheets = {
    drawPapers: ({ papers, written }) =>
      papers.map((paper, position) => drawPaper(paper, nameOf(paper, position), written)),

    drawKey({ secret, sessions, papers, written }, isWorked) {
      const problemCount = papers[0].problems.length;
      const variants = problemCount > 0 ? papers : [];
      return [element("section", { className: "exam-sheet" },
        element("h2", {}, texts.key),
        element("p", {}, `${texts.secret} `, element("code", { textContent: secret }),
          ` · ${texts.sessions} ${sessions.join(", ") || "–"}`),
        ...variants.map((paper, position) => drawAnswers(paper, nameOf(paper, position), isWorked)),
        written.length > 0 ? element("h2", {}, texts.written) : "",
        ...written.map((exercise, index) => drawModelAnswer(exercise, problemCount + index + 1)))];
    },
  };
  Object.assign(window, { archipelExamSheets: sheets });
})();
