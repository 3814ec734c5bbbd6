// The editor: a text area with invisible letters, over a copy of its lines with numbers and syntax colours. Both wrap
// in the same places. So typing, undoing, searching and screen readers work as in any other text area.

import { editFor } from "./keys.js";
import { matchBrackets, tokenize } from "./syntax.js";
import { create, texts } from "./texts.js";

/** @typedef {{ text: string, language: string, onChange: () => void, onRun: () => void }} EditorOptions */

export class Editor {
  #area = /** @type {HTMLTextAreaElement} */ (create("textarea", { spellcheck: false, autocapitalize: "off" }));
  #rows = create("div", { className: "rows", inert: true, translate: false });
  #frame = create("div", { className: "frame", tabIndex: -1 });
  /** @type {import("./syntax.js").Token[]} */
  #tokens = [];
  /** @type {string[]} What each row shows, so that only those that change are drawn again. */
  #drawn = [];
  /** After Escape, Tab moves on as everywhere else. */
  #isLeaving = false;

  /**
   * Replaces the content of `host`.
   * @param {HTMLElement} host
   * @param {EditorOptions} options
   */
  constructor(host, options) {
    const [area, frame] = [this.#area, this.#frame];
    this.options = options;
    Object.assign(area, { value: options.text, selectionStart: 0, selectionEnd: 0, ariaLabel: texts.program });
    area.setAttribute("autocorrect", "off");
    area.setAttribute("aria-description", texts.leaveEditor);
    area.addEventListener("input", () => this.#noteChange());
    area.addEventListener("keydown", (event) => this.#handleKey(event));
    for (const name of ["keyup", "click"]) area.addEventListener(name, () => this.#draw());
    this.#tokens = tokenize(area.value, options.language);
    this.#draw();
    frame.append(create("div", { className: "sheet" }, this.#rows, area));
    host.replaceChildren(frame);

    // A session hides all parts but one, and what is hidden cannot be scrolled.
    let wasHidden = frame.clientHeight === 0;
    new ResizeObserver(() => {
      if (wasHidden) this.showLine(this.#lineAt(area.selectionStart));
      wasHidden = frame.clientHeight === 0;
    }).observe(frame);
  }

  read() {
    return this.#area.value;
  }

  /** @param {string} value */
  replace(value) {
    const [{ selectionStart }, { scrollTop }] = [this.#area, this.#frame];
    Object.assign(this.#area, { value, selectionStart, selectionEnd: selectionStart });
    this.#noteChange();
    this.#frame.scrollTop = scrollTop;
  }

  /** @param {number | null} line */
  markError(line) {
    this.#rows.querySelector(".error-line")?.classList.remove("error-line");
    if (line) this.#row(line)?.classList.add("error-line");
  }

  /** @param {number} line */
  showLine(line) {
    this.#frame.scrollTo(0, (this.#row(line)?.offsetTop ?? 0) - this.#frame.clientHeight * 0.4);
  }

  /** Puts the cursor after so many characters, and scrolls there. @param {number} position */
  moveCursor(position) {
    this.#area.setSelectionRange(position, position);
    this.showLine(this.#lineAt(position));
  }

  focus() {
    this.#area.focus({ preventScroll: true });
    this.#frame.scrollIntoView({ block: "nearest" });
  }

  /** @param {number} line */
  #row(line) {
    return /** @type {HTMLElement | undefined} */ (this.#rows.children[line - 1]);
  }

  /** @param {number} position */
  #lineAt(position) {
    return this.read().slice(0, position).split("\n").length;
  }

  #noteChange() {
    this.options.onChange();
    this.markError(null);
    this.#tokens = tokenize(this.read(), this.options.language);
    this.#draw();
  }

  #draw() {
    const pair = matchBrackets(this.#tokens, this.#area.selectionStart);
    /** @type {string[][][]} The kind and the text of each piece of each line. */
    const lines = [[]];
    for (const token of this.#tokens) {
      for (const [index, text] of token.text.split("\n").entries()) {
        if (index > 0) lines.push([]);
        if (text) lines.at(-1)?.push([pair.includes(token) ? "matched" : token.kind, text]);
      }
    }
    const [old, drawn] = [this.#drawn, lines.map((line) => line.flat().join("\n"))];
    // Rows are added or removed at the first difference, so that those below stay as they are.
    let first = 0;
    while (first < old.length && old[first] === drawn[first]) first += 1;
    const rows = [...this.#rows.children];
    const added = drawn.length - old.length;
    for (const row of rows.slice(first, first + Math.max(0, -added))) row.remove();
    const piece = (/** @type {string[]} */ [kind, text]) =>
      ["", "bracket"].includes(kind) ? text : create("span", { className: `token-${kind}` }, text);
    for (let index = first; index < lines.length; index += 1) {
      if (index < first + added) this.#rows.insertBefore(create("div", {}, ...lines[index].map(piece)), rows[first]);
      else if (old[index - added] !== drawn[index]) rows[index - added].replaceChildren(...lines[index].map(piece));
    }
    this.#drawn = drawn;
  }

  /** @param {KeyboardEvent} event */
  #handleKey(event) {
    const leaves = this.#isLeaving && event.key === "Tab";
    if (event.key !== "Shift") this.#isLeaving = event.key === "Escape";
    // Safari marks the key that ends a composition only by this code.
    if (leaves || event.isComposing || event.keyCode === 229) return;
    const edit = editFor(event, this.#area, this.options.language);
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) this.options.onRun();
    else if (edit) this.#apply(edit);
    else return;
    event.preventDefault();
  }

  /** @param {import("./keys.js").Edit} edit */
  #apply({ from, to, text, selection = [from + text.length, from + text.length] }) {
    const area = this.#area;
    area.setSelectionRange(from, to);
    // Unlike a change of the value, these commands can be undone.
    if (text !== area.value.slice(from, to) && !document.execCommand(text ? "insertText" : "delete", false, text)) {
      area.setRangeText(text);
      this.#noteChange();
    }
    area.setSelectionRange(...selection);
    if (selection[0] === selection[1]) this.#row(this.#lineAt(selection[0]))?.scrollIntoView({ block: "nearest" });
  }
}
