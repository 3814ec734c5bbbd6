// The step that a solved lab offers: the other program of its session, the session's next part, or the next lab.

import { goToLab } from "./dock.js";
import { button, create, linkTo, texts } from "./texts.js";

/** The link at the end of the part of a session that is being shown. @returns {HTMLElement | null} */
function findLinkToNextPart() {
  const shownParts = [...document.querySelectorAll("article > .step:not(.away)")];
  return shownParts.at(-1)?.querySelector(":scope > .next a") ?? null;
}

// The result stays on the screen when the learner moves on to the test, so its button has to follow.
addEventListener("hashchange", () => {
  const label = findLinkToNextPart()?.textContent;
  for (const nextPart of document.querySelectorAll(".next-part")) nextPart.textContent = label ?? nextPart.textContent;
});

/** @param {HTMLElement} lab */
function findUnsolvedNeighbour(lab) {
  const page = lab.closest(".step") ?? document;
  const unsolved = /** @type {NodeListOf<HTMLElement>} */ (page.querySelectorAll(".lab[data-lab]:not(.solved)"));
  return [...unsolved].find((other) => other.dataset.lab !== lab.dataset.lab);
}

/** @param {HTMLElement} lab @returns {HTMLElement} */
function primaryAction(lab) {
  const { up = "", page, nextLab, nextSession } = lab.dataset;
  const primaryLink = (/** @type {string} */ target, /** @type {string} */ label) =>
    Object.assign(linkTo(up, target, `${label} →`), { className: "primary" });
  const isOnOwnPage = location.pathname.replace(/\.html$/, "").endsWith(`/${page}`);
  if (isOnOwnPage && nextLab) return primaryLink(nextLab, texts.nextLab);
  const neighbour = findUnsolvedNeighbour(lab);
  if (neighbour) return button(`${texts.nextProgram} ${neighbour.dataset.lab} →`, "primary", () => goToLab(neighbour));
  const nextPart = findLinkToNextPart();
  if (nextPart) return button(nextPart.textContent ?? "", "primary next-part", () => findLinkToNextPart()?.click());
  // mdBook shows a session as one page, without links between its parts.
  if (!isOnOwnPage && nextSession) return primaryLink(nextSession, texts.goToNextSession);
  return primaryLink("sessions/index", texts.backToSyllabus);
}

/** The primary action, and in a session also the link to the next one. @param {HTMLElement} lab */
export function drawNextStep(lab) {
  const { up = "", nextSession } = lab.dataset;
  const row = create("p", { className: "buttons" }, primaryAction(lab));
  if (nextSession && lab.closest(".step")) {
    const link = linkTo(up, nextSession, `${texts.session} ${Number(nextSession.split("/").at(-1))}`);
    row.append(create("small", { className: "next-session" }, `${texts.nextSession} `, link, "."));
  }
  return row;
}
