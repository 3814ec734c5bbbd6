// The phases of a slide, which the key for "next" goes through: the steps of a diagram or a walkthrough, the run of a
// figure, a question and its answer. Each phase is a function that shows it, whichever was shown before.

(() => {
  /** Resolves when a figure has started, or failed to. @type {WeakMap<Element, Promise<void>>} */
  const started = new WeakMap();
  for (const frame of document.querySelectorAll("iframe")) {
    started.set(frame, new Promise((resolve) => {
      addEventListener("message", ({ source, data }) => {
        if (source === frame.contentWindow && ["archipel-ready", "archipel-failed"].includes(data?.type)) resolve();
      });
    }));
  }

  /** @param {HTMLIFrameElement} frame */
  async function play(frame) {
    await started.get(frame);
    frame.contentWindow?.postMessage({ type: "archipel-replay" }, location.origin);
  }

  /** A long sequence scrolls to its current step. @type {(list: Element, current: number) => void} */
  function showDiagramStep(list, current) {
    const steps = [...list.children];
    for (const [index, step] of steps.entries()) {
      step.className = index < current ? "past" : index > current ? "future" : "current";
    }
    list.scrollTop = list.scrollHeight;
  }

  /** @param {Element} slide @returns {(() => void)[]} */
  function archipelPhases(slide) {
    const list = slide.querySelector(".diagram ol");
    if (list) return [...list.children].map((_, index) => () => showDiagramStep(list, index));
    const parts = [...slide.querySelectorAll(".phase")];
    /** @param {Element} [shown] */
    const show = (shown) => {
      for (const part of parts) part.classList.toggle("off", part !== shown);
    };
    const phases = parts.length > 0 ? parts.map((part) => () => show(part)) : [show];
    const frame = slide.querySelector("iframe");
    // A figure without an end has no story to play: the speaker acts in it.
    if (frame?.dataset.src?.includes("&until=")) {
      // A prediction plays after its figure and its question.
      phases.splice(2, 0, () => {
        show(parts[0]);
        play(frame);
      });
    }
    return phases;
  }

  Object.assign(window, { archipelPhases });
})();
