// Uses the editors of a page as a learner does.
window.learner = {
  async until(find) {
    while (!find()) await new Promise((resolve) => setTimeout(resolve, 20));
    return find();
  },
  area: () => document.querySelector(".lab .sheet textarea"),
  read: () => learner.area()?.value,
  isChecking: () => document.querySelector(".lab .run").disabled,
  markedLine: () => document.querySelector(".rows .error-line")?.textContent,
  drawn: () => [...document.querySelectorAll(".lab .rows > div")].map((row) => row.textContent).join("\n"),

  /** The TODO above the cursor, if the editor has scrolled to it. */
  shownTodo() {
    const lines = learner.read().slice(0, learner.area().selectionStart).split("\n");
    const row = document.querySelector(".lab .rows").children[lines.findLastIndex((line) => line.includes("TODO"))];
    const [own, frame] = [row, learner.area().closest(".frame")].map((it) => it?.getBoundingClientRect());
    return own?.top > frame.top && own.bottom < frame.bottom ? row.textContent : "";
  },

  /** True if the text area's lines are as high together as the rows that show them. */
  wrapsAlike() {
    const area = learner.area();
    area.style.height = 0;
    const { scrollHeight } = area;
    area.style.height = "";
    return scrollHeight === area.previousSibling.offsetHeight;
  },

  async choose(language) {
    const frame = await learner.until(() => document.querySelector(".lab .frame:has(textarea)"));
    const tab = [...document.querySelectorAll(".bench .languages button")].find((it) => it.textContent === language);
    if (tab.ariaPressed === "true") return;
    tab.click();
    await learner.until(() => !frame.isConnected && document.querySelector(".lab .frame textarea"));
  },

  type(text) {
    learner.area().value = text;
    learner.area().dispatchEvent(new Event("input"));
  },

  /** The texts under "Versions" whose rows match a selector. */
  versions(selector = "details") {
    document.querySelector(".show-versions").click();
    const dialog = document.querySelector("dialog.versions[open]");
    const texts = [...dialog.querySelectorAll(`${selector} > pre`)].map((it) => it.textContent);
    dialog.close();
    return texts;
  },

  /** Presses a button if the page has it, and waits until the editor has done what it asks for. */
  async press(selector) {
    const button = document.querySelector(selector);
    button?.click();
    await learner.until(() => !document.querySelector(".lab .editor[aria-busy=true]"));
    return button !== null;
  },

  /** True if the browser would ask before it leaves the page. */
  objectsToLeaving: () => !dispatchEvent(new Event("beforeunload", { cancelable: true })),

  fillStorage() {
    for (let size = 1 << 22; size >= 1; size >>= 1) {
      try {
        for (;;) localStorage.setItem(`filler ${Math.random()}`, "x".repeat(size));
      } catch { /* The next ones are smaller. */ }
    }
  },

  freeStorage() {
    for (const key of Object.keys(localStorage)) if (key.startsWith("filler")) localStorage.removeItem(key);
  },

  /** What each program with a button prints, by its name. */
  async runPrograms(language) {
    const printed = {};
    await learner.until(() => !document.querySelector(".program:not(.started)"));
    for (const run of document.querySelectorAll(`.program [data-language=${language}] .run`)) {
      run.click();
      await learner.until(() => run.textContent === "Run");
      printed[run.closest(".program").dataset.program] = run.parentElement.nextElementSibling.textContent;
    }
    return printed;
  },
};
