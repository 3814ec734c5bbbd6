// The page for learners who type the class's address into a browser. It gets the header, and keeps one language.

const { archipelHeader } = /** @type {import("../../../simulator/player/page/header.js").WindowWithHeader} */ (window);

/**
 * Learners paste this page's address into their book, so the language does not go into it.
 * @param {string} language
 */
function show(language) {
  document.documentElement.lang = language;
  for (const section of document.querySelectorAll("section")) section.hidden = section.lang !== language;
  document.querySelector("header")?.remove();
  const title = language === "fr" ? "Classe" : "Class";
  document.body.prepend(archipelHeader.draw({ trail: [{ title }], onLanguage: show }));
}

show(archipelHeader.language());
