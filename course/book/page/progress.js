// What the reader has done: the ticks, and the place where they have stopped.
//
// A tick is a name: that of a question, an exercise, a lab, a project or its stage, or the path of a page or of a
// session's part that was read to its end. A lab with two starters also gets `LAB:short` or `LAB:full`. A
// session's program that passes the harder check of a later lab gets `LAB:harder`, which does not solve that lab.
//
// A static site has only the browser's storage. Under `archipel learn`, the record is on the server, and the browser
// has a copy, which `editor/progress-record.js` keeps equal to it. Ticks are only added, so copies cannot conflict.
//
//   archipel-solved     any script sends this event to add the tick in its `detail`
//   archipel-progress   this script sends it after each change

/**
 * @typedef {{ address: string, title: string, language: string, time?: number }} LastPlace
 * Version 0.5.0 stored no `time`.
 *
 * @typedef {object} ReaderProgress
 * @property {() => string[]} list
 * @property {(name: string) => boolean} has
 * @property {(...lists: (string | undefined | null)[]) => boolean} hasAll True if one list of names is complete.
 * @property {(ticks: string[], place?: LastPlace | null) => void} add A place counts unless a later one is stored.
 * @property {() => LastPlace | null} lastPlace
 */

(() => {
  const TICKS = "archipel-solved";
  const LAST_PLACE = "archipel-last-place";
  /** A page in the folder of a language, such as `sessions/02.html#demo`. Some web servers drop the ending. */
  const ADDRESS = /^[\w-]+\/[\w-]+(\.html)?(#[\w%-]+)?$/;

  /** What the page knows, even if the browser stores nothing. @type {Set<string>} */
  const ticks = new Set();
  /** @type {LastPlace | null} */
  let lastPlace = null;

  /** @param {string} key */
  function read(key) {
    try {
      return JSON.parse(localStorage.getItem(key) ?? "null");
    } catch {
      return null; // The browser stores nothing, or something else.
    }
  }

  /** @type {(key: string, value: unknown) => void} */
  function write(key, value) {
    try {
      localStorage.setItem(key, JSON.stringify(value));
    } catch { /* The browser stores nothing, or is full. */ }
  }

  /** Returns true if something was new. @type {(names: unknown, place: LastPlace | null | undefined) => boolean} */
  function merge(names, place) {
    const countBefore = ticks.size;
    for (const name of Array.isArray(names) ? names : []) {
      if (typeof name === "string") ticks.add(name);
    }
    const isLater = place && ADDRESS.test(place.address) && (!lastPlace || (place.time ?? 0) > (lastPlace.time ?? 0));
    if (isLater) lastPlace = place;
    return Boolean(isLater) || ticks.size > countBefore;
  }

  const mergeStored = () => merge(read(TICKS), read(LAST_PLACE));

  /** @type {ReaderProgress} */
  const progress = {
    list: () => [...ticks],
    has(name) {
      if (ticks.has(name)) return true;
      // In a terminal, the harder check is the ordinary check of the later lab.
      if (name.endsWith(":harder")) return ticks.has(name.replace(/:harder$/, ""));
      // Version 0.5.0 did not store which starter was solved, and ticked the page of the full lab in either case.
      const lab = name.replace(/:full$/, "");
      return ticks.has(lab) && !ticks.has(`${lab}:short`);
    },
    hasAll: (...lists) => lists.some((list) => list?.split(" ").every(progress.has)),
    add(names, place) {
      // Another tab may have stored something since this one has looked.
      const hasChangedElsewhere = mergeStored();
      const hasChanged = merge(names, place);
      if (hasChanged) write(TICKS, [...ticks]);
      if (hasChanged && lastPlace) write(LAST_PLACE, lastPlace);
      if (hasChanged || hasChangedElsewhere) document.dispatchEvent(new Event("archipel-progress"));
    },
    lastPlace: () => lastPlace,
  };

  /** @param {string} selector */
  const all = (selector) => /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll(selector));

  /** The tick for the starter of an editor. @param {HTMLElement} lab */
  const starterTick = ({ dataset }) => `${dataset.lab}:${dataset.short === undefined ? "full" : "short"}`;

  function drawTicks() {
    for (const link of all("[data-tasks]")) {
      link.classList.toggle("finished", progress.hasAll(link.dataset.tasks, link.dataset.formerTasks));
    }
    for (const session of all("#contents .session")) {
      const done = session.querySelectorAll(".parts .finished").length;
      const count = session.querySelectorAll(".parts a").length;
      session.classList.toggle("complete", done === count);
      session.querySelector(".progress")?.replaceChildren(done === count ? "✓" : `${done}/${count}`);
    }
    for (const form of all("form.question")) form.classList.toggle("solved", ticks.has(form.id));
    for (const exercise of all(".exercise.break")) {
      exercise.classList.toggle("solved", ticks.has(exercise.dataset.exercise ?? ""));
    }
    for (const lab of all(".lab[data-lab]")) {
      // A session accepts either starter.
      const tick = lab.closest(".step") ? lab.dataset.lab ?? "" : starterTick(lab);
      lab.classList.toggle("solved", progress.has(tick));
    }
  }

  function watchEndOfPage() {
    const page = document.querySelector("article")?.dataset.page;
    const end = document.querySelector(".turn");
    if (!page || !end) return;
    new IntersectionObserver((entries) => {
      if (entries.some((entry) => entry.isIntersecting)) progress.add([page]);
    }).observe(end);
  }

  document.addEventListener("archipel-solved", (event) => {
    const { target, detail } = /** @type {CustomEvent} */ (event);
    const isEditor = target instanceof HTMLElement && target.matches(".lab[data-lab]");
    progress.add(isEditor ? [target.dataset.lab, starterTick(target)] : [detail]);
  });
  document.addEventListener("archipel-progress", drawTicks);
  document.addEventListener("DOMContentLoaded", () => {
    drawTicks();
    watchEndOfPage();
  });
  // Another tab has stored something, or the Back button has restored this page.
  for (const event of ["storage", "pageshow"]) addEventListener(event, () => progress.add([]));

  mergeStored();
  Object.assign(window, { archipelProgress: progress });
})();
