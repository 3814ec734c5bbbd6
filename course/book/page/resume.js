// Remembers the last lesson, lab or part of a session that the reader has opened, and turns the button "Start the
// course" into a link to that place. A reader who has begun gets the course map in place of the front page.

(() => {
  /** @type {import("./progress.js").ReaderProgress} */
  const progress = Reflect.get(window, "archipelProgress");
  const language = document.documentElement.lang.startsWith("fr") ? "fr" : "en";
  const label = { en: "Continue where you left off", fr: "Reprendre où vous en étiez" }[language];

  /** True for the pages that have something to solve, but not for their views for teachers. */
  function isPartOfCourse() {
    const isForTeachers = /-(slides|notes|plan)(\.html)?$/.test(location.pathname);
    const hasGeneratedProblems = document.querySelector(".practice, .exam") !== null;
    return !isForTeachers && !hasGeneratedProblems
      && document.querySelector(".question, .exercise, .stages") !== null;
  }

  /** The title of the page, and of the session's part that the address points to. */
  function currentTitle() {
    const title = document.querySelector("main h1")?.textContent ?? "";
    const target = document.getElementById(location.hash.slice(1));
    const part = target?.closest(".step")?.querySelector("h2.part")?.firstChild?.textContent?.trim();
    return part ? `${title} · ${part}` : title;
  }

  function storePlace() {
    const page = location.pathname.split("/").slice(-2).join("/");
    // Any other fragment, such as the secret of `archipel learn`, is left out.
    const address = /^#[\w%-]+$/.test(location.hash) ? page + location.hash : page;
    // The clock may have been set back.
    const time = Math.max(Date.now(), (progress.lastPlace()?.time ?? 0) + 1);
    progress.add([], { address, title: currentTitle(), language, time });
  }

  /** @param {HTMLElement} start */
  function offerToContinue(start) {
    const place = progress.lastPlace();
    const link = start.querySelector("a");
    if (!place || !link) return;
    link.href = `${start.dataset.home}${place.address}`;
    link.textContent = label;
    start.querySelector("small")?.replaceChildren(place.language === language ? place.title : "");
  }

  /** The address of the front page that stays there. */
  const INTRODUCTION = "#introduction";

  function openMapIfBegun() {
    const hasBegun = progress.lastPlace() !== null || progress.list().some((name) => !name.endsWith(".md"));
    if (hasBegun && location.hash !== INTRODUCTION) location.replace("sessions/map.html");
  }

  if (document.querySelector(".pitch")) {
    openMapIfBegun();
    // Another browser may have begun the course.
    document.addEventListener("archipel-record-read", openMapIfBegun);
  }
  const frontPageLink = document.querySelector("#contents a[data-tasks='index.md']");
  frontPageLink?.setAttribute("href", frontPageLink.getAttribute("href") + INTRODUCTION);

  // Unlike DOMContentLoaded, this event also fires when the Back button restores a page.
  addEventListener("pageshow", () => {
    const start = /** @type {HTMLElement | null} */ (document.querySelector(".start"));
    if (start) {
      offerToContinue(start);
      document.addEventListener("archipel-progress", () => offerToContinue(start));
    } else if (isPartOfCourse()) {
      storePlace();
      addEventListener("hashchange", storePlace);
    }
  });
})();
