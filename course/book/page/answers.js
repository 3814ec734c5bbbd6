// Grades short answers: "3 nodes" is "three", and "Partial failures." is "a partial failure".

(() => {
  const ARTICLE = /^(an?|the|une?|les?|la|l|des?|d|du)$/;
  /** Words that may stand beside a number, besides those of the question. */
  const FILLER = /^(it|is|in|at|from|only|just|about|number|node|c|est|en|au|seulement|environ|numero|noeud)$/;
  /** Words that make a number mean another one, even if the question has them. */
  const QUALIFIER = /^(no|not|than|over|under|before|non|pas|que|plus|moins|avant)$/;
  const NUMBERS = [
    "zero one two three four five six seven eight nine ten eleven twelve",
    "zero un deux trois quatre cinq six sept huit neuf dix onze douze",
  ].map((names) => names.split(" "));

  /** The words and numbers of a text, without case and accents. @param {string} text @returns {string[]} */
  function wordsOf(text) {
    const plain = text.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase().replace(/œ/g, "oe");
    return plain.match(/(?:^-)?\d+|\p{L}+/gu) ?? [];
  }

  /** @param {string} word @returns {string} */
  const singular = (word) => word.replace(/ies?$/, "y").replace(/(?<=...)[sx]$/, "");

  /** A number in digits, and any other word in the singular. @param {string} word @returns {string} */
  function baseForm(word) {
    const number = Math.max(...NUMBERS.map((names) => names.indexOf(word === "une" ? "un" : word)));
    return number < 0 ? singular(word) : String(number);
  }

  /** Articles are ignored, unless there is nothing else, as in "A". @param {string} text @returns {string} */
  function normalize(text) {
    const words = wordsOf(text);
    const kept = words.filter((word) => !ARTICLE.test(word));
    return (kept.length > 0 ? kept : words).map(baseForm).join(" ");
  }

  /**
   * The one number in an answer whose other words add nothing to the question.
   * @param {string} answer @param {string} question @returns {string | undefined}
   */
  function numberIn(answer, question) {
    const words = wordsOf(answer);
    if (words.some((word) => QUALIFIER.test(word))) return undefined;
    const known = new Set(wordsOf(question).map(baseForm));
    const rest = words.map(baseForm).filter((word) =>
      /\d/.test(word) || !(known.has(word) || ARTICLE.test(word) || FILLER.test(word)));
    return rest.length === 1 && /\d/.test(rest[0]) ? rest[0] : undefined;
  }

  /** @param {string} answer @param {string[]} accepted @param {string} question @returns {boolean} */
  function archipelAccepts(answer, accepted, question) {
    const readings = [normalize(answer), numberIn(answer, `${question} ${accepted.join(" ")}`)].filter(Boolean);
    return accepted.some((key) => readings.includes(normalize(key)));
  }

  Object.assign(window, { archipelAccepts });
})();
