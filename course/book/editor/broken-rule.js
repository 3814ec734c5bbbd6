// Marks the rule that a check has found broken in the lab's task, where an item of a list begins with the names of
// its rules: "`grant`, `one-vote`: you have one vote in each term".

import { create, texts } from "./texts.js";

/** The items between a lab's editor and that of the lab before it. @param {HTMLElement} lab */
function listItems(lab) {
  const items = [];
  for (let block = lab.previousElementSibling; block && !block.matches(".lab"); block = block.previousElementSibling) {
    items.push(...block.querySelectorAll("li"));
  }
  return items;
}

/** @param {Element} item */
const rulesOf = ({ textContent }) => /^\s*([^:]*?)\s*:/.exec(textContent ?? "")?.[1].split(", ") ?? [];

/** Replaces the earlier mark. @type {(lab: HTMLElement, rule: string | null) => void} */
export function markBrokenRule(lab, rule) {
  for (const item of listItems(lab)) {
    const names = rulesOf(item);
    const isBroken = rule !== null && names.includes(rule);
    const name = names.length > 1 ? ` (${rule})` : "";
    item.classList.toggle("broken-rule", isBroken);
    item.querySelector(":scope > .broken")?.remove();
    if (isBroken) item.append(create("small", { className: "broken" }, texts.brokenRule + name));
  }
}
