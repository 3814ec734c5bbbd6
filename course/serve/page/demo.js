// The lab's demo, one step at a time. Each paragraph or item of the lesson is a step.

import { askControls, recall, remember } from "./controls.js";
import { button, element } from "./elements.js";
import { LABELS, onUse } from "./labels.js";
import { linkToBook, menu, say } from "./parts.js";

/** @typedef {{ title: string, html: string }} Experiment */
/**
 * @typedef {object} Step
 * @property {string} title That of its experiment.
 * @property {number} position In its experiment, from 0.
 * @property {number} count The number of steps in its experiment.
 * @property {Node[]} content
 * @property {string[]} controls The labels of the controls that it asks for.
 */

/** The card with the steps. It stays hidden if the lab has no demo. */
export function drawDemo() {
  const card = element("section", { id: "demo", hidden: true });
  askControls(`/demo/${say("en", "fr")}`).then(
    (experiments) => fill(card, /** @type {Experiment[]} */ (experiments).flatMap(toSteps)),
    // The poll of the processes reports a wrong token or a system that has stopped.
    () => {},
  );
  return card;
}

/** @type {(experiment: Experiment) => Step[]} */
function toSteps({ title, html }) {
  const lesson = element("div");
  // This HTML is a part of our book. Nothing in it comes from the learner's program.
  lesson.innerHTML = html;
  // The book need not be running, so its links would lead nowhere.
  for (const link of lesson.querySelectorAll("a")) link.replaceWith(...link.childNodes);
  const parts = [...lesson.children].flatMap((part) => (part.matches("ol") ? [...part.children] : [part]));
  return parts.map((part, position) => {
    const named = [...part.querySelectorAll("strong")].map((bold) => bold.textContent?.replace(/\s+/g, " ") ?? "");
    const controls = named.filter((label) => Object.values(LABELS).includes(label));
    return { title, position, count: parts.length, content: [...part.childNodes], controls };
  });
}

/** @type {(card: HTMLElement, steps: Step[]) => void} */
function fill(card, steps) {
  if (steps.length === 0) return;
  let current = 0;
  /** The controls that the current step still waits for. @type {string[]} */
  let awaited = [];
  const place = element("small");
  const title = element("h2");
  const segments = element("div", { class: "segments", "aria-hidden": "true" });
  const text = element("div", { class: "step", "aria-live": "polite" });
  const done = element("small", { class: "good" });
  const back = button(say("← Back", "← Retour"), () => show(current - 1), { class: "button quiet" });
  const next = button("", goOn, { id: "next-step" });
  const toBook = linkToBook("button second push");
  /** The steps whose controls the learner has not used. @type {Set<number>} */
  const skipped = new Set();

  function goOn() {
    if (awaited.length > 0) skipped.add(current);
    show(current + 1);
  }

  /** @type {(index: number, isAfterSuccess?: boolean) => void} */
  function show(index, isAfterSuccess = false) {
    current = index;
    const step = steps[index];
    const { position, count } = step;
    awaited = step.controls;
    skipped.delete(index);
    const isDone = (/** @type {number} */ other) => other < position && !skipped.has(index - position + other);
    place.textContent = say(`Demo · step ${position + 1} of ${count}`, `Démo · étape ${position + 1} sur ${count}`);
    title.textContent = step.title;
    segments.replaceChildren(...Array.from({ length: count }, (_, other) =>
      element("i", { class: other === position ? "here" : isDone(other) && "done" })));
    text.replaceChildren(...step.content);
    const previous = (steps[index - 1]?.position ?? 0) + 1;
    done.textContent = isAfterSuccess ? say(`✓ Step ${previous} done`, `✓ Étape ${previous} faite`) : "";
    back.hidden = index === 0;
    next.hidden = index === steps.length - 1;
    if (toBook) toBook.hidden = !next.hidden;
    const onward = position + 1 < count ? say("Next →", "Suite →") : say("Next demo →", "Autre démo →");
    next.textContent = awaited.length > 0 ? say("Skip →", "Passer →") : onward;
    next.className = awaited.length > 0 ? "button quiet push" : "button second push";
    remember("step", index);
  }

  onUse((label) => {
    if (!awaited.includes(label)) return;
    awaited = awaited.filter((other) => other !== label);
    if (awaited.length === 0 && current + 1 < steps.length) show(current + 1, true);
  });
  const beginnings = steps.flatMap((step, index) => (step.position === 0 ? button(step.title, () => show(index)) : []));
  show(Math.min(recall("step", 0), steps.length - 1));
  card.append(element("div", { class: "row" }, place, menu(say("Demos", "Démos"), ...beginnings)),
    title, segments, text, element("div", { class: "row" }, back, done, next, toBook));
  card.hidden = false;
}
