// Sends the question on the current slide to the class, and draws the votes on that slide.

import { askClass } from "./class-link.js";
import { machine } from "./machine.js";
import { create, texts } from "./texts.js";

const POLL_MS = 500;
/** A typed answer is projected only if it is a number, the right answer, or the answer of so many learners. */
const AGREEING_MIN = 3;
const TYPED_ANSWERS_MAX = 3;
const OTHERS = texts.lang === "fr" ? "autres" : "others";

/** @typedef {{ counts: Record<string, number>, present: number }} Votes */

/** @param {Element} slide */
function questionOf(slide) {
  const choices = [...slide.querySelectorAll(".choices button > span")].map((choice) => choice.textContent);
  return { text: slide.querySelector(".asks")?.textContent, choices };
}

/** @param {[string, number][]} bars */
const sum = (bars) => bars.reduce((total, [, count]) => total + count, 0);

/** The label and the count of each bar. @type {(slide: Element, votes: Votes) => [string, number][]} */
function listBars(slide, { counts }) {
  const letters = [...slide.querySelectorAll(".choices button > b")].map((letter) => letter.textContent ?? "");
  if (letters.length > 0) return letters.map((letter) => [letter, counts[letter.toLowerCase()] ?? 0]);
  // A typed answer would give the solution away to those who are still thinking.
  if (slide.querySelector(".answer.off")) return [];
  const right = slide.querySelector(".answer .right")?.textContent?.toLowerCase();
  const all = Object.entries(counts).sort(([, one], [, other]) => other - one);
  const safe = all.filter(([text, count]) => /^-?[\d.,]{1,8}$/.test(text) || text === right || count >= AGREEING_MIN);
  const bars = safe.slice(0, TYPED_ANSWERS_MAX);
  return bars.length < all.length ? [...bars, [OTHERS, sum(all) - sum(bars)]] : bars;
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
  const votes = slide && await ask(slide, slide.querySelector(".answer.off") !== null);
  document.querySelector(".class-votes")?.remove();
  if (slide && votes) slide.append(drawVotes(slide, votes));
  setTimeout(poll, POLL_MS, slide);
}

export function startVotes() {
  if (machine && location.pathname.endsWith("-slides.html")) poll(null);
}
