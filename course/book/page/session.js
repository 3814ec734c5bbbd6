// The page of a session: one part at a time, slides for a projector, and the whole of it for a printer.

(() => {
  const texts = document.documentElement.lang.startsWith("fr")
    ? { whole: "Tout afficher", project: "Projeter", print: "Imprimer", preparing: "Préparation…",
      back: "Diapositive précédente", forward: "Diapositive suivante", leave: "Quitter" }
    : { whole: "Show all", project: "Project", print: "Print", preparing: "Preparing…",
      back: "Previous slide", forward: "Next slide", leave: "Leave" };

  /** A slide has at most this many words, unless one paragraph or question has more. */
  const SLIDE_WORDS_MAX = 150;
  /** What fills a slide by itself. */
  const LARGE = ".cluster, .diagram, figure, .widget, .exercise, .question, .program, .tabs, .walk, :has(svg)";

  /** @typedef {{ step: HTMLElement, blocks: Element[] }} Slide */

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

  /** A heading begins a slide, and a large block ends one. @param {HTMLElement} step @returns {Slide[]} */
  function slidesOf(step) {
    /** @type {Slide[]} */
    const slides = [];
    let words = Infinity;
    for (const block of step.querySelectorAll(":scope > :not(h2, .next)")) {
      const isLarge = block.matches(LARGE);
      // Of a folded text only the title is shown, and of a text for each programming language only one.
      const shown = block.querySelector(":scope.rules > summary, :scope > [data-only]") ?? block;
      const own = isLarge ? SLIDE_WORDS_MAX * 0.6 : (shown.textContent ?? "").split(/\s+/).length;
      const followsHeading = slides.at(-1)?.blocks.at(-1)?.matches("h3, h4");
      if (!followsHeading && (block.matches("h3, h4") || words + own > SLIDE_WORDS_MAX)) {
        slides.push({ step, blocks: [] });
        words = 0;
      }
      slides.at(-1)?.blocks.push(block);
      words += isLarge ? Infinity : own;
    }
    return slides;
  }

  /** @type {Slide[]} */
  let slides = [];
  let position = 0;
  const counter = document.createElement("span");
  const isProjecting = () => document.body.classList.contains("projecting");

  /** @param {number} wanted */
  function showSlide(wanted) {
    position = Math.max(0, Math.min(wanted, slides.length - 1));
    const { step, blocks } = slides[position];
    history.replaceState(null, "", `?slide=${position + 1}#${idOf(step)}`);
    showStep();
    for (const other of steps) other.classList.toggle("away", other !== step);
    for (const block of slides.flatMap((slide) => slide.blocks)) block.classList.toggle("off", !blocks.includes(block));
    counter.textContent = `${position + 1} / ${slides.length}`;
    scrollTo(0, 0);
  }

  /** @param {number} [first] The slide to begin with; by default, the first of the current part. */
  function project(first) {
    slides = steps.flatMap(slidesOf);
    document.body.classList.add("projecting");
    showSlide(first ?? slides.findIndex(({ step }) => step === currentStep()));
  }

  function stopProjecting() {
    document.body.classList.remove("projecting");
    history.replaceState(null, "", location.pathname + location.hash);
    showStep();
    slides[position].blocks[0].scrollIntoView();
  }

  /** A presenter's remote control sends Page Up and Page Down. @param {KeyboardEvent} event */
  function turnSlide(event) {
    if (!isProjecting() || event.defaultPrevented || event.altKey || event.ctrlKey || event.metaKey) return;
    const focused = /** @type {Element} */ (event.target);
    if (focused.closest("textarea, [contenteditable]")) return;
    if (event.key.startsWith("Arrow") && focused.closest("input, select, .widget, figure")) return;
    const distance = { ArrowRight: 1, PageDown: 1, ArrowLeft: -1, PageUp: -1 }[event.key];
    if (distance) {
      event.preventDefault();
      showSlide(position + distance);
    } else if (event.key === "Escape") stopProjecting();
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
    views.append(whole, button(texts.project, () => project()), printer);
    article?.querySelector(".steps")?.append(views);

    const remote = Object.assign(document.createElement("div"), { className: "remote" });
    remote.append(
      Object.assign(button("←", () => showSlide(position - 1)), { ariaLabel: texts.back }),
      counter,
      Object.assign(button("→", () => showSlide(position + 1)), { ariaLabel: texts.forward }),
      button(texts.leave, stopProjecting),
    );
    document.body.append(remote);
  }

  document.addEventListener("DOMContentLoaded", () => {
    addControls();
    showStep();
    scrollToTarget();
    steps.forEach(watchEnd);
    addEventListener("hashchange", () => {
      if (isProjecting()) return project();
      showStep();
      scrollToTarget();
    });
    addEventListener("keydown", turnSlide);
    const slide = Number.parseInt(new URLSearchParams(location.search).get("slide") ?? "", 10);
    if (slide > 0) project(slide - 1);
  });
})();
