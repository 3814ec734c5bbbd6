// The page of a session: one part at a time, the whole of it for a printer, and the way to its slides.

(() => {
  const texts = document.documentElement.lang.startsWith("fr")
    ? { whole: "Tout afficher", slides: "Diapositives", plan: "Fiche de l'enseignant", print: "Imprimer",
      preparing: "Préparation…", open: "Cette partie sera cochée quand vous aurez résolu ses questions." }
    : { whole: "Show all", slides: "Slides", plan: "Lesson plan", print: "Print", preparing: "Preparing…",
      open: "This part gets its tick once you have solved its questions." };

  const steps = /** @type {HTMLElement[]} */ ([...document.querySelectorAll("article > .step")]);
  const article = steps[0]?.parentElement;
  if (!article) return;

  /** @param {HTMLElement} step @returns {string} */
  const idOf = (step) => step.querySelector("h2")?.id ?? "";

  /** @param {string} label @param {() => void} action @returns {HTMLButtonElement} */
  function button(label, action) {
    const created = Object.assign(document.createElement("button"), { type: "button", textContent: label });
    created.addEventListener("click", action);
    return created;
  }

  /** What the address points to. @returns {HTMLElement | null} */
  function target() {
    try {
      return document.getElementById(decodeURIComponent(location.hash.slice(1)));
    } catch {
      return null; // The address is malformed.
    }
  }

  /** @returns {HTMLElement} */
  const currentStep = () => steps.find((step) => step.contains(target())) ?? steps[0];

  /** Shows the part that the address names. The test is shown below its exercise, which has the editor. */
  function showStep() {
    const current = currentStep();
    const id = idOf(current);
    for (const step of steps) {
      step.classList.toggle("away", step !== current && !(id === "test" && idOf(step) === "exercise"));
    }
    article?.classList.toggle("at-end", current === steps.at(-1));
    article?.classList.toggle("at-start", current === steps[0]);
    for (const link of document.querySelectorAll(".parts a")) {
      const { pathname, hash } = /** @type {HTMLAnchorElement} */ (link);
      if (pathname === location.pathname && hash === `#${id}`) link.setAttribute("aria-current", "step");
      else link.removeAttribute("aria-current");
    }
  }

  function scrollToTarget() {
    const element = target();
    const isAtTop = steps.find((step) => !step.matches(".away")) === currentStep() && element?.matches("h2.part");
    if (isAtTop && !article?.matches(".whole")) scrollTo(0, 0);
    else element?.scrollIntoView();
  }

  /** A part counts as read when its end has been on the screen. @param {HTMLElement} step */
  function watchEnd(step) {
    const detail = `${article?.dataset.page}#${idOf(step)}`;
    const markRead = () => document.dispatchEvent(new CustomEvent("archipel-solved", { detail }));
    step.querySelector(":scope > .next a")?.addEventListener("click", markRead);
    new IntersectionObserver((entries) => {
      const isShown = !step.matches(".away") || article?.matches(".whole");
      if (isShown && entries.some((entry) => entry.isIntersecting)) markRead();
    }).observe(/** @type {Element} */ (step.lastElementChild));
  }

  /** The address of a page for teachers. @param {string} view @returns {string} */
  const addressOf = (view) => `../${article.dataset.page?.replace(".md", `-${view}.html`)}`;

  function openSlides() {
    location.assign(addressOf("slides") + (currentStep() === steps[0] ? "" : `#${idOf(currentStep())}`));
  }

  function addControls() {
    const whole = button(texts.whole, () => {
      whole.setAttribute("aria-pressed", String(article?.classList.toggle("whole")));
    });
    whole.setAttribute("aria-pressed", "false");
    const printer = button(texts.print, async () => {
      printer.textContent = texts.preparing;
      await /** @type {{ archipelPrepareFigures?: () => Promise<void> }} */ (window).archipelPrepareFigures?.();
      printer.textContent = texts.print;
      print();
    });
    const views = Object.assign(document.createElement("div"), { className: "views" });
    const plan = button(texts.plan, () => location.assign(addressOf("plan")));
    views.append(whole);
    const forTeachers = [button(texts.slides, openSlides), plan, printer, document.createElement("hr")];
    document.querySelector("#teach > div")?.prepend(...forTeachers);
    article?.querySelector(".steps")?.append(views);
  }

  document.addEventListener("DOMContentLoaded", () => {
    addControls();
    showStep();
    scrollToTarget();
    steps.forEach(watchEnd);
    for (const step of steps) step.querySelector(":scope > .next")?.setAttribute("data-open", texts.open);
    addEventListener("hashchange", () => {
      showStep();
      scrollToTarget();
    });
    const slide = Number.parseInt(new URLSearchParams(location.search).get("slide") ?? "", 10);
    if (slide > 0) location.replace(addressOf("slides") + location.search + location.hash);
  });
})();
