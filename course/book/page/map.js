// The course map: one next step, the four systems with their sessions and projects, and more labs.

document.addEventListener("DOMContentLoaded", () => {
  /** @typedef {import("./map-course.js").Course} Course */
  /** @typedef {import("./map-course.js").OutlineSession} Session */

  const map = /** @type {HTMLElement | null} */ (document.querySelector(".course-map"));
  if (!map) return;

  /** @type {(tag: string, properties?: object, ...children: (Node | string)[]) => HTMLElement} */
  const element = Reflect.get(window, "archipelElements").element;
  const language = document.documentElement.lang.startsWith("fr") ? "fr" : "en";
  const texts = {
    en: {
      nextStep: "Your next step", sessionsDone: "$0 of $1 sessions done",
      willWrite: "You will write $0", start: "Start session $0", minutes: "About $0 minutes",
      stopped: "You stopped at $0.", comesNext: "Next comes $0.", skipped: "Only $0 is left.",
      writing: ", in which you write $0", proceed: "Continue with $0",
      parts: {
        review: "the review", concept: "the concept", diagram: "the diagram", demo: "the demo",
        exercise: "the exercise", test: "the test", summary: "the summary",
      },
      lastPage: "Your last page:", finished: "You have finished the course.", seeWork: "See what you have built",
      goOn: "Run your four systems, and choose how to go on.",
      done: "Done", now: "Now", partsDone: "$0 of $1 parts done",
      lab: "Lab", shortLab: "Short lab", fullLab: "Full lab", solved: "Solved", unsolved: "Not solved",
      project: "Project", stages: "$0 of $1 stages",
      moreLabs: "More labs", optional: "Optional labs that fit where you are.", after: "After session $0",
      all: "All $0 labs", fewer: "Fewer labs",
      practice: "Practice", covered: "New problems on what you have covered.", missed: "You got these wrong: $0.",
      mix: "Practise a mix",
    },
    fr: {
      nextStep: "Votre prochaine étape", sessionsDone: "Séances terminées : $0 sur $1",
      willWrite: "Vous écrirez $0", start: "Commencer la séance $0", minutes: "Environ $0 minutes",
      stopped: "Il vous reste à finir $0.", comesNext: "La suite, c'est $0.", skipped: "Il ne reste que $0.",
      writing: ", où vous écrivez $0", proceed: "Continuer avec $0",
      parts: {
        review: "la révision", concept: "le concept", diagram: "le schéma", demo: "la démo",
        exercise: "l'exercice", test: "le test", summary: "le bilan",
      },
      lastPage: "Votre dernière page :", finished: "Vous avez terminé le cours.",
      seeWork: "Voir ce que vous avez construit", goOn: "Lancez vos quatre systèmes, et choisissez la suite.",
      done: "Terminée", now: "En cours", partsDone: "Parties terminées : $0 sur $1",
      lab: "TP", shortLab: "TP court", fullLab: "TP complet", solved: "Réussi", unsolved: "Pas encore réussi",
      project: "Projet", stages: "Étapes : $0 sur $1",
      moreLabs: "D'autres TP", optional: "Des TP facultatifs, adaptés à votre avancée.", after: "Après la séance $0",
      all: "Les $0 TP", fewer: "Moins de TP",
      practice: "Entraînement", covered: "De nouveaux problèmes sur ce que vous avez vu.", missed: "À revoir : $0.",
      mix: "S'entraîner sur un mélange",
    },
  }[language];
  const LABS_SHOWN = 4;
  let showsAllLabs = false;

  /** @type {(text: string, ...values: (string | number)[]) => string} */
  const fill = (text, ...values) => text.replace(/\$(\d)/g, (_, index) => String(values[Number(index)]));
  /** @type {(className: string, ...children: (Node | string)[]) => HTMLElement} */
  const span = (className, ...children) => element("span", { className }, ...children);
  const capitalize = (/** @type {string} */ text) => text.replace(/^./, (letter) => letter.toUpperCase());
  /** A session's title without "Session 5:". @param {Session} session */
  const subjectOf = ({ title }) => capitalize(title.replace(/^[^:]*:\s*/, ""));

  /** @param {Course} course */
  function describeNextStep(course) {
    if (!course.next) {
      return { title: texts.finished, text: texts.goOn, link: "finish.html", label: texts.seeWork, minutes: 0 };
    }
    const { session, part, isResumed } = course.next;
    const openParts = course.openParts(session);
    const title = session.title.replace(/(?<=:\s)./, (letter) => (language === "en" ? letter.toUpperCase() : letter));
    const link = `${session.link}#${part.id}`;
    if (!course.hasBegun(session) && part === session.parts[0]) {
      const minutes = openParts.reduce((sum, open) => sum + open.minutes, 0);
      const text = `${fill(texts.willWrite, session.writes)}.`;
      return { title, text, link, label: fill(texts.start, session.number), minutes };
    }
    const name = Reflect.get(texts.parts, part.id);
    const subject = part.id === "exercise" ? name + fill(texts.writing, session.writes) : name;
    const otherwise = openParts.length === 1 ? texts.skipped : texts.comesNext;
    const text = fill(isResumed ? texts.stopped : otherwise, subject);
    return { title, text, link, label: fill(texts.proceed, name), minutes: part.minutes };
  }

  /** The way back to a lesson or a lab, if the reader has stopped outside the sessions. @param {Course} course */
  function drawLastPage(course) {
    const place = course.progress.lastPlace();
    if (!place || course.sessionOfLastPlace()) return [];
    const href = `../${place.address}`;
    const entry = [...document.querySelectorAll("#contents a")].find((link) => link.getAttribute("href") === href);
    const link = element("a", { href }, entry?.textContent ?? String(place.title));
    return [" ", span("last-page", `${texts.lastPage} `, link)];
  }

  /** @param {Course} course */
  function drawNextStep(course) {
    const { title, text, link, label, minutes } = describeNextStep(course);
    const count = fill(texts.sessionsDone, course.countDone(), course.sessions.length);
    return element("div", { className: "map-top" },
      element("div", {},
        element("p", { className: "lead-in" }, element("b", {}, texts.nextStep), ` · ${count}`),
        element("h2", {}, title),
        element("p", {}, text, ...drawLastPage(course))),
      element("div", { className: "go" },
        element("a", { className: "primary", href: link }, label),
        minutes > 0 ? span("note", fill(texts.minutes, minutes)) : ""));
  }

  /** @type {(label: string, href: string, isSolved: boolean) => HTMLElement} */
  const drawLab = (label, href, isSolved) =>
    element("a", { className: isSolved ? "mark done" : "mark", href }, label,
      span("unseen", `: ${isSolved ? texts.solved : texts.unsolved}`));

  /** @type {(course: Course, session: Session) => HTMLElement[]} */
  function drawLabs(course, session) {
    const exercise = `${session.link}#exercise`;
    return session.labs.flatMap((lab) => {
      const isSolved = course.progress.has(lab.name);
      if (session.labs.length > 1) return drawLab(lab.title, exercise, isSolved);
      // A session that asks only for a first attempt leaves the rest to the lab's own page.
      const isRequired = session.parts.some(({ tasks }) => tasks.split(" ").includes(lab.name));
      if (!isRequired) return drawLab(texts.fullLab, lab.link, isSolved);
      const isShortSolved = course.isSolvedWith(lab, "short");
      const isFullSolved = course.isSolvedWith(lab, "full");
      if (!lab.isShort || (isSolved && !isShortSolved && !isFullSolved)) return drawLab(texts.lab, exercise, isSolved);
      return [drawLab(texts.shortLab, exercise, isShortSolved), drawLab(texts.fullLab, lab.link, isFullSolved)];
    });
  }

  /** @type {(course: Course, session: Session) => HTMLElement | string} */
  function drawStatus(course, session) {
    if (course.isDone(session)) return span("state", texts.done);
    if (session === course.next?.session) return span("state", texts.now);
    if (!course.hasBegun(session)) return "";
    const count = session.parts.length;
    const done = count - course.openParts(session).length;
    return element("span", { className: "state", title: fill(texts.partsDone, done, count) }, `${done}/${count}`);
  }

  /** @type {(course: Course, session: Session) => HTMLElement} */
  function drawSession(course, session) {
    const isNext = session === course.next?.session;
    const part = isNext ? course.next?.part : course.openParts(session).at(0);
    const otherwise = isNext ? "here" : "";
    const details = isNext || course.hasBegun(session) || session.labs.some(({ name }) => course.progress.has(name))
      ? drawLabs(course, session) : [fill(texts.willWrite, session.writes)];
    return element("li", { className: course.isDone(session) ? "done" : otherwise },
      span("number", String(session.number)),
      element("a", { className: "name", href: session.link + (part ? `#${part.id}` : "") }, subjectOf(session)),
      drawStatus(course, session), span("details", ...details));
  }

  /** @type {(course: Course, project: import("./map-course.js").OutlineProject) => HTMLElement} */
  function drawProject(course, project) {
    const bars = project.stages.map((stage) => span(course.progress.has(stage) ? "done" : ""));
    return element("a", { className: "home-project", href: project.link },
      span("note", texts.project), span("note", fill(texts.stages, course.countStages(project), bars.length)),
      span("name", capitalize(project.title)), span("bars", ...bars));
  }

  /** The unsolved labs for which the reader is ready, the latest first, and then those ahead. @param {Course} course */
  function chooseLabs({ moreLabs, next, progress }) {
    const reached = next?.session.number ?? Infinity;
    const unsolved = moreLabs.filter(({ name }) => !progress.has(name));
    const ready = unsolved.filter(({ after }) => after < reached).sort((one, other) => other.after - one.after);
    const chosen = [...new Set([...ready, ...unsolved, ...moreLabs])].slice(0, LABS_SHOWN);
    return moreLabs.filter((lab) => chosen.includes(lab));
  }

  /** @param {Course} course */
  function drawMoreLabs(course) {
    const cards = (showsAllLabs ? course.moreLabs : chooseLabs(course)).map(({ name, title, link, after, task }) =>
      element("a", { className: "card", href: link }, span("name", title),
        course.progress.has(name) ? span("mark done", texts.solved) : span("note", fill(texts.after, after)),
        span("task", task)));
    const label = showsAllLabs ? texts.fewer : fill(texts.all, course.moreLabs.length);
    const toggle = element("button", { type: "button", ariaExpanded: String(showsAllLabs) }, label);
    toggle.addEventListener("click", () => {
      showsAllLabs = !showsAllLabs;
      draw();
      /** @type {HTMLElement | null | undefined} */ (map?.querySelector(".more-labs button"))?.focus();
    });
    return element("section", { className: "more-labs" },
      element("div", { className: "heading" }, element("h2", {}, texts.moreLabs), span("task", texts.optional), toggle),
      element("div", { className: "four" }, ...cards));
  }

  /** @param {Course} course */
  function drawPractice(course) {
    const missed = course.missedProblems().map(({ title }) => title);
    if (missed.length === 0 && course.coveredSessions().length === 0) return "";
    const text = missed.length > 0 ? `${texts.covered} ${fill(texts.missed, missed.join(" · "))}` : texts.covered;
    return element("section", { className: "heading mix" }, element("h2", {}, texts.practice), span("task", text),
      element("a", { href: "../practice.html" }, texts.mix));
  }

  function draw() {
    /** @type {Course} */
    const course = Reflect.get(window, "archipelReadCourse")(map);
    const systems = course.systems.map(({ title, purpose, sessions, project }) =>
      element("section", {}, element("h2", {}, title), element("p", {}, purpose),
        element("ol", {}, ...sessions.map((session) => drawSession(course, session))), drawProject(course, project)));
    const chart = Reflect.get(window, "archipelDrawChart")(course);
    map?.replaceChildren(
      element("div", { className: "world" }, drawNextStep(course), chart,
        element("div", { className: "four" }, ...systems)),
      drawPractice(course), drawMoreLabs(course));
  }

  draw();
  document.addEventListener("archipel-progress", draw);
});
