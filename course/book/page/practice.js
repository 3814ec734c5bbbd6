// The practice page: one generated problem at a time, from a session or from the reader's mix.
//
// The address names both, as in `#session=9&problem=election-1234`, so that a link repeats the problem. Without
// `session`, the next problem comes from the mix.

document.addEventListener("DOMContentLoaded", () => {
  const found = /** @type {HTMLElement | null} */ (document.querySelector(".practice"));
  if (!found) return;
  const place = found;

  /** @type {import("./problems.js").CreateElement} */
  const element = Reflect.get(window, "archipelElements").element;
  /** @type {import("./problems.js").ProblemTools} */
  const problems = Reflect.get(window, "archipelProblems");
  /** @type {import("./map-course.js").Course} */
  const course = Reflect.get(window, "archipelReadCourse")(place);
  const texts = document.documentElement.lang.startsWith("fr") ? {
    topic: "Sujet", mix: "Ce que j'ai vu, et ce que j'ai manqué", another: "Un autre problème",
    link: "Lien vers ce problème", unknown: "Ce lien ne désigne aucun problème.",
    failed: "Le problème n'a pas pu être chargé :",
  } : {
    topic: "Topic", mix: "What I have covered, and what I got wrong", another: "Another problem",
    link: "Link to this problem", unknown: "This link does not name a problem.",
    failed: "The problem could not be loaded:",
  };

  const topic = /** @type {HTMLSelectElement} */ (element("select", {}, element("option", { value: "" }, texts.mix),
    ...course.sessions.map(({ number, title }) => element("option", { value: number }, title))));
  const stage = element("div", {});
  const another = element("button", { type: "button" }, texts.another);
  const link = /** @type {HTMLAnchorElement} */ (element("a", {}, texts.link));
  let currentKind = "";

  /** Half of the mix comes from the kinds that the reader got wrong. Before anything is covered, it is session 1. */
  function listCandidates() {
    const chosen = course.sessions.find(({ number }) => String(number) === topic.value);
    if (chosen) return chosen.problems;
    const missed = course.missedProblems();
    const covered = course.coveredSessions().flatMap((session) => session.problems);
    if (missed.length > 0 && (covered.length === 0 || Math.random() < 0.5)) return missed;
    return covered.length > 0 ? covered : course.sessions[0].problems;
  }

  /** The address of a new problem, which is of another kind than the current one if there is a choice. */
  function drawAddress() {
    const candidates = listCandidates();
    const others = candidates.filter(({ id }) => id !== currentKind);
    const kinds = others.length > 0 ? others : candidates;
    const { id } = kinds[Math.floor(Math.random() * kinds.length)];
    const problem = `problem=${id}-${Math.floor(Math.random() * 1e6)}`;
    return topic.value ? `#session=${topic.value}&${problem}` : `#${problem}`;
  }

  /** @param {import("./problems.js").Problem} problem */
  function showProblem(problem) {
    const forms = problem.questions.map(problems.drawForm);
    const section = problems.draw(problem, element("h2", { tabIndex: -1 }, problem.title), forms);
    section.addEventListener("archipel-answered", () => {
      const isAnswered = section.querySelector(".why[hidden]") === null;
      const isWrong = section.querySelectorAll(".feedback.good").length
        < section.querySelectorAll(".why:not([hidden])").length;
      if (isWrong || isAnswered) course.recordProblem(problem.kind, !isWrong);
      another.classList.toggle("primary", isAnswered);
    });
    stage.replaceChildren(section);
  }

  /** @param {string} message */
  function showError(message) {
    link.hidden = true;
    stage.replaceChildren(element("p", { className: "bad", role: "alert" }, message));
  }

  async function followAddress() {
    const parameters = () => new URLSearchParams(location.hash.slice(1));
    topic.value = parameters().get("session") ?? "";
    if (topic.selectedIndex < 0) topic.value = "";
    if (!parameters().has("problem")) history.replaceState(null, "", drawAddress());
    const address = location.hash;
    const [, kind, seed] = /^([a-z]+)-(\d{1,15})$/.exec(parameters().get("problem") ?? "") ?? [];
    if (!course.problemKinds().some(({ id }) => id === kind)) return showError(texts.unknown);
    currentKind = kind;
    try {
      const problem = await problems.ask(place.dataset.up ?? "", { ask: "problem", kind, seed: Number(seed) });
      // The reader may have asked for another problem meanwhile.
      if (location.hash !== address) return;
      showProblem(problem);
      another.classList.remove("primary");
      Object.assign(link, { href: address, hidden: false });
    } catch (error) {
      showError(`${texts.failed} ${error instanceof Error ? error.message : error}`);
    }
  }

  function openAnother() {
    history.pushState(null, "", drawAddress());
    return followAddress();
  }

  topic.addEventListener("change", openAnother);
  another.addEventListener("click", async () => {
    await openAnother();
    stage.querySelector("h2")?.focus({ preventScroll: true });
    scrollTo(0, 0);
  });
  // Other fragments, such as that of the link that skips to the text, keep the problem.
  addEventListener("hashchange", () => location.hash.includes("=") && followAddress());
  place.append(element("label", { className: "topic" }, texts.topic, topic), stage,
    element("p", { className: "onwards" }, link, another));
  followAddress();
});
