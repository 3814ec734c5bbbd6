// Performs the steps of session_steps.txt in a tab with the book or with the page of a system. The steps in a figure
// are those of instructions.js.
//
// A step that is not possible yet throws an error, and is tried again. What waiting cannot mend, such as a control
// that is off the screen, is a complaint: the test goes on, and fails at its end.

(() => {
  const isFrench = document.documentElement.lang === "fr";
  const isBook = document.querySelector("article") !== null;

  /** A check reports nothing during a long random run, which takes minutes in the debug program on a busy machine. */
  const SILENCE_MAX_MS = 600_000;
  const POLL_MS = 200;
  const CONTROLS = "button, a, input, select, .menu > summary";
  const SCOPES = {
    page: "body", editor: ".lab.current .bench", result: ".lab.current .result", player: ".lab-player iframe",
    widget: ".widget", program: ".program", demo: ".launcher",
  };

  /** @type {(text: string) => string} */
  const plain = (text) => text.replace(/\s+/g, " ").replaceAll("’", "'").trim();
  /** @type {(root: ParentNode, selector: string) => HTMLElement[]} */
  const allShown = (root, selector) =>
    [...root.querySelectorAll(selector)].filter((element) => element.checkVisibility({ visibilityProperty: true }));
  /** @type {<T>(value: T, complaint: string) => NonNullable<T>} */
  const expect = (value, complaint) => {
    if (!value) throw new Error(complaint);
    return value;
  };
  /** Scrolling moves the editor and resizes figures only in the next frame. */
  const nextFrame = () => new Promise((resolve) => { requestAnimationFrame(() => setTimeout(resolve)); });

  /** Where an element or a range is in the window, also if it is in a figure.
   * @param {Element | Range} target */
  function boxOf(target) {
    const { left, top, width, height } = target.getBoundingClientRect();
    const frame = target.ownerDocument?.defaultView.frameElement?.getBoundingClientRect();
    return new DOMRect(left + (frame?.left ?? 0), top + (frame?.top ?? 0), width, height);
  }

  /** True if all of an element is in the window, and a click on its middle would hit it. @param {Element} element */
  function isOnScreen(element) {
    const box = boxOf(element);
    if (box.top < 0 || box.left < 0 || box.bottom > innerHeight || box.right > innerWidth) return false;
    const frame = element.ownerDocument.defaultView.frameElement;
    if (frame && document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2) !== frame) return false;
    const [own] = element.getClientRects();
    const hit = element.ownerDocument.elementFromPoint(own.x + own.width / 2, own.y + own.height / 2);
    return element.contains(hit);
  }

  const headerBottom = () => document.querySelector("header").getBoundingClientRect().bottom;

  /** Uses a figure where it stands in the session, and in the session's language. */
  const FigureInPlace = isBook && class extends window.FigureReader {
    seconds = 1;

    /** @type {(label: string, root?: HTMLElement) => HTMLElement} */
    control(label, root) {
      const inFrench = { Time: this.translate("Time")[0], "Check this run": "Vérifier cette exécution" };
      const control = super.control((isFrench && inFrench[label]) || label, root);
      reader.look(control, label);
      return control;
    }

    /** @param {string} name */
    centre(name) {
      const targets = [...this.root.querySelectorAll(".node, .client, .message")];
      const target = targets.find((one) => plain(one.ariaLabel ?? one.textContent).startsWith(name));
      const shape = expect(target, `there is no "${name}"`).querySelector("circle, rect, path");
      reader.look(target, name);
      const box = shape.getBoundingClientRect();
      return [box.x + box.width / 2, box.y + box.height / 2];
    }
  };

  class SessionReader {
    /** The part of the session that is being read. @type {HTMLElement | null} */
    section = null;
    /** The places where that part names a control, and that no step has used yet. @type {Range[]} */
    mentions = [];
    /** The labels between stars in the current step. @type {string[]} */
    starred = [];
    /** The words that `read` has found for the next control. @type {Range | null} */
    instruction = null;
    /** True after the text has told the reader to scroll. */
    mayScroll = false;
    findScope = () => document.body;
    /** @type {InstanceType<typeof FigureInPlace> | null} */
    currentFigure = null;
    /** The nodes that steps call `$old` and the like. @type {Map<string, string>} */
    leaders = new Map();
    /** @type {string[]} */
    complaints = [];

    /** Returns the complaints, or "progress" if the step must be performed again.
     * @type {(step: string) => Promise<string[] | "progress">} */
    async perform(step) {
      this.starred = [...step.matchAll(/\*(.+?)\*/g)].map(([, label]) => label);
      const filledIn = step.replaceAll("*", "").replace(/\$(\w+)/g, (_, name) => this.leaders.get(name));
      const [verb, ...words] = filledIn.split(" ");
      const values = words.join(" ").split(" > ");
      if (this.currentFigure && verb in this.currentFigure) {
        // The clock of a figure stands still, so there is nothing to wait for.
        try {
          await this.currentFigure[verb](...values);
        } catch (error) {
          this.complaints.push(`${error.message}. The figure says: ${this.currentFigure.screen()}`);
        }
      } else if ((await this[verb](...values)) === "progress") {
        return "progress";
      }
      return this.complaints.splice(0);
    }

    // ---- where the reader is -----------------------------------------------------------------------

    /** Opens a part with the link at the end of the one before. @param {string} id */
    async part(id) {
      this.within("page");
      this.instruction = null;
      const link = this.section?.querySelector(":scope > .next a");
      if (link && location.hash !== `#${id}`) {
        this.look(link, "Next");
        link.click();
      }
      const section = document.getElementById(id).closest(".step");
      expect(!section.matches(".away"), "the part is not shown");
      await nextFrame();
      if (!this.section) this.seeObjectives();
      this.section = section;
      this.mentions = this.findMentions();
      if (id === "review") this.answerReview();
    }

    seeObjectives() {
      const objectives = allShown(document, ".opening li");
      if (objectives.length === 0 || !objectives.every(isOnScreen)) {
        this.complaints.push("the first screen lacks the learning objectives");
      }
    }

    answerReview() {
      for (const form of this.section.querySelectorAll("form.question")) {
        const { right, accepts } = form.dataset;
        form.elements.answer.value = right ?? accepts.split("|")[isFrench ? 1 : 0];
        const check = form.querySelector("button");
        this.look(check, check.textContent);
        check.click();
        if (!form.querySelector(".feedback.good")) this.complaints.push(`the answer to ${form.id} is refused`);
      }
    }

    /** The text names a control in bold and with a capital, or by its symbol. A bold sentence ends with a full stop. */
    findMentions() {
      const bold = allShown(this.section, "strong:not(.lab *, .walk *, .question *, table *)");
      const labels = bold.filter(({ textContent }) => /^\p{Lu}.*[^.]$/su.test(textContent)).map((element) => {
        const range = new Range();
        range.selectNodeContents(element);
        return range;
      });
      return [...labels, ...["↺", "◀", "▶"].flatMap((symbol) => this.findInProse(symbol))];
    }

    /** The places where the prose of this part has these words. @type {(words: string) => Range[]} */
    findInProse(words) {
      const paragraphs = allShown(this.section, ":is(h3, h4, p, li):not(.lab *, .widget *, .diagram *)");
      const texts = paragraphs.flatMap((one) => [...one.childNodes]).filter((node) => node instanceof Text);
      return texts.flatMap((node) => {
        const start = node.data.replace(/\s/g, " ").replaceAll("’", "'").indexOf(words);
        if (start < 0) return [];
        const range = new Range();
        range.setStart(node, start);
        range.setEnd(node, start + words.length);
        return [range];
      });
    }

    listNamedControls() {
      return this.mentions.map((range) => plain(range.toString()));
    }

    /** Scrolls to words of the text. The next control must be on the screen together with them.
     * @param {string} words */
    async read(words) {
      const [range] = this.findInProse(words);
      if (!range) return void this.complaints.push("the text does not say this");
      scrollBy(0, boxOf(range).top - headerBottom() - 8);
      await nextFrame();
      this.instruction = range;
    }

    /** @param {string} words */
    async scroll(words) {
      await this.read(words);
      this.instruction = null;
      this.mayScroll = true;
    }

    /** Words in bold that are no control. */
    stress() {}

    /** @type {(name: string, number?: string) => void} */
    within(name, number = "1") {
      this.currentFigure = null;
      this.mayScroll = false;
      this.findScope = () => {
        const root = ["widget", "program", "demo"].includes(name) ? this.section : document;
        const scope = expect(root.querySelectorAll(SCOPES[name] ?? name)[number - 1], `there is no ${name}`);
        return scope.contentDocument?.body ?? scope;
      };
    }

    /** @param {string} number */
    async figure(number) {
      const cluster = this.section.querySelectorAll(".cluster")[number - 1];
      this.within("page");
      cluster.scrollIntoView({ block: "center" });
      const figure = new FigureInPlace();
      await figure.open(cluster.closest(".exercise") ?? cluster, location.href);
      await nextFrame();
      this.currentFigure = figure;
    }

    // ---- what the reader sees ----------------------------------------------------------------------

    /**
     * Complains unless a control is on the screen. In the book, the reader may scroll, but must be able to see the
     * control together with the words that name it. The page of a system must show it without scrolling.
     * @type {(control: Element, label: string) => void}
     */
    look(control, label) {
      const words = this.takeMention(label) ?? this.instruction;
      this.instruction = null;
      const mustSeeWords = words !== null && !this.mayScroll;
      if (isBook) {
        const isDocked = control.closest(".docked .bench") !== null;
        const tops = [...(mustSeeWords ? [words] : []), ...(isDocked ? [] : [control])].map((one) => boxOf(one).top);
        if (tops.length > 0) scrollBy(0, Math.min(...tops) - headerBottom() - 8);
      }
      if (!isOnScreen(control)) {
        this.complaints.push(`"${label}" is not on the screen: its bottom is at ${boxOf(control).bottom}`);
      } else if (mustSeeWords && boxOf(words).bottom > innerHeight) {
        this.complaints.push(`"${label}" and the words that name it do not fit on one screen`);
      }
    }

    /** @type {(label: string) => Range | null} */
    takeMention(label) {
      const index = this.mentions.findIndex((range) => plain(range.toString()) === label);
      return this.starred.includes(label) && index >= 0 ? this.mentions.splice(index, 1)[0] : null;
    }

    /** @param {string} text */
    shows(text) {
      // The space between two elements may be a margin, so spaces do not count.
      const packed = (/** @type {string} */ words) => plain(words).replaceAll(" ", "");
      const parts = text.split("…").map((part) => packed(part).replace(/[.*+?^${}()|[\]\\]/g, "\\$&"));
      const scope = this.findScope();
      // The lines of a drawing are not part of `innerText` in every browser.
      const drawn = [...scope.querySelectorAll("svg text")].map((line) => line.textContent);
      return new RegExp(parts.join(".*")).test(packed([scope.innerText, ...drawn].join(" ")));
    }

    /** @param {string} text */
    see(text) {
      expect(this.shows(text), `this is not shown: ${plain(this.findScope().innerText).slice(0, 2000)}`);
      for (const label of this.starred) {
        const elements = [this.findScope(), ...allShown(this.findScope(), "*")];
        const holders = elements.filter((one) => plain(one.textContent).includes(label));
        const innermost = holders.find((one, index) => !one.contains(holders[index + 1] ?? null));
        this.look(innermost, label);
      }
    }

    /** @param {string} text */
    miss(text) {
      expect(!this.shows(text), "this is shown");
    }

    /** @param {string} selector */
    find(selector) {
      expect(allShown(this.findScope(), selector).length > 0, "there is no such element");
    }

    /** Waits for the end of a check. @param {string} text */
    async verdict(text) {
      const result = document.querySelector(SCOPES.result);
      if (result.ariaBusy === "true") {
        if (result.textContent !== this.progress) {
          this.progress = result.textContent;
          this.progressAt = Date.now();
        }
        expect(Date.now() - this.progressAt < SILENCE_MAX_MS, "the check makes no progress");
        await new Promise((resolve) => { setTimeout(resolve, POLL_MS); });
        return "progress";
      }
      if (!plain(result.innerText).includes(text)) this.complaints.push(`the check says: ${result.innerText}`);
    }

    /** Names the leader that has no name yet, once all nodes without a name follow it. @param {string} name */
    leader(name) {
      const named = [...this.leaders.values()];
      const nodes = allShown(document, ".process").filter((node) => !named.includes(node.ariaLabel));
      const leaders = nodes.filter((node) => !node.querySelector(".follower"));
      expect(leaders.length === 1 && leaders[0].querySelector(".leader"), "there is no single leader");
      this.leaders.set(name, leaders[0].ariaLabel);
    }

    /** Forgets the names of earlier leaders. */
    forget() {
      this.leaders.clear();
    }

    // ---- what the reader does ----------------------------------------------------------------------

    /** @type {(label: string, root?: Element) => HTMLElement} */
    control(label, root = this.findScope()) {
      const usable = allShown(root, CONTROLS).filter((one) => !one.disabled);
      const labelOf = (/** @type {HTMLElement} */ one) => plain((one.closest("label") ?? one).innerText);
      const found = usable.find((one) => labelOf(one) === label || plain(one.ariaLabel ?? "") === label)
        ?? usable.find((one) => labelOf(one).startsWith(label));
      this.look(expect(found, `no control says "${label}"`), label);
      return found;
    }

    /** @type {(label: string, process?: string) => void} */
    press(label, process) {
      const head = process ? expect(document.getElementById(`process-${process}`), "no such process") : undefined;
      if (head) head.querySelector("details").open = true;
      this.control(label, head).click();
    }

    /** @type {(label: string, process?: string) => void} */
    open(label, process) {
      const root = process ? document.getElementById(`process-${process}`) : this.findScope();
      const summary = allShown(root, ".menu > summary").find((one) => plain(one.innerText).endsWith(label));
      this.look(expect(summary, `no menu says "${label}"`), label);
      summary.click();
    }

    /** @type {(label: string, value: string) => void} */
    set(label, value) {
      const control = this.control(label);
      control.value = value;
      for (const type of ["input", "change"]) control.dispatchEvent(new Event(type, { bubbles: true }));
    }

    /** @param {string} label */
    choose(label) {
      const option = [...this.findScope().querySelectorAll("option")].find((one) => one.text === label);
      const menu = expect(option, `no menu offers "${label}"`).parentElement;
      this.look(menu, label);
      option.selected = true;
      menu.dispatchEvent(new Event("change"));
    }

    /** Fills in the form of a button, and presses that. @type {(label: string, ...values: string[]) => void} */
    submit(label, ...values) {
      const button = this.control(label, document.getElementById("client"));
      for (const [index, input] of [...button.form.querySelectorAll("input")].slice(0, values.length).entries()) {
        this.look(input, input.name);
        input.value = values[index];
        input.dispatchEvent(new Event("input"));
      }
      button.click();
    }

    /** Presses until a text is shown, but not while a request is on its way.
     * @type {(label: string, text: string) => void} */
    repeat(label, text) {
      if (this.shows(text)) return;
      if (!document.querySelector("#exchanges .pending")) this.press(label);
      throw new Error("this is not shown yet");
    }

    /** @param {string} program */
    type(program) {
      const area = allShown(this.findScope(), "textarea")[0];
      area.value = program;
      area.dispatchEvent(new Event("input"));
      return true;
    }

    /** @type {(old: string, replacement: string) => void} */
    replace(old, replacement) {
      const { value } = allShown(this.findScope(), "textarea")[0];
      expect(value.includes(old), "the program lacks this text");
      this.type(value.replace(old, replacement));
    }
  }

  const reader = new SessionReader();
  window.reader = reader;
})();
