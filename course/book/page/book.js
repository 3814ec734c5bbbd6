// Questions and exercises, on the pages of `archipel learn` and of mdBook.
"use strict";

/** The small figures: functions that draw into an element, by name. The files in widgets/ add themselves. */
window.archipelWidgets = {};

/** What the scripts share to create elements. */
window.archipelElements = {
  /** Replaces the spaces where no line may end: around French punctuation, before units, and within numbers. */
  joinWords: (text) => text.replace(/ (?=[:;!?%»])|(?<=«) |(?<=\d) (?=\d|m?s\b|h\b|pm\b)|(?<=\d h) (?=\d)/g, "\u00a0"),

  element(tag, properties = {}, ...children) {
    const { joinWords } = window.archipelElements;
    const created = Object.assign(document.createElement(tag), properties);
    created.append(...children.map((child) => (typeof child === "string" ? joinWords(child) : child)));
    return created;
  },
};

(() => {
  const language = document.documentElement.lang.startsWith("fr") ? "fr" : "en";
  const TEXTS = {
    en: {
      right: "Correct.", wrong: "Not quite.", again: "Try again.", show: "Show the answer",
      answer: (text) => `The answer is: ${text}.`, choose: "Choose an answer first.", watch: "Watch this run",
      running: "Running the whole scenario …", noFault: "Cause a fault first: click a node, a link or a message.",
      broken: "You have broken it:", kept: "The guarantee still holds.",
      differs: "Here the code with the bug first differs from the correct code:",
      same: "So far, the code with the bug has done the same as the correct code.",
      solved: "solved",
    },
    fr: {
      right: "Exact.", wrong: "Pas tout à fait.", again: "Réessayez.", show: "Voir la réponse",
      answer: (text) => `La réponse est : ${text}.`, choose: "Choisissez d'abord une réponse.",
      watch: "Voir cette exécution",
      running: "Exécution de tout le scénario …",
      noFault: "Provoquez d'abord une panne : cliquez sur un nœud, une liaison ou un message.",
      broken: "Vous avez réussi à violer la garantie :", kept: "La garantie tient toujours.",
      differs: "C'est ici que le code fautif s'écarte pour la première fois du code correct :",
      same: "Jusqu'ici, le code fautif a fait la même chose que le code correct.",
      solved: "réussi",
    },
  };
  const texts = TEXTS[language];

  const { element } = window.archipelElements;

  const storeSolved = (name) => window.archipelProgress.add([name]);

  // ---- questions -----------------------------------------------------------------------------------
  function grade(form) {
    const { right, digits, accepts, rivals } = form.dataset;
    const answer = new FormData(form).getAll("answer").join(" ").trim();
    if (!answer) return null;
    if (right !== undefined) return answer === right;
    // A list of digits may be written as "1 1 2", "[1,1,2]" or "112".
    if (digits !== undefined) return answer.replace(/\D/g, "") === digits.replace(/\D/g, "");
    const question = form.querySelector("legend").textContent;
    return window.archipelAccepts(answer, accepts.split("|"), question, rivals?.split("|"));
  }

  function rightAnswer({ dataset, elements }) {
    if (dataset.accepts !== undefined) return dataset.accepts.split("|")[language === "fr" ? 1 : 0] ?? dataset.accepts;
    const radios = [...elements.answer];
    return radios.find(({ value }) => value === dataset.right).parentElement.textContent.trim().replace(/\.$/, "");
  }

  function finishQuestion(form, message, className) {
    const feedback = form.querySelector(".feedback");
    feedback.className = `feedback ${className}`;
    feedback.querySelector(".verdict")?.remove();
    feedback.prepend(element("p", { className: "verdict" }, message));
    feedback.querySelector(".why").hidden = false;
    if (form.dataset.run && !feedback.querySelector("a")) {
      const href = `${form.dataset.run}&lang=${language}`;
      feedback.append(element("a", { href, target: "_blank", rel: "noopener" }, texts.watch));
    }
    form.dispatchEvent(new CustomEvent("archipel-answered", { bubbles: true }));
  }

  /** A generated question has one attempt and earns no tick, since there is always another variant. */
  function finishGeneratedQuestion(form, isRight) {
    const correction = `${texts.wrong} ${texts.answer(form.dataset.generatedAnswer)}`;
    finishQuestion(form, isRight ? texts.right : correction, isRight ? "good" : "bad");
    form.querySelector(".feedback").focus();
    form.querySelector("fieldset").disabled = true;
    form.querySelector("button").remove();
  }

  function checkQuestion(event) {
    const form = event.target;
    if (!form.matches("form.question")) return;
    event.preventDefault();
    const isRight = grade(form);
    if (form.dataset.generatedAnswer !== undefined && isRight !== null) {
      finishGeneratedQuestion(form, isRight);
      return;
    }
    if (isRight) {
      storeSolved(form.id);
      finishQuestion(form, texts.right, "good");
      return;
    }
    const feedback = form.querySelector(".feedback");
    feedback.querySelector(".verdict")?.remove();
    feedback.className = "feedback bad";
    const verdict = element("p", { className: "verdict" }, isRight === null ? texts.choose : texts.wrong);
    if (isRight === false) {
      const show = element("button", { type: "button", className: "show" }, texts.show);
      show.addEventListener("click", () => finishQuestion(form, texts.answer(rightAnswer(form)), ""));
      const misconception = form.querySelector("input:checked ~ template")?.content.cloneNode(true) ?? "";
      verdict.append(" ", element("span", { className: "misconception" }, misconception, " ", texts.again), " ", show);
    }
    feedback.prepend(verdict);
  }

  // ---- exercises -----------------------------------------------------------------------------------
  const frameOf = (exercise) => exercise.querySelector(".cluster iframe")?.contentWindow;

  function checkRun(exercise) {
    const feedback = exercise.querySelector(".feedback");
    feedback.querySelector(".verdict")?.remove();
    feedback.className = "feedback";
    feedback.prepend(element("p", { className: "verdict" }, texts.running));
    frameOf(exercise)?.postMessage({ type: "archipel-check" }, "*");
  }

  /** Shows the verdict on a run with a bug in its code: the broken guarantee, and where the bug first had an effect. */
  function showVerdict(exercise, { found: violation, differs, hasActions }) {
    // Without a difference, only the simulator's own requests after the run have exposed the bug.
    const found = differs && violation;
    const feedback = exercise.querySelector(".feedback");
    feedback.className = `feedback ${found ? "good" : "bad"}`;
    const lines = [element("p", {}, found ? texts.broken : hasActions ? texts.kept : texts.noFault)];
    if (found) lines.push(element("pre", {}, found));
    if (hasActions || found) {
      lines.push(element("p", {}, differs ? texts.differs : texts.same));
      if (differs) lines.push(element("pre", {}, differs));
    }
    feedback.querySelector(".verdict")?.remove();
    feedback.prepend(element("div", { className: "verdict" }, ...lines));
    if (!found) return;
    feedback.querySelector(".why").hidden = false;
    storeSolved(exercise.dataset.exercise);
  }

  addEventListener("message", ({ source, data }) => {
    if (data?.type !== "archipel-verdict") return;
    const exercise = [...document.querySelectorAll(".exercise.break")].find((one) => frameOf(one) === source);
    if (exercise) showVerdict(exercise, data);
  });

  // ---- paper and keyboards -------------------------------------------------------------------------
  /** Opens folded text for printing, since nobody can click it on paper. */
  let openedForPrint = [];
  addEventListener("beforeprint", () => {
    openedForPrint = [...document.querySelectorAll("details:not([open], .solution, .optional, .windows, #contents *)")];
    for (const details of openedForPrint) details.open = true;
  });
  addEventListener("afterprint", () => { for (const details of openedForPrint) details.open = false; });

  /** Code that is wider than the page can be scrolled with the keyboard, too. */
  function focusWideCode() {
    for (const code of document.querySelectorAll("pre")) {
      if (code.scrollWidth > code.clientWidth) code.tabIndex = 0;
      else code.removeAttribute("tabindex");
    }
  }
  addEventListener("resize", focusWideCode);

  // ---- the page ------------------------------------------------------------------------------------
  document.addEventListener("DOMContentLoaded", () => {
    focusWideCode();
    document.addEventListener("submit", checkQuestion);
    for (const exercise of document.querySelectorAll(".exercise.break")) {
      exercise.querySelector(".check").addEventListener("click", () => checkRun(exercise));
    }
    for (const place of document.querySelectorAll(".widget")) {
      window.archipelWidgets[place.dataset.widget]?.(place, language);
    }
  });
})();
