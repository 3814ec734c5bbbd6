// The layout of a wide screen: the text on the left, and a lab's code and result on the right. `page/lab.css` draws it.
//
// All labs of a page are `docked`, or none is. The `current` one is shown: the lab whose text is being read, unless
// the reader has chosen another one since. In a part of a session without a lab, none is current.

import { button, create, texts } from "./texts.js";

/** A lab becomes current when its heading rises above this share of the window's height. */
const READING_LINE = 0.35;

/** The font sizes of the code in pixels. The smaller one is for starters that would not fit otherwise. */
const CODE_SIZE = 13;
const SMALL_CODE_SIZE = 12;
/** What the editor needs beside its letters: line numbers, paddings, borders and a scroll bar. In pixels. */
const EDITOR_MARGINS = 88;
/** The text on the left keeps at least the width of a phone. In pixels. */
const TEXT_WIDTH_MIN = 380;

/** @type {HTMLElement[]} */
const labs = [];
let isDocked = true;
/** @type {HTMLElement | undefined} */
let beingRead;

/** @param {Element} lab */
function headingOf(lab) {
  let heading = lab;
  while (!heading.matches("h1, h2, h3") && heading.previousElementSibling) heading = heading.previousElementSibling;
  return heading;
}

function findLabBeingRead() {
  const shown = labs.filter((lab) => !lab.closest("article:not(.whole) > .away"));
  return shown.findLast((lab) => headingOf(lab).getBoundingClientRect().top < innerHeight * READING_LINE) ?? shown[0];
}

/** The text changes its width, which must not move the reader to another place in it. @param {() => void} change */
function keepingPlace(change) {
  const blocks = document.querySelectorAll("article > :not(.step), .whole > .step > *, .step:not(.away) > *");
  const anchor = scrollY > 0 ? [...blocks].find((block) => block.getBoundingClientRect().top > 0) : undefined;
  const top = anchor?.getBoundingClientRect().top ?? 0;
  change();
  const distance = (anchor?.getBoundingClientRect().top ?? 0) - top;
  if (distance !== 0) scrollBy(0, distance);
}

/** @param {HTMLElement | undefined} current */
function show(current) {
  keepingPlace(() => {
    for (const lab of labs) {
      lab.classList.toggle("docked", isDocked);
      lab.classList.toggle("current", lab === current);
      lab.querySelector(".dock")?.replaceChildren(isDocked ? texts.undock : texts.dock);
    }
  });
}

/** The number of letters in the longest line of the page's starters, in any programming language. */
function countStarterColumns() {
  const panels = labs.flatMap((lab) => [...lab.querySelectorAll("[data-starter]")]);
  const lines = panels.flatMap((panel) => (panel.getAttribute("data-starter") ?? "").split("\n"));
  return Math.max(...lines.map((line) => line.length));
}

/** The width of an editor in which every starter fits. Fonts differ between systems. @param {number} fontSize */
function measureEditor(fontSize) {
  const ruler = create("div", { className: "code-ruler" });
  ruler.style.fontSize = `${fontSize}px`;
  ruler.style.width = `${countStarterColumns()}ch`;
  document.body.append(ruler);
  const width = Math.ceil(ruler.getBoundingClientRect().width) + EDITOR_MARGINS;
  ruler.remove();
  return width;
}

/** Gives the editor as much of the window as the starters need, and the text the rest. */
function fitStarters() {
  const available = document.documentElement.clientWidth - TEXT_WIDTH_MIN;
  const fontSize = measureEditor(CODE_SIZE) <= available ? CODE_SIZE : SMALL_CODE_SIZE;
  document.body.style.setProperty("--docked-code-size", `${fontSize}px`);
  document.body.style.setProperty("--starter-width", `${Math.min(measureEditor(fontSize), available)}px`);
}

/** Scrolls to the text about a lab, and shows its editor. @param {HTMLElement} lab */
export function goToLab(lab) {
  headingOf(lab).scrollIntoView();
  if (labs.includes(lab)) show(lab);
}

function followReader() {
  if (labs[0].closest("[hidden]")) return; // The results of a search are shown.
  const lab = findLabBeingRead();
  if (lab !== beingRead) show(lab);
  beingRead = lab;
}

/** @param {HTMLElement} lab */
function addButtons(lab) {
  lab.querySelector(".tools .load")?.after(button("", "dock", () => {
    isDocked = !isDocked;
    show(lab);
    if (!isDocked) lab.scrollIntoView({ block: "center" });
  }));
  const own = lab.querySelector(".programs > *");
  const choices = labs.map((other) => (other === lab && own ? own : button(other.dataset.lab ?? "", "tab other", () => {
    show(other);
    other.querySelector("textarea")?.focus({ preventScroll: true });
  })));
  lab.querySelector(".programs")?.replaceChildren(...choices);
}

/** Only the tabs of the other labs get a tick, because the text in this editor may not be the one that has passed. */
function tickTabs() {
  for (const lab of labs) {
    for (const [index, tab] of lab.querySelectorAll(".programs > *").entries()) {
      tab.classList.toggle("solved", labs[index] !== lab && labs[index].matches(".solved"));
    }
  }
}

/** Docks the labs of a session, and a lab on its own page. mdBook has no `article`. @param {HTMLElement[]} all */
export function dockLabs(all) {
  const [article, path] = [document.querySelector("article"), location.pathname.replace(/\.html$/, "")];
  labs.push(...all.filter((lab) => lab.closest(".step") || path.endsWith(`/${lab.dataset.page}`)));
  if (!article || labs.length === 0) return;
  labs.forEach(addButtons);
  tickTabs();
  document.addEventListener("archipel-progress", tickTabs);
  fitStarters();
  addEventListener("resize", fitStarters);
  beingRead = findLabBeingRead();
  show(beingRead);
  addEventListener("scroll", followReader);
  const observer = new MutationObserver(followReader);
  for (const element of [article, ...article.querySelectorAll(".step")]) {
    observer.observe(element, { attributeFilter: ["class"] });
  }
}
