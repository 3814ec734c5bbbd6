// The phases of a slide, which the key for "next" goes through: the steps of a diagram or a walkthrough, the run of a
// figure, a question and its answer. Each phase is a function that shows it, whichever was shown before.

(() => {
  /** The latest message for each figure that is still loading. @type {Map<unknown, { type: string }>} */
  const pending = new Map();
  addEventListener("message", ({ source, data }) => {
    if (data?.type !== "archipel-ready" || !pending.has(source)) return;
    source?.postMessage(pending.get(source));
    pending.delete(source);
  });

  /** The figures that have left their first moment. @type {WeakSet<Element>} */
  const played = new WeakSet();

  /** @type {(frame: HTMLIFrameElement, type: string) => void} */
  function tell(frame, type) {
    if (frame.contentDocument?.querySelector("body.ready")) frame.contentWindow?.postMessage({ type });
    else pending.set(frame.contentWindow, { type });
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
      const rewind = () => {
        show(parts[0]);
        // The end of the run would give the answer away.
        if (played.delete(frame)) tell(frame, "archipel-rewind");
      };
      const play = () => {
        show(parts[0]);
        played.add(frame);
        tell(frame, "archipel-replay");
      };
      // A prediction plays between the vote and the answer.
      phases.splice(0, 1, rewind, play);
    }
    return phases;
  }

  Object.assign(window, { archipelPhases });
})();
