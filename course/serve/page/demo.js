// The steps of the lab's demo, one experiment at a time, beside the running system.

import { askControls, recall, remember } from "./controls.js";
import { button, element } from "./elements.js";
import { say } from "./parts.js";

/** @typedef {{ title: string, html: string }} Experiment */

/** The card with the steps. It stays hidden if the lab has no demo. */
export function drawDemo() {
  const card = element("section", { id: "demo", class: "card", hidden: true });
  askControls(`/demo/${say("en", "fr")}`).then(
    (experiments) => fill(card, /** @type {Experiment[]} */ (experiments)),
    // The poll of the processes reports a wrong token or a system that has stopped.
    () => {},
  );
  return card;
}

/** @type {(card: HTMLElement, experiments: Experiment[]) => void} */
function fill(card, experiments) {
  if (experiments.length === 0) return;
  const steps = element("div", { class: "steps", tabindex: 0, hidden: recall("are-steps-hidden", false) });
  const options = experiments.map(({ title }, index) =>
    element("option", {}, `${index + 1}/${experiments.length} · ${title}`));
  const choice = element("select",
    { "aria-label": say("Experiment", "Expérience"), onchange: () => show(false) }, ...options);
  const toggle = button("", () => show(!steps.hidden));

  /** @param {boolean} isHidden */
  function show(isHidden) {
    // This HTML is a part of our book. Nothing in it comes from the learner's program.
    steps.innerHTML = experiments[choice.selectedIndex].html;
    // The book need not be running, so its links would lead nowhere.
    for (const link of steps.querySelectorAll("a")) link.replaceWith(...link.childNodes);
    steps.hidden = isHidden;
    steps.scrollTop = 0;
    toggle.textContent = isHidden ? say("Show the steps", "Voir les étapes") : say("Hide", "Masquer");
    remember("experiment", choice.selectedIndex);
    remember("are-steps-hidden", isHidden);
  }

  choice.selectedIndex = recall("experiment", 0);
  show(steps.hidden);
  card.append(element("div", { class: "row" }, element("h2", {}, say("Demo", "Démo")), choice, toggle), steps);
  card.hidden = false;
}
