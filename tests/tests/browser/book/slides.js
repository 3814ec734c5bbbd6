// Measures the slide that is shown, as somebody in the back row sees it.

(() => {
  /** The least font sizes, as shares of the screen's height: 18 and 22.5 pixels at 720p, 27 and 33.75 at 1080p. */
  const [LABEL_MIN, CODE_MIN] = [1 / 40, 1 / 32];

  const isVisible = (element) => element.checkVisibility({ visibilityProperty: true });
  const isInside = (box, room) =>
    box.left > room.left - 3 && box.right < room.right + 3 && box.top > room.top - 3 && box.bottom < room.bottom + 3;

  /** How much an element is enlarged within its document. */
  function scaleOf(element) {
    if (element.getScreenCTM) return Math.hypot(element.getScreenCTM().a, element.getScreenCTM().b);
    const own = Number.parseFloat(getComputedStyle(element).scale);
    return (Number.isNaN(own) ? 1 : own) * (element.parentElement ? scaleOf(element.parentElement) : 1);
  }

  /** The texts below `root` that are too small, or outside the element that `roomOf` returns for them. */
  function* textFaults(root, scale, roomOf) {
    const [walker, range] = [document.createTreeWalker(root, NodeFilter.SHOW_TEXT), root.ownerDocument.createRange()];
    while (walker.nextNode()) {
      const { parentElement: element, data } = walker.currentNode;
      range.selectNode(walker.currentNode);
      const box = range.getBoundingClientRect();
      if (!data.trim() || box.width === 0 || !isVisible(element)) continue;
      const size = Number.parseFloat(getComputedStyle(element).fontSize) * scaleOf(element) * scale;
      if (size + 0.01 < innerHeight * (element.closest("pre") ? CODE_MIN : LABEL_MIN)) yield `${size} px: ${data}`;
      // The earlier steps of a long diagram scroll out of view on purpose.
      if (element.closest(".past")) continue;
      if (!isInside(box, roomOf(element).getBoundingClientRect())) yield `overflows: ${data}`;
    }
  }

  const overlaps = (one, other) => one.left + 2 < other.right && other.left + 2 < one.right
    && one.top + one.height / 4 < other.bottom && other.top + one.height / 4 < one.bottom;

  function* illustrationFaults(illustration) {
    const labels = [...illustration.querySelectorAll("tspan")].filter(({ textContent }) => textContent.trim());
    if (labels.length === 0) yield "the illustration is empty";
    const others = [...labels, ...illustration.parentElement.querySelectorAll(".slide-text > *")];
    for (const label of labels) {
      const box = label.getBoundingClientRect();
      if (others.some((other) => other !== label && overlaps(box, other.getBoundingClientRect()))) {
        yield `covered: ${label.textContent}`;
      }
    }
  }

  function* faults(slide) {
    if (!isInside(slide.getBoundingClientRect(), new DOMRect(0, 0, innerWidth, innerHeight))) yield "off the screen";
    yield* textFaults(slide, 1, (element) => (!element.matches(".source") && element.closest(".content")) || slide);
    for (const frame of [...slide.querySelectorAll("iframe")].filter(isVisible)) {
      const [{ body }, room] = [frame.contentDocument, frame.closest(".content").getBoundingClientRect()];
      if (!isInside(frame.getBoundingClientRect(), room)) yield "the figure overflows";
      yield* textFaults(body, scaleOf(frame), (element) => element.closest("#scene, body"));
    }
    for (const lasting of slide.querySelectorAll(".asks, iframe, .illustration")) {
      if (!isVisible(lasting)) yield "the question or its figure has disappeared";
    }
    for (const illustration of slide.querySelectorAll(".illustration")) yield* illustrationFaults(illustration);
    const widget = slide.querySelector(".widget");
    if (widget?.scrollHeight > widget?.clientHeight) yield "the widget scrolls";
    const step = slide.querySelector(".diagram .current");
    if (step && step.offsetHeight > step.parentElement.clientHeight) yield "the step is higher than its diagram";
    const sentence = slide.querySelector(".diagram .current p")?.getBoundingClientRect();
    if (sentence?.bottom > slide.querySelector(".diagram-key")?.getBoundingClientRect().top) yield "covers the legend";
  }

  const shown = () => document.querySelector(".slide.shown");

  async function until(condition) {
    while (!condition()) await new Promise(requestAnimationFrame);
  }

  // It would be on the screenshots.
  document.querySelector(".remote").hidden = true;

  window.backRow = {
    fills: (height) => innerHeight === height && Math.round(shown().getBoundingClientRect().height) === height,

    isReady: () => [...shown().querySelectorAll("iframe")].filter(isVisible).every(({ contentDocument }) =>
      contentDocument.querySelector("body.ready") && contentDocument.querySelector("[href$='figure.css']")?.sheet),

    /** What is wrong with the slide, in either programming language. */
    faults() {
      return [...document.querySelectorAll(".switch button")].reverse().flatMap((language) => {
        language.click();
        return [...faults(shown())].slice(0, 1).map((fault) => `${innerHeight}p, ${language.textContent}: ${fault}`);
      });
    },

    /** What is wrong with a widget after each of its controls is used. */
    widgetFaults() {
      const [found, controls] = [[], () => shown().querySelectorAll(".widget :is(button, input)")];
      for (let index = 0; index < controls().length; index += 1) {
        controls()[index].click();
        found.push(...this.faults());
      }
      return found;
    },

    /** Moves a figure that is playing to the end of its story, where its boards are fullest. */
    async finishRun() {
      const frame = [...shown().querySelectorAll("iframe[src*='until=']")].find(isVisible);
      if (!frame || !shown().dataset.dots.startsWith("●●")) return;
      const find = (selector) => frame.contentDocument.querySelector(selector);
      await until(() => find("#time")?.valueAsNumber > find("#time")?.min);
      const slider = find("#time");
      slider.value = slider.max;
      slider.dispatchEvent(new Event("input"));
      // The figure moves the slider when it has drawn that moment.
      slider.value = slider.min;
      await until(() => slider.valueAsNumber >= slider.max - 1);
    },
  };
})();
