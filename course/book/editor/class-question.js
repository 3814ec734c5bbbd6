// The question on the teacher's slide, in a corner of the learner's book. It never takes the keyboard from the editor.

import { askClass, words } from "./class-link.js";
import { button, create, messageOf } from "./texts.js";

/** @typedef {{ id: string, text: string, choices: string[], answer: string | null }} Question */

/** @type {{ id: string, card: HTMLElement } | null} */
let shown = null;

/** @param {Question | null} question */
export function showQuestion(question) {
  if (question?.id === shown?.id) return;
  shown?.card.remove();
  shown = question && { id: question.id, card: drawCard(question) };
  if (shown) document.body.append(shown.card);
}

/** @param {Question} question */
function drawCard({ id, text, choices, answer }) {
  const status = create("p", { className: "soft", role: "status" });
  const buttons = choices.map((choice, index) => {
    const value = String.fromCharCode("a".charCodeAt(0) + index);
    return Object.assign(button(`${value.toUpperCase()} · ${choice}`, "", () => vote(value)), { value });
  });
  /** @param {string} counted */
  function confirmVote(counted) {
    status.textContent = words.voted;
    for (const choice of buttons) choice.ariaPressed = `${choice.value === counted}`;
  }
  /** @param {string} chosen */
  function vote(chosen) {
    status.textContent = words.sending;
    askClass("vote", { question: id, answer: chosen })
      .then(() => confirmVote(chosen), (error) => status.replaceChildren(messageOf(error)));
  }
  if (answer) confirmVote(answer);
  const controls = buttons.length > 0 ? buttons : [drawShortAnswer(answer ?? "", vote)];
  return create("details", { className: "class-question card", open: true },
    create("summary", {}, words.question), create("p", { role: "alert" }, text), ...controls, status);
}

/** @type {(value: string, vote: (answer: string) => void) => HTMLElement} */
function drawShortAnswer(value, vote) {
  const input = /** @type {HTMLInputElement} */ (create("input", { value, maxLength: 40, ariaLabel: words.answer }));
  const form = create("form", { className: "row" }, input, create("button", { className: "main" }, words.vote));
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    if (input.value.trim()) vote(input.value);
  });
  return form;
}
