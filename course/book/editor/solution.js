// Our solution as a diff against the learner's program. It stays beside the editor, and follows every change.
// `course/book/src/lab_inserts.rs` has put the solution into the page, folded.

import { drawComparison } from "./comparison.js";
import { create, texts } from "./texts.js";

/**
 * Returns the function that updates the diff. It does nothing if the page does not offer the solution.
 * @param {string} lab
 * @param {() => { text: string, language: string } | null} readProgram
 */
export function compareWithSolution(lab, readProgram) {
  const details = document.querySelector(`details.solution[data-solution-of="${lab}"]`);
  const listings = details?.querySelector(":scope > .tabs");
  if (!details || !listings) return () => {};
  if (document.querySelectorAll("details.solution").length > 1) details.querySelector("summary")?.append(` (${lab})`);
  const host = create("div", {});
  const alone = create("details", { className: "alone" }, create("summary", {}, texts.solutionAlone));
  listings.replaceWith(host, alone);
  alone.append(listings);

  function update() {
    const program = readProgram();
    if (!program || !details?.hasAttribute("open")) return;
    // The last listing is the whole program.
    const whole = [...alone.querySelectorAll(`[data-language="${program.language}"] pre > code`)].at(-1);
    // The page's listing lacks the comment with which a starter begins, and that is no difference worth showing.
    const heading = /^(?:(?:#|\/\/).*\n)+\n/.exec(program.text)?.[0] ?? "";
    const ours = { text: heading + (whole?.textContent ?? ""), name: texts.onlyInSolution };
    host.replaceChildren(drawComparison({ text: program.text, name: texts.onlyInYours }, ours, program.language));
  }
  details.addEventListener("toggle", () => {
    update();
    // Beside an editor, the text changes its width, which moves everything in it.
    if (document.querySelector(".docked.current")) details.scrollIntoView();
  });
  return update;
}
