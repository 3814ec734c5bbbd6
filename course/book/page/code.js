// Code on a page: tabs and text that follow the reader's programming language, and buttons that copy.

(() => {
  const texts = document.documentElement.lang.startsWith("fr")
    ? { copy: "Copier", copied: "Copié", selected: "Sélectionné" }
    : { copy: "Copy", copied: "Copied", selected: "Selected" };
  const CHOICE = "archipel-code-language";
  /** The languages for which a page can have a text of its own. */
  const OF_TEXT = ["Python", "TypeScript"];

  /** The languages that the reader has chosen, the latest last: not all code has Rust. @returns {string[]} */
  function chosenLanguages() {
    try {
      return localStorage.getItem(CHOICE)?.split(" ") ?? [];
    } catch {
      return []; // The browser stores nothing.
    }
  }

  /** @param {Element} tabs @returns {HTMLElement[]} */
  const panelsOf = (tabs) => /** @type {HTMLElement[]} */ ([...tabs.querySelectorAll("[data-language]")]);

  /** @param {string} label @returns {HTMLButtonElement} */
  const button = (label) => Object.assign(document.createElement("button"), { type: "button", textContent: label });

  /** Opens this language in all tabs that have it. The others stay as they are. @param {string} language */
  function showLanguage(language) {
    if (OF_TEXT.includes(language)) {
      document.documentElement.dataset.code = language;
      for (const tab of document.querySelectorAll(".switch button")) {
        tab.setAttribute("aria-pressed", String(tab.textContent === language));
      }
    }
    for (const tabs of document.querySelectorAll(".tabs")) {
      const panels = panelsOf(tabs);
      const shown = panels.find(({ dataset }) => dataset.language === language) ?? panels.find(({ hidden }) => !hidden);
      tabs.querySelectorAll(".languages button").forEach((tab, index) => {
        panels[index].hidden = panels[index] !== shown;
        tab.setAttribute("aria-pressed", String(panels[index] === shown));
      });
      tabs.dispatchEvent(new Event("change"));
    }
  }

  /** @param {string} language @returns {HTMLButtonElement} */
  function languageTab(language) {
    const tab = button(language);
    tab.addEventListener("click", () => {
      const { top } = tab.getBoundingClientRect();
      showLanguage(language);
      // The code above changes its height, which must not move the tab from under the pointer.
      scrollBy(0, tab.getBoundingClientRect().top - top);
      try {
        localStorage.setItem(CHOICE, [...chosenLanguages().filter((other) => other !== language), language].join(" "));
      } catch { /* The browser stores nothing. */ }
    });
    return tab;
  }

  /** Lets the reader choose at the top of a page, since its text can differ long before its first tabs. */
  function addSwitch() {
    const bar = Object.assign(document.createElement("div"), { className: "languages switch" });
    bar.append(...OF_TEXT.map(languageTab));
    document.querySelector(".choice")?.closest("article, main")?.prepend(bar);
  }

  /** Of a terminal session, only the commands are copied. @param {Element} code @returns {string} */
  function textToCopy(code) {
    const text = code.textContent ?? "";
    if (!code.matches(".language-console, .language-shell")) return text;
    return text.match(/(?<=^\$ )(?:.*\\\n)*.*\n?/gm)?.join("") ?? text;
  }

  /** @param {Element} code */
  function addCopyButton(code) {
    const copy = Object.assign(button(texts.copy), { className: "copy" });
    copy.addEventListener("click", async () => {
      try {
        await navigator.clipboard.writeText(textToCopy(code));
        copy.textContent = texts.copied;
      } catch {
        // Without HTTPS, only pages from the reader's own machine may use the clipboard.
        getSelection()?.selectAllChildren(code);
        copy.textContent = texts.selected;
      }
      setTimeout(() => { copy.textContent = texts.copy; }, 2000);
    });
    code.before(copy);
  }

  document.addEventListener("DOMContentLoaded", () => {
    for (const tabs of document.querySelectorAll(".tabs")) {
      const bar = Object.assign(document.createElement("div"), { className: "languages" });
      bar.append(...panelsOf(tabs).map(({ dataset }) => languageTab(dataset.language ?? "")));
      tabs.prepend(bar);
    }
    addSwitch();
    ["Python", ...chosenLanguages()].forEach(showLanguage);
    for (const note of document.querySelectorAll("details.windows")) {
      note.toggleAttribute("open", navigator.userAgent.includes("Windows"));
    }
    // mdBook has no <article>, and buttons of its own.
    document.querySelectorAll("article pre > code:not(.language-text, .language-txt)").forEach(addCopyButton);
  });
})();
