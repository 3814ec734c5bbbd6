// Sends the question on the current slide to the class, and draws the votes on that slide.

import { askClass } from "./class-link.js";
import { machine } from "./machine.js";
import { create, texts } from "./texts.js";

const POLL_MS = 500;
/** A typed answer is projected only if it is a number, the right answer, or the answer of so many learners. */
const AGREEING_MIN = 3;
const TYPED_ANSWERS_MAX = 3;
const QUANTITY = /^-?[\d.,]{1,8}\s?(ms|s|min|h|%)?$/;
const OTHERS = texts.lang === "fr" ? "autres" : "others";

/** @typedef {{ counts: Record<string, number>, present: number }} Votes */

/** @param {Element} slide */
function questionOf(slide) {
  const choices = [...slide.querySelectorAll(".choices button > span")].map((choice) => choice.textContent);
  return { text: slide.querySelector(".asks")?.textContent, choices };
}

/** The class votes until the slide's second phase plays the figure or shows the answer. @param {Element} slide */
const isVoting = (slide) => slide.getAttribute("data-phase") === "0";

/** Grades a typed vote as the book grades a short answer. @type {(slide: Element, text: string) => boolean} */
function isRight(slide, text) {
  /** @param {string} name */
  const list = (name) => slide.querySelector(".answer")?.getAttribute(name)?.split("|").filter(Boolean) ?? [];
  const accepts = Reflect.get(window, "archipelAccepts");
  return accepts(text, list("data-accepts"), questionOf(slide).text, list("data-rivals"));
}

/** @param {[string, number][]} bars */
const sum = (bars) => bars.reduce((total, [, count]) => total + count, 0);

/** The label and the count of each bar. @type {(slide: Element, votes: Votes) => [string, number][]} */
function listBars(slide, { counts }) {
  // Those who are still thinking would copy the majority.
  if (isVoting(slide)) return [];
  const letters = [...slide.querySelectorAll(".choices button > b")].map((letter) => letter.textContent ?? "");
  if (letters.length > 0) return letters.map((letter) => [letter, counts[letter.toLowerCase()] ?? 0]);
  const all = Object.entries(counts).sort(([, one], [, other]) => other - one);
  const right = all.filter(([text]) => isRight(slide, text));
  const bars = all.filter((bar) => !right.includes(bar))
    .filter(([text, count]) => QUANTITY.test(text) || count >= AGREEING_MIN);
  // All forms of the right answer share one bar, whose label no learner has written.
  if (right.length > 0) bars.unshift([slide.querySelector(".answer .right")?.textContent ?? "", sum(right)]);
  const shown = bars.slice(0, TYPED_ANSWERS_MAX);
  const others = sum(all) - sum(shown);
  return others > 0 ? [...shown, [OTHERS, others]] : shown;
}

/** @type {(slide: Element, votes: Votes) => HTMLElement} */
function drawVotes(slide, votes) {
  const total = sum(Object.entries(votes.counts));
  const bars = listBars(slide, votes).map(([label, value]) =>
    create("span", {}, create("b", {}, label), create("progress", { value, max: total || 1 }), `${value}`));
  return create("div", { className: "class-votes" }, ...bars, create("small", {}, `${total}/${votes.present} votes`));
}

/** @param {Element | null} previous The slide with a question that was shown at the last poll. */
async function poll(previous) {
  const slide = document.querySelector(".slide.shown:has(.asks)");
  /** Without a running class, there are no votes. @type {(asking: Element, isOpen: boolean) => Promise<Votes?>} */
  const ask = (asking, isOpen) => askClass("question", { question: questionOf(asking), isOpen }).catch(() => null);
  if (previous && previous !== slide) await ask(previous, false);
  const votes = slide && await ask(slide, isVoting(slide));
  document.querySelector(".class-votes")?.remove();
  if (slide && votes) slide.append(drawVotes(slide, votes));
  setTimeout(poll, POLL_MS, slide);
}

export function startVotes() {
  if (machine && location.pathname.endsWith("-slides.html")) poll(null);
}
