// Uses the editors of a page as a learner does.
window.learner = {
  async until(find) {
    while (!find()) await new Promise((resolve) => setTimeout(resolve, 20));
    return find();
  },
  area: () => document.querySelector(".lab")?.querySelector("textarea"),
  read: () => learner.area()?.value,
  isChecking: () => document.querySelector(".lab .run").disabled,
  markedLine: () => document.querySelector(".rows .error-line")?.textContent,
  cursorLine: () => learner.read().slice(0, learner.area().selectionStart).split("\n").length,
  texts: (selector) => [...document.querySelectorAll(selector)].map((it) => it.textContent),
  drawn: () => [...document.querySelector(".lab .rows").children].map((row) => row.textContent).join("\n"),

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

  row: (line) => document.querySelector(".lab .rows").children[line - 1],
  frame: () => learner.area().closest(".frame"),

  /** The labs of the page whose starter in this programming language is wider than its editor. */
  async listWideStarters(language) {
    await learner.choose(language);
    const wide = [];
    for (const [index, lab] of document.querySelectorAll(".lab").entries()) {
      const { starter } = lab.querySelector(`[data-language=${language}]`).dataset;
      await learner.until(() => lab.querySelector("textarea")?.value === starter);
      document.querySelector(".current .programs")?.children[index].click();
      const { scrollWidth, clientWidth } = lab.querySelector(".frame");
      // A hidden editor has no width, and must not pass.
      if (scrollWidth > clientWidth || clientWidth === 0) wide.push(`${lab.dataset.lab} needs ${scrollWidth} pixels`);
    }
    return wide;
  },

  /** The place of a word's first letter among the visible letters of a line. It must not be in a coloured token. */
  findWord(line, word) {
    const node = [...learner.row(line).childNodes].find((child) => child.data?.includes(word));
    const range = new Range();
    range.setStart(node, node.data.indexOf(word));
    range.setEnd(node, node.data.indexOf(word) + 1);
    const { left, top, height } = range.getBoundingClientRect();
    return { x: left + 1, y: top + height / 2 };
  },

  seesWord(line, word) {
    const { x, y } = learner.findWord(line, word);
    return document.elementFromPoint(x, y) === learner.area();
  },

  /** True if the top of an element is on the screen, and nothing but the editor's own text area covers it. */
  sees(selector) {
    const element = document.querySelector(selector);
    const { left, top, width } = element.getBoundingClientRect();
    return (element.closest(".frame") ?? element).contains(document.elementFromPoint(left + width / 2, top + 9));
  },

  putCursor(position) {
    learner.area().focus();
    learner.area().setSelectionRange(position, position);
  },

  /** Notes the text right before and after the next key with a letter, since another tab may change it at any time. */
  watchKey() {
    learner.area().focus();
    learner.aroundKey = [];
    learner.noteKey ??= ({ key }) => key.length === 1 && learner.aroundKey.push(learner.read());
    for (const capture of [true, false]) addEventListener("keydown", learner.noteKey, { capture });
  },

  /** Chooses a file after a click on "Load". */
  async load(name, text) {
    const chosen = new DataTransfer();
    chosen.items.add(new File([text], name));
    Object.assign(document.querySelector(".lab input"), { files: chosen.files }).dispatchEvent(new Event("change"));
    await learner.until(() => learner.read() === text);
  },

  async choose(language) {
    const frame = await learner.until(() => learner.area()?.closest(".frame"));
    const tab = [...document.querySelectorAll("#code-language button")].find((it) => it.textContent === language);
    if (tab.ariaPressed === "true") return;
    tab.click();
    await learner.until(() => !frame.isConnected && learner.area());
  },

  type(text) {
    learner.area().value = text;
    learner.area().dispatchEvent(new Event("input"));
  },

  /** The texts under "Attempts" whose rows match a selector. */
  versions(selector = "details") {
    document.querySelector(".show-attempts").click();
    return learner.texts(`.attempts > ${selector} pre.text`);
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

  /** Prevents the dialogs in which the browser would wait for a yes. */
  agreeToEverything() {
    window.confirm = () => true;
    BeforeUnloadEvent.prototype.preventDefault = () => {};
  },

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
