// Fills the shared header with what the book has: the contents, the search, the choice of a programming language, and
// the teacher's menu. `src/site.rs` has written these parts into a placeholder.

(() => {
  const { archipelHeader } =
    /** @type {import("../../../simulator/player/page/header.js").WindowWithHeader} */ (window);
  const placeholder = /** @type {HTMLElement} */ (document.querySelector("body > header"));
  const { home = "", otherLanguage = "" } = placeholder.dataset;

  /** @param {string} selector */
  const parts = (selector) => [...placeholder.querySelectorAll(selector)];
  const header = archipelHeader.draw({
    book: home,
    trail: parts(".trail > *").map((crumb) =>
      ({ title: crumb.textContent ?? "", href: crumb.getAttribute("href") ?? undefined })),
    tools: parts(".search"),
    menus: parts("#code-language, #teach"),
    // The ids of a session's parts and the names of generated problems are the same in both languages.
    onLanguage: () =>
      location.assign(otherLanguage + (document.querySelector(".step, .practice") ? location.hash : "")),
  });
  header.prepend(...parts("#contents-button"));
  placeholder.replaceWith(header);

  const teach = header.querySelector("#teach");
  teach?.querySelector("div")?.addEventListener("click", () => teach.removeAttribute("open"));

  // The player gets the way back to this page.
  document.addEventListener("click", ({ target }) => {
    const link = /** @type {Element} */ (target).closest?.("a");
    if (link?.origin === location.origin && /\/play\/(index\.html)?$/.test(link.pathname) && !link.search) {
      link.href = archipelHeader.withChoices(link.href);
    }
  });
})();
