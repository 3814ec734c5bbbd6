// Searches the book by stems, without regard to accents, and with the synonyms of the glossary: "election" finds
// "l'élection", "linearizability" finds "linearizable", and "partitioning" finds "sharding".

/**
 * @typedef {{ word: string, stem: string, position: number }} Token
 * @typedef {{ url: string, title: string, text: string, inTitle: Token[], inText: Token[] }} Page
 * @typedef {{ url: string, name: string, names: Token[][], means: string }} Term
 * @typedef {{ archipelSearch: string[][], archipelTerms: [string, string[], string][] }} RawIndex
 */

(() => {
  const texts = document.documentElement.lang.startsWith("fr")
    ? { nothing: "Aucune page ne contient ces mots.", glossary: "Ouvrir le glossaire",
      failed: "La recherche ne répond pas. Le serveur du cours tourne-t-il encore\u202f?" }
    : { nothing: "No page contains these words.", glossary: "Open the glossary",
      failed: "The search cannot be loaded. Is the server of the course still running?" };

  /** Endings of English and French words. At least four letters remain. */
  const ENDING = /(?<=....)(?:abilit[ey]|able|ation|at(?:ed?|ing)|en(?:c[ey]|te?)|e?ment|it[ey]|ion|ing|e[der]?|[ay])$/;

  /** @param {string} text @returns {Token[]} */
  function tokenize(text) {
    return [...text.matchAll(/[\p{L}\p{M}\p{N}]+/gu)].map((match) => {
      const word = match[0].normalize("NFD").replace(/\p{M}/gu, "").toLowerCase().replace(/œ/g, "oe");
      const singular = word.replace(/ie[sd]$/, "y").replace(/(?<=..[^s])s$/, "");
      const stem = singular.replace(ENDING, "").replace(/iz$/, "is").replace(/qu$/, "c").replace(/(\D)\1$/, "$1");
      return { word, stem, position: match.index };
    });
  }

  /** @param {string} home @returns {Promise<{ pages: Page[], terms: Term[] }>} */
  async function loadIndex(home) {
    await new Promise((onload, onerror) => {
      const src = `${home}search.js`;
      document.head.append(Object.assign(document.createElement("script"), { src, onload, onerror }));
    });
    const { archipelSearch, archipelTerms } = /** @type {Window & typeof globalThis & RawIndex} */ (window);
    return {
      pages: archipelSearch.map(([url, title, text]) =>
        ({ url, title, text, inTitle: tokenize(title), inText: tokenize(text) })),
      terms: archipelTerms.map(([url, names, means]) => ({ url, name: names[0], names: names.map(tokenize), means })),
    };
  }

  /** A word that is still being typed matches too. @param {Token[]} tokens @param {Token} wanted @returns {Token[]} */
  const occurrences = (tokens, wanted) =>
    tokens.filter(({ word, stem }) => stem === wanted.stem || word.startsWith(wanted.word));

  /** Zero unless the page has all words. @param {Page} page @param {Token[]} query @returns {number} */
  function relevance({ inTitle, inText }, query) {
    return Math.min(...query.map((word) => 20 * occurrences(inTitle, word).length + occurrences(inText, word).length));
  }

  /** "pre-vote" and "prevote" are one name. @param {Token[]} tokens @returns {string[]} */
  const spellings = (tokens) => [tokens.map(({ stem }) => stem).join(""), tokens.map(({ word }) => word).join("")];

  /** @param {string} href @param {string} title @param {string} text @returns {HTMLLIElement} */
  function result(href, title, text) {
    const item = document.createElement("li");
    item.append(Object.assign(document.createElement("a"), { href, textContent: title }),
      Object.assign(document.createElement("p"), { textContent: text }));
    return item;
  }

  /**
   * The definitions of the query, and then the pages with its words or with the book's name for them.
   * @param {{ pages: Page[], terms: Term[] }} index @param {Token[]} query @param {string} home
   * @returns {HTMLLIElement[]}
   */
  function search({ pages, terms }, query, home) {
    if (query.length === 0) return [];
    /** @param {Token[]} name */
    const isQuery = (name) => spellings(name).some((spelling) => spellings(query).includes(spelling));
    const defined = terms.filter(({ names }) => names.some(isQuery));
    defined.sort((one, other) => one.names.findIndex(isQuery) - other.names.findIndex(isQuery));
    const queries = [query, ...defined.map(({ names }) => names[0])];
    const ranked = pages.map((page) => ({ page, score: Math.max(...queries.map((words) => relevance(page, words))) }));
    const best = ranked.filter(({ score }) => score > 0).sort((one, other) => other.score - one.score).slice(0, 20);
    return [
      ...defined.map(({ url, name, means }) => Object.assign(result(home + url, name, means), { className: "term" })),
      ...best.map(({ page: { url, title, text, inText } }) => {
        const found = queries.flatMap(([word]) => occurrences(inText, word));
        const start = text.lastIndexOf(" ", (found[0]?.position ?? 0) - 60) + 1;
        return result(home + url, title, `… ${text.slice(start, start + 180).replace(/ \S*$/, "")} …`);
      }),
    ];
  }

  document.addEventListener("DOMContentLoaded", () => {
    const input = /** @type {HTMLInputElement} */ (document.getElementById("search"));
    const list = /** @type {HTMLElement} */ (document.getElementById("results"));
    const home = input.dataset.home ?? "";
    /** @type {ReturnType<typeof loadIndex> | undefined} */
    let loading;
    input.addEventListener("input", async () => {
      loading ??= loadIndex(home);
      const index = await loading.catch(() => { loading = undefined; });
      const results = index ? search(index, tokenize(input.value), home) : [];
      if (results.length === 0) {
        results.push(Object.assign(result(`${home}glossary.html`, texts.glossary, ""), { className: "nothing" }));
        results[0].prepend(index ? texts.nothing : texts.failed, " ");
      }
      list.replaceChildren(...results);
      list.hidden = input.value.trim() === "";
      document.querySelector("article")?.toggleAttribute("hidden", !list.hidden);
      scrollTo(0, 0);
    });
  });
})();
