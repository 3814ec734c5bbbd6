// The closing page. `sessions/finish.md` has its text; this script adds what depends on the reader's progress, so that
// the page claims only what is true.

document.addEventListener("DOMContentLoaded", () => {
  /** @typedef {import("./map-course.js").Course} Course */

  const top = /** @type {HTMLElement | null} */ (document.querySelector(".course-finish"));
  if (!top) return;

  /** @type {(tag: string, properties?: object, ...children: (Node | string)[]) => HTMLElement} */
  const element = Reflect.get(window, "archipelElements").element;
  const texts = document.documentElement.lang.startsWith("fr")
    ? {
      allDone: "Les dix séances sont terminées", sessionsDone: "Séances terminées : $0 sur $1",
      built: ["Quatre systèmes distribués vous attendent.", "Vous avez construit un système distribué sur quatre.",
        "Vous avez construit deux systèmes distribués sur quatre.",
        "Vous avez construit trois systèmes distribués sur quatre.", "Vous avez construit quatre systèmes distribués."],
      moral: "À la séance 5, votre base a perdu la réservation confirmée d'Ada. Dans la même partition, votre Raft "
        + "tient toutes ses promesses.",
      open: "Un arrêt vide sur la carte est une séance qu'il vous reste à terminer.",
      finish: "Terminer la séance $0", build: "À construire à la séance $0",
      stages: "Étapes : $0 sur $1", inFull: "Réussis en entier : $0 sur $1",
      run: ["Lancer ma file", "Lancer ma base", "Lancer mon chat", "Lancer ma base Raft"],
      download: "Télécharger tout mon travail", leftOut: "Ces programmes n'y figurent pas :",
    }
    : {
      allDone: "All ten sessions done", sessionsDone: "$0 of $1 sessions done",
      built: ["You have four distributed systems ahead of you.", "You have built one of four distributed systems.",
        "You have built two of four distributed systems.", "You have built three of four distributed systems.",
        "You have built four distributed systems."],
      moral: "In session 5, your store lost Ada's confirmed booking. Your Raft survives the same partition, "
        + "and breaks no promise.",
      open: "An empty stop on the map is a session that you have yet to finish.",
      finish: "Finish session $0", build: "Build it in session $0",
      stages: "$0 of $1 stages", inFull: "$0 of $1 solved in full",
      run: ["Run my queue", "Run my store", "Run my chat", "Run my database"],
      download: "Download all my work", leftOut: "These programs were left out:",
    };

  /** @type {(text: string, ...values: (string | number)[]) => string} */
  const fill = (text, ...values) => text.replace(/\$(\d)/g, (_, index) => String(values[Number(index)]));
  const all = (/** @type {string} */ selector) =>
    /** @type {HTMLElement[]} */ ([...document.querySelectorAll(selector)]);
  /** The last session of a system, whose lab completes it. @param {Course["systems"][number]} system */
  const lastSessionOf = ({ sessions }) => sessions[sessions.length - 1];
  /** @type {(course: Course, system: Course["systems"][number]) => boolean} */
  const isBuilt = (course, system) => lastSessionOf(system).labs.every(({ name }) => course.progress.has(name));

  /** @param {Course} course */
  function drawTop(course) {
    const { next, systems, sessions } = course;
    const builtCount = systems.filter((system) => isBuilt(course, system)).length;
    const heading = element("div", {},
      next ? element("p", { className: "lead-in" }, fill(texts.sessionsDone, course.countDone(), sessions.length))
        : element("p", { className: "lead-in mark done" }, texts.allDone),
      element("h2", {}, texts.built[builtCount]), element("p", {}, next ? texts.open : texts.moral));
    const action = next && element("div", { className: "go" },
      element("a", { className: "primary", href: `${next.session.link}#${next.part.id}` },
        fill(texts.finish, next.session.number)));
    const chart = Reflect.get(window, "archipelDrawChart")(course);
    top?.replaceChildren(element("div", { className: "map-top" }, heading, action ?? ""), chart);
  }

  /** @param {Course} course */
  function markSystems(course) {
    for (const [index, section] of all(".built > section").entries()) {
      const { link, number } = lastSessionOf(course.systems[index]);
      section.querySelector(".unbuilt")?.remove();
      if (isBuilt(course, course.systems[index])) continue;
      section.append(element("a", { className: "unbuilt", href: `${link}#exercise` }, fill(texts.build, number)));
    }
    for (const [index, idea] of all(".ideas li").entries()) {
      idea.classList.toggle("done", course.isDone(course.sessions[index]));
    }
  }

  /** @param {Course} course */
  function markWays(course) {
    const [projectWay, labsWay] = all(".ways > section > p:last-child");
    /** @type {(way: HTMLElement, text: string) => void} */
    const setNote = (way, text) => {
      way.querySelector(".note")?.remove();
      way.append(element("span", { className: "note" }, text));
    };
    const { project } = course.systems[course.systems.length - 1];
    setNote(projectWay, fill(texts.stages, course.countStages(project), project.stages.length));
    // An unfinished session is the better way on.
    projectWay.querySelector("a")?.classList.toggle("primary", !course.next);
    const shortLabs = course.sessions.flatMap(({ labs }) => labs).filter(({ isShort }) => isShort);
    const openLabs = shortLabs.filter((lab) => !course.isSolvedWith(lab, "full"));
    setNote(labsWay, fill(texts.inFull, shortLabs.length - openLabs.length, shortLabs.length));
    labsWay.querySelector("a")?.setAttribute("href", (openLabs.at(0) ?? shortLabs[0]).link);
  }

  /** mdBook's pages have no editor, and so no work to download. */
  async function offerDownload() {
    const load = (/** @type {string} */ name) =>
      import(new URL(`${top?.dataset.up}play/editor/${name}.js`, location.href).href);
    const { downloadAll } = await load("backup");
    const { messageOf, withCode } = await load("texts");
    const problem = element("span", { className: "problem", role: "status" });
    const download = element("button", { type: "button" }, texts.download);
    download.addEventListener("click", async () => {
      try {
        const problems = await downloadAll();
        problem.textContent = problems.length > 0 ? `${texts.leftOut} ${problems.join(" ")}` : "";
      } catch (error) {
        problem.replaceChildren(...withCode(messageOf(error)));
      }
    });
    document.querySelector(".finish .heading")?.append(problem, download);
  }

  function draw() {
    /** @type {Course} */
    const course = Reflect.get(window, "archipelReadCourse")(top);
    drawTop(course);
    markSystems(course);
    markWays(course);
  }

  // The editor's script puts the buttons there later.
  for (const [index, launcher] of all(".built .launcher").entries()) launcher.dataset.label = texts.run[index];
  draw();
  document.addEventListener("archipel-progress", draw);
  offerDownload().catch(() => {});
});
