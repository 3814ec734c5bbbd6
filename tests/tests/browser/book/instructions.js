// A reader of the course, who performs the steps of instructions.txt. It runs in a page and in its figures,
// before their own scripts. It replaces two things: what has come into view, and the clock of a figure that plays.

(() => {
  /** @type {(() => void)[]} */
  const reveals = [];
  window.IntersectionObserver = class {
    /** @param {(entries: { isIntersecting: boolean }[]) => void} notify */
    constructor(notify) {
      this.observe = () => reveals.push(() => notify([{ isIntersecting: true }]));
      this.disconnect = () => {};
    }
  };

  // Painting would take much of the time, and layout is enough to find what a click hits.
  addEventListener("DOMContentLoaded", () => { document.body.style.opacity = "0"; });

  /** In a figure: returns its clock and its texts. From now on, time passes only when the reader lets it. */
  window.takeClock = async () => {
    const load = (name) => import(new URL(`${name}.js`, location.href));
    const [{ Player }, { texts, setLanguage }, { viewTexts }] =
      await Promise.all(["player", "texts", "view-texts"].map(load));
    const [french, english] = ["fr", "en"].map((language) => {
      setLanguage(language);
      return leaves([texts(), viewTexts()]);
    });
    setLanguage(new URLSearchParams(location.hash).get("lang"));
    const clock = { labels: Object.keys(english).map((key) => [english[key], french[key]]) };
    const { pause } = Player.prototype;
    Player.prototype.pause = function () {
      clock.player = this;
      pause.call(this);
    };
    Player.prototype.playSteps = (until) => new Promise((stop) => { Object.assign(clock, { until, stop }); });
    for (const reveal of reveals) reveal();
    return clock;
  };

  /** @type {(tree: unknown, path?: string) => Record<string, unknown>} */
  const leaves = (tree, path = "") => (typeof tree !== "object" ? { [path]: tree }
    : Object.assign({}, ...Object.entries(tree).map(([key, part]) => leaves(part, `${path}.${key}`))));
  /** @type {(root: ParentNode, selector: string) => HTMLElement[]} */
  const all = (root, selector) => [...root.querySelectorAll(selector)];
  /** @type {(text: string) => string} */
  const plain = (text) => text.replace(/\s+/g, " ").replaceAll("’", "'").trim();
  /** @type {(control: Element) => string} */
  const labelOf = (control) => plain(visibleText(control.closest("label") ?? control)) || control.ariaLabel || "";
  const nextTask = () => new Promise((resolve) => { setTimeout(resolve); });
  /** @type {<T>(value: T, complaint: string) => NonNullable<T>} */
  const expect = (value, complaint) => {
    if (!value) throw new Error(complaint);
    return value;
  };
  /** @type {(address: string) => Promise<Document>} */
  const fetchPage = async (address) =>
    new DOMParser().parseFromString(await (await fetch(address)).text(), "text/html");

  /** @type {(node: Node) => string} */
  const visibleText = (node) => {
    if (node.nodeType === Node.TEXT_NODE) return node.data;
    if (node.hidden || node.matches("title, script, dialog:not([open]), #key")) return "";
    return node.matches(".node") ? `[${node.ariaLabel}]` : [...node.childNodes].map(visibleText).join(" ");
  };

  const PLACES = { figure: ".cluster:not(.exercise *)", widget: ".widget", exercise: ".exercise.break" };
  const CONTROLS = "button, input, select";
  const SHAPES = ":is(circle, rect, line, path)";
  /** Shapes that are invisible or have their own label, and the dots at the tips of arrows. */
  const FRAME_SHAPES = ".click-target, .halo, .election-timeout:not(.running), .tick, .lane, .place *, .target line, "
    + ".placement rect, .message.arrow *";
  /** How many events a reader can be asked to go through. */
  const EVENTS_MAX = 60;

  /** The steps that figures and widgets share. `root` is what the reader looks at. */
  class Reader {
    screen() {
      return plain(visibleText(this.root));
    }

    /** @param {string} text */
    shows(text) {
      const parts = text.split("…").map((part) => part.trim().replace(/[^\w ]/g, "\\$&"));
      return new RegExp(parts.join(".*")).test(this.screen());
    }

    /** @param {string} text */
    see(text) {
      expect(this.shows(text), "this is not shown");
    }

    /** @param {string} text */
    miss(text) {
      expect(!this.shows(text), "this is shown");
    }

    /** @param {string} label */
    control(label, root = this.root) {
      const usable = all(root, CONTROLS).filter((one) => !one.disabled && one.checkVisibility());
      const found = usable.find((one) => labelOf(one) === label || one.ariaLabel === label);
      return expect(found ?? usable.find((one) => labelOf(one).startsWith(`${label} `)), `no control says "${label}"`);
    }
  }

  /** Does everything in a French copy of the widget too, to learn its labels. */
  class WidgetReader extends Reader {
    /** @param {HTMLElement} place */
    open(place) {
      this.root = place;
      // A form keeps its radio buttons apart from the English ones.
      this.french = place.parentElement.appendChild(document.createElement("form"));
      this.french.onsubmit = () => false;
      let seed = 1;
      Math.random = () => {
        seed = (seed * 48271) % 2147483647;
        return seed / 2147483647;
      };
      window.archipelWidgets[place.dataset.widget](place, "en");
      window.archipelWidgets[place.dataset.widget](this.french, "fr");
    }

    /** @param {string} label */
    bothControls(label, root = this.root) {
      const control = this.control(label, root);
      return [control, all(this.french, CONTROLS)[all(this.root, CONTROLS).indexOf(control)]];
    }

    /** @param {string} label */
    translate(label) {
      return [labelOf(this.bothControls(label)[1])];
    }

    /** @param {string[]} labels */
    press(...labels) {
      for (const label of labels) for (const control of this.bothControls(label)) control.click();
    }

    /** @type {(label: string, text: string) => void} */
    repeat(label, text) {
      for (let count = 0; count < EVENTS_MAX && !this.shows(text); count += 1) this.press(label);
      this.see(text);
    }

    /** @type {(title: string, label: string) => void} */
    within(title, label) {
      const section = all(this.root, "section").find((one) => one.textContent.startsWith(title));
      for (const control of this.bothControls(label, expect(section, "there is no such section"))) control.click();
    }

    /** @type {(label: string, value: string) => void} */
    set(label, value) {
      for (const control of this.bothControls(label)) {
        control.value = value;
        for (const type of ["input", "change"]) control.dispatchEvent(new Event(type));
      }
    }
  }

  class FigureReader extends Reader {
    /** @type {(place: HTMLElement, page: string) => Promise<void>} */
    async open(place, page) {
      const frame = place.querySelector("iframe");
      frame.src ||= new URL(`${frame.dataset.src}&lang=${document.documentElement.lang}`, page);
      const caption = () => frame.contentDocument?.querySelector("#caption")?.textContent ?? "";
      while (!frame.contentDocument?.body?.classList.contains("ready")) {
        expect(!caption().startsWith("The cluster did not start"), caption());
        await new Promise((resolve) => { setTimeout(resolve, 20); });
      }
      Object.assign(this, { place, root: frame.contentDocument.body });
      this.clock = await frame.contentWindow.takeClock();
      await this.settle();
    }

    /** Takes back all actions, which costs less than loading the figure again. */
    async restart() {
      const undo = this.root.querySelector("#undo");
      while (!undo.hidden) {
        undo.click();
        await this.clock.player.lastChange;
      }
      const parameters = new URLSearchParams(this.root.ownerDocument.location.hash);
      await this.clock.player.seek(parameters.get("at") * 1000);
      if (parameters.has("play")) this.control("Play").click();
      await this.settle();
    }

    /** @param {string} label */
    translate(label) {
      return this.clock.labels.filter(([english]) => english === label).map(([, french]) => french);
    }

    /** Waits until the figure has drawn everything. Requests take turns, and a caption needs up to two. */
    async settle(needsCaption = true) {
      await nextTask();
      const { player } = this.clock;
      if (!player) return;
      await player.lastChange;
      await player.lastTask;
      if (needsCaption && player.moment.weight === 0) for (const _ of [1, 2]) await this.nextEvent();
      await nextTask();
    }

    nextEvent() {
      return this.clock.player.request("next", { step: this.clock.player.step, by: 1, weight: 1 });
    }

    /** @param {string | number} [ms] */
    async watch(ms, needsCaption = true) {
      const { player, until, stop } = this.clock;
      expect(player?.isPlaying, "the figure stands still");
      const us = Math.min(until, ms ? player.at + ms * 1000 : Infinity);
      expect(us < Infinity, "the figure has no end");
      await player.show({ us }, () => true);
      if (us === until || player.hasEnded) stop(true);
      await this.settle(needsCaption);
    }

    /** @param {string} text */
    async await(text) {
      const { player } = this.clock;
      for (let count = 0; count < EVENTS_MAX && !this.shows(text); count += 1) {
        const { step } = await this.nextEvent();
        const at = step === null ? player.progress.now : (await player.request("moment", { step })).at;
        await this.watch((at + 1 - player.at) / 1000);
      }
      this.see(text);
    }

    /** A figure that plays does not wait for the reader's next move. */
    async hesitate() {
      if (!this.clock.player?.isPlaying) return;
      this.hasRaced = true;
      await this.watch(this.seconds * 1000 * this.clock.player.speed, false);
    }

    /** @param {string} label */
    async press(label) {
      await this.hesitate();
      this.control(label).click();
      await this.settle();
    }

    /** @type {(label: string, text: string) => Promise<void>} */
    async repeat(label, text) {
      for (let count = 0; count < EVENTS_MAX && !this.shows(text); count += 1) await this.press(label);
      this.see(text);
    }

    /** @param {string} ms */
    async slide(ms) {
      await this.hesitate();
      const slider = this.control("Time");
      slider.value = (ms.startsWith("+") ? Number(slider.value) : 0) + ms * 1000;
      slider.dispatchEvent(new Event("input"));
      await this.settle();
    }

    /** @param {string} name */
    centre(name) {
      const target = all(this.root, ".node, .client, .message").find((one) =>
        (one.ariaLabel ?? one.textContent).startsWith(name));
      const box = expect(target, `there is no "${name}"`).querySelector("circle, rect, path").getBoundingClientRect();
      return [box.x + box.width / 2, box.y + box.height / 2];
    }

    /** Clicks a point, so that a covered target cannot be hit. A link is halfway between its nodes.
     * @type {(name: string, ...path: string[]) => Promise<void>} */
    async click(name, ...path) {
      await this.hesitate();
      const ends = name.startsWith("Link") ? name.match(/\d+/g).map((id) => `Node ${id}`) : [name, name];
      const [[x1, y1], [x2, y2]] = ends.map((end) => this.centre(end));
      const hit = this.root.ownerDocument.elementFromPoint((x1 + x2) / 2, (y1 + y2) / 2);
      hit?.dispatchEvent(new MouseEvent("click", { bubbles: true }));
      const dialog = expect(this.root.querySelector("dialog[open]"), "no dialog opens");
      expect(plain(dialog.textContent).startsWith(name), "another dialog opens");
      if (path.length > 0) await this.choose(...path);
    }

    /** @param {string[]} path */
    async choose(...path) {
      const dialog = this.root.querySelector("dialog[open]");
      const group = path.length === 1 ? dialog
        : all(dialog, "fieldset, .row").find((one) => one.firstChild.textContent === path[0]);
      const closed = new Promise((resolve) => { dialog.addEventListener("close", resolve, { once: true }); });
      this.control(path.at(-1), expect(group, `no group says "${path[0]}"`)).click();
      await closed;
      await this.settle();
    }

    checkLegend() {
      /** @type {(shape: Element) => string[]} */
      const stylesOf = (shape) => {
        const { fill, stroke, strokeDasharray } = getComputedStyle(shape);
        const dashes = shape.matches(".election-timeout") ? "" : strokeDasharray;
        const isLine = shape.matches("line, .plot *, .space-time .link *") || fill === "none";
        return [`line ${stroke} ${dashes}`, ...(isLine ? [] : [`area ${fill}`])];
      };
      const explained = all(this.root, `#key ${SHAPES}`).flatMap(stylesOf);
      const drawn = all(this.root, `#stage ${SHAPES}:not(${FRAME_SHAPES}, :focus-visible *)`);
      for (const shape of drawn.filter((one) => one.getClientRects().length > 0)) {
        const missing = stylesOf(shape).filter((style) => !explained.includes(style));
        expect(missing.length === 0, `the legend lacks ${missing} of ${shape.parentElement.outerHTML.slice(0, 200)}`);
      }
    }

    async check() {
      this.control("Check this run", this.place).click();
      const feedback = this.place.querySelector(".feedback");
      await new Promise((resolve) => { new MutationObserver(resolve).observe(feedback, { attributes: true }); });
      expect(feedback.matches(".good"), `not solved: ${this.clock.player?.about.scenario}`);
    }
  }

  window.FigureReader = FigureReader;

  /** What a page has in bold or between quotation marks, in lower case.
   * @param {Document} page */
  function quotations(page) {
    const article = page.querySelector("article");
    const quoted = [...article.textContent.matchAll(/[“«]([^“«]+?)[”»]/g)].map(([, text]) => text);
    return [...quoted, ...all(article, "strong").map((one) => one.textContent)].map((one) => plain(one).toLowerCase());
  }

  /** The figures, widgets and exercises with bugs of a page, as the table names them.
   * @param {string} name */
  window.listPlaces = async (name) => {
    const page = await fetchPage(`${name}.html`);
    return Object.entries(PLACES).flatMap(([kind, selector]) =>
      all(page, selector).map((_, index) => `${name} ${kind} ${index + 1}`));
  };

  /** @type {(reader: Reader, step: string, quotations: string[][]) => Promise<void>} */
  async function perform(reader, step, [english, french]) {
    for (const [, label] of step.matchAll(/\*(.+?)\*/g)) {
      expect(english.includes(label.toLowerCase()), `the page does not quote "${label}"`);
      const labels = reader.translate(label).map((one) => plain(one).toLowerCase());
      expect(labels.some((one) => french.includes(one)), `the French page does not quote "${labels}"`);
    }
    const [verb, ...words] = step.replaceAll("*", "").split(" ");
    await reader[verb](...words.join(" ").split(" > "));
  }

  /** Performs the steps of a case, at each pace if that can matter. Returns what has gone wrong, or null.
   * @type {(title: string, steps: string[], paces: number[]) => Promise<string | null>} */
  window.follow = async (title, steps, paces) => {
    const [name, kind, number] = title.split(" ");
    const reader = kind === "widget" ? new WidgetReader() : new FigureReader();
    let context = title;
    try {
      const addresses = ["en", "fr"].map((language) => location.href.replace(/\/en\/.*/, `/${language}/${name}.html`));
      const pages = await Promise.all(addresses.map(fetchPage));
      const runs = pages.map((page) =>
        all(page, "iframe").map((frame) => frame.dataset.src.replace(/&(names|places)=[^&]*/g, "")).join());
      expect(runs[0] === runs[1], "the French page has other figures");
      const quoted = pages.map(quotations);
      // Loading a page is costly. Only an exercise needs its own; the others move into the one that is open.
      const place = all(kind === "exercise" ? document : pages[0], PLACES[kind])[number - 1];
      document.querySelector("article").replaceChildren(place);
      await reader.open(place, addresses[0]);
      for (const seconds of paces) {
        if (reader.hasRaced) await reader.restart();
        reader.seconds = seconds;
        for (const step of steps) {
          context = `${title}, ${seconds} s for each move, "${step}"`;
          await perform(reader, step, quoted);
          reader.checkLegend?.();
        }
        if (!reader.hasRaced) break;
      }
      return null;
    } catch (error) {
      return `${context}: ${error.message}\n  The screen says: ${reader.root ? reader.screen() : "nothing"}`;
    }
  };
})();
