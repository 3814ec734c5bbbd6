// The speaker's notes. A window that the slides have opened follows and turns them; any other shows all notes.

(() => {
  const texts = document.documentElement.lang.startsWith("fr")
    ? { back: "← Précédent", forward: "Suivant →", reset: "Remettre à zéro" }
    : { back: "← Previous", forward: "Next →", reset: "Reset" };
  const id = new URLSearchParams(location.search).get("deck");
  if (!id) return;

  const channel = new BroadcastChannel(`archipel-slides-${id}`);
  const sections = [...document.querySelectorAll(".slide-notes")];
  const [dots, clock] = [document.createElement("span"), document.createElement("time")];

  /** @param {number} by */
  const turn = (by) => channel.postMessage({ by });

  function drawClock() {
    clock.textContent = `${Math.floor((Date.now() - history.state.start) / 60000)} min`;
  }

  /** The start is kept in the history, where it survives a reload. @param {number} start */
  function startClock(start) {
    history.replaceState({ start }, "");
    drawClock();
  }

  /** @type {(textContent: string, onclick: () => void) => HTMLElement} */
  const button = (textContent, onclick) =>
    Object.assign(document.createElement("button"), { type: "button", textContent, onclick });

  const bar = Object.assign(document.createElement("nav"), { className: "speaker" });
  bar.append(button(texts.back, () => turn(-1)), button(texts.forward, () => turn(1)), dots, clock,
    button(texts.reset, () => startClock(Date.now())));
  bar.addEventListener("mousedown", (event) => event.preventDefault());
  document.body.prepend(bar);
  document.body.classList.add("projecting");
  for (const link of document.querySelectorAll("article a")) link.setAttribute("target", "_blank");
  startClock(history.state?.start ?? Date.now());
  setInterval(drawClock, 1000);

  channel.addEventListener("message", ({ data }) => {
    if (!sections[data.position]) return;
    if (sections[data.position].matches(".off")) scrollTo(0, 0);
    for (const [index, section] of sections.entries()) section.classList.toggle("off", index !== data.position);
    dots.textContent = data.dots;
  });
  channel.postMessage({ isNew: true });

  addEventListener("keydown", (event) => {
    const by = { ArrowRight: 1, PageDown: 1, " ": 1, ArrowLeft: -1, PageUp: -1 }[event.key];
    if (!by || event.altKey || event.ctrlKey || event.metaKey) return;
    if (event.key === " " && event.target !== document.body) return;
    event.preventDefault();
    turn(by);
  });
})();
