// The page that prints an exam: the teacher's choices, and below them the sheets of `exam-sheets.js`.
//
// The browser remembers the choices with the secret. They never go into the address or the title, because browsers
// print both in the margins.

document.addEventListener("DOMContentLoaded", () => {
  /** @typedef {import("./exam-sheets.js").WrittenExercise} WrittenExercise */
  /** @typedef {{ number: number, title: string, written: WrittenExercise[] }} Session */
  /** @typedef {{ sessions: number[], written: string[], variants: number, secret: string }} Choices */

  const found = /** @type {HTMLElement | null} */ (document.querySelector(".exam"));
  if (!found) return;
  const place = found;

  /** @type {import("./problems.js").CreateElement} */
  const element = Reflect.get(window, "archipelElements").element;
  /** @type {import("./problems.js").ProblemTools} */
  const problems = Reflect.get(window, "archipelProblems");
  /** @type {import("./exam-sheets.js").ExamSheets} */
  const sheets = Reflect.get(window, "archipelExamSheets");
  /** @type {{ sessions: Session[], variantsMax: number, secretLengthMin: number }} */
  const { sessions, variantsMax, secretLengthMin } = JSON.parse(place.dataset.exam ?? "");
  const texts = document.documentElement.lang.startsWith("fr") ? {
    generated: "Problèmes générés", written: "Exercices écrits (leur corrigé est public)",
    variants: "Nombre de sujets", secret: "Secret",
    newSecret: "Nouveau secret", print: "Imprimer", show: "Afficher",
    views: { papers: "Les sujets", key: "Le corrigé", worked: "Le corrigé détaillé" },
    noProblems: "Cochez au moins une séance ou un exercice écrit.",
    badVariants: `Choisissez de 1 à ${variantsMax} sujets.`,
    shortSecret: `Le secret doit compter au moins ${secretLengthMin} caractères, sinon on pourrait le deviner.`,
    failed: "L'examen n'a pas pu être chargé :",
  } : {
    generated: "Generated problems", written: "Written exercises (their model answers are public)",
    variants: "Number of variants", secret: "Secret",
    newSecret: "New secret", print: "Print", show: "Show",
    views: { papers: "The papers", key: "The key", worked: "The key with worked solutions" },
    noProblems: "Tick at least one session or written exercise.",
    badVariants: `Choose from 1 to ${variantsMax} variants.`,
    shortSecret: `The secret needs at least ${secretLengthMin} characters, or it could be guessed.`,
    failed: "The exam could not be loaded:",
  };
  const STORAGE_KEY = "archipel-exam";
  /** 32 characters, without those that are easily confused on paper. */
  const ALPHABET = "abcdefghijkmnpqrstuvwxyz23456789";

  /** 80 random bits, in groups that are easy to copy. */
  function drawSecret() {
    const letters = [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => ALPHABET[byte % ALPHABET.length]);
    return letters.join("").replace(/(.{4})(?=.)/g, "$1-");
  }

  /** @returns {Choices} */
  function loadChoices() {
    const usual = { sessions: sessions.map(({ number }) => number), written: [], variants: 2, secret: drawSecret() };
    try {
      const stored = { ...usual, ...JSON.parse(localStorage.getItem(STORAGE_KEY) ?? "{}") };
      return Array.isArray(stored.sessions) && Array.isArray(stored.written) ? stored : usual;
    } catch {
      return usual; // The browser stores nothing, or something else.
    }
  }

  /** @param {Choices} choices */
  function storeChoices(choices) {
    try {
      localStorage.setItem(STORAGE_KEY, JSON.stringify(choices));
    } catch { /* The browser stores nothing. The key has the secret too. */ }
  }

  /** @type {(text: string, properties: object) => HTMLElement} */
  const field = (text, properties) => element("label", {}, text, element("input", properties));
  /** @type {(name: string, value: string | number, checked: boolean, title: object) => HTMLElement} */
  const checkbox = (name, value, checked, title) =>
    element("label", {}, element("input", { type: "checkbox", name, value, checked }), element("span", title));

  /** @param {Choices} choices */
  function drawForm(choices) {
    const rows = sessions.map(({ number, title, written }) => element("tr", {},
      element("td", {}, checkbox("session", number, choices.sessions.includes(number), { textContent: title })),
      element("td", {}, ...written.map(({ id, title: innerHTML }) =>
        checkbox("written", id, choices.written.includes(id), { innerHTML })))));
    const views = Object.entries(texts.views).map(([value, text]) => element("option", { value }, text));
    return /** @type {HTMLFormElement} */ (element("form", { autocomplete: "off" },
      element("table", {},
        element("thead", {}, element("tr", {}, element("th", {}, texts.generated), element("th", {}, texts.written))),
        element("tbody", {}, ...rows)),
      element("p", {},
        field(texts.variants, { type: "number", name: "variants", min: 1, max: variantsMax, value: choices.variants }),
        field(texts.secret, { type: "text", name: "secret", spellcheck: false, value: choices.secret }),
        element("button", { type: "button", name: "renew" }, texts.newSecret)),
      element("p", {},
        element("label", {}, texts.show, element("select", { name: "view" }, ...views)),
        element("button", { type: "button", name: "print", className: "primary" }, texts.print))));
  }

  const form = drawForm(loadChoices());
  /** @param {string} name */
  const control = (name) => /** @type {HTMLInputElement} */ (form.elements.namedItem(name));
  const notice = element("p", { className: "bad", role: "alert" });
  const preview = element("div", { className: "sheets" });

  /** @returns {Choices} */
  function readChoices() {
    const data = new FormData(form);
    return {
      sessions: data.getAll("session").map(Number),
      written: data.getAll("written").map(String),
      variants: Number(data.get("variants")),
      secret: String(data.get("secret")).trim(),
    };
  }

  /** @param {Choices} choices */
  function findMistake({ sessions: chosen, written, variants, secret }) {
    if (chosen.length + written.length === 0) return texts.noProblems;
    if (!Number.isInteger(variants) || variants < 1 || variants > variantsMax) return texts.badVariants;
    return [...secret].length < secretLengthMin ? texts.shortSecret : "";
  }

  /** @type {(choices: Choices, view: string) => Promise<HTMLElement[]>} */
  async function drawSheets({ sessions: chosen, written: ids, variants, secret }, view) {
    const { papers } = await problems.ask(place.dataset.up ?? "", { ask: "exam", secret, sessions: chosen, variants });
    const written = sessions.flatMap((session) => session.written).filter(({ id }) => ids.includes(id));
    const exam = { secret, sessions: chosen, papers, written };
    return view === "papers" ? sheets.drawPapers(exam) : sheets.drawKey(exam, view === "worked");
  }

  /** Counts the updates, so that a slow one does not replace a later one. */
  let updates = 0;

  async function update() {
    updates += 1;
    const own = updates;
    const choices = readChoices();
    // Sheets that do not match the form must not be printed.
    preview.replaceChildren();
    notice.replaceChildren(findMistake(choices));
    if (notice.textContent) return;
    storeChoices(choices);
    try {
      const drawn = await drawSheets(choices, control("view").value);
      if (own === updates) preview.replaceChildren(...drawn);
    } catch (error) {
      if (own === updates) notice.replaceChildren(`${texts.failed} ${error instanceof Error ? error.message : error}`);
    }
  }

  place.append(form, notice, preview);
  let latestUpdate = update();
  form.addEventListener("change", () => { latestUpdate = update(); });
  form.addEventListener("submit", (event) => event.preventDefault());
  control("renew").addEventListener("click", () => {
    control("secret").value = drawSecret();
    latestUpdate = update();
  });
  control("print").addEventListener("click", async () => {
    await latestUpdate;
    if (preview.hasChildNodes()) print();
  });
});
