// The layout of a wide screen: the text on the left, and a lab's code and result on the right. `page/lab.css` draws it.
//
// All labs of a page are `docked`, or none is. The `current` one is shown: the lab whose text is being read, unless
// the reader has chosen another one since. In a part of a session without a lab, none is current.

import { button, create, texts } from "./texts.js";

/** A lab becomes current when its heading rises above this share of the window's height. */
const READING_LINE = 0.35;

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

function followReader() {
  if (labs[0].closest("[hidden]")) return; // The results of a search are shown.
  const lab = findLabBeingRead();
  if (lab !== beingRead) show(lab);
  beingRead = lab;
}

/** @param {HTMLElement} lab */
function addButtons(lab) {
  lab.querySelector(".tools")?.append(button("", "dock", () => {
    isDocked = !isDocked;
    show(lab);
    if (!isDocked) lab.scrollIntoView({ block: "center" });
  }));
  if (labs.length === 1) return;
  const choices = labs.map((other) => Object.assign(button(other.dataset.lab ?? "", "", () => {
    show(other);
    other.querySelector("textarea")?.focus({ preventScroll: true });
  }), { ariaPressed: String(other === lab) }));
  lab.querySelector(".bench")?.prepend(create("div", { className: "programs" }, ...choices));
}

/** Docks the labs of a session, and a lab on its own page. mdBook has no `article`. @param {HTMLElement[]} all */
export function dockLabs(all) {
  const [article, path] = [document.querySelector("article"), location.pathname.replace(/\.html$/, "")];
  labs.push(...all.filter((lab) => lab.closest(".step") || path.endsWith(`/${lab.dataset.page}`)));
  if (!article || labs.length === 0) return;
  labs.forEach(addButtons);
  beingRead = findLabBeingRead();
  show(beingRead);
  addEventListener("scroll", followReader);
  const observer = new MutationObserver(followReader);
  for (const element of [article, ...article.querySelectorAll(".step")]) {
    observer.observe(element, { attributeFilter: ["class"] });
  }
}
