// Undo and redo for one program. The browser's own history cannot serve: Chromium and Safari share it between all
// fields of a page, and it does not include a text that a script has set.

/**
 * @typedef {{ text: string, selection: [number, number] }} State
 * @typedef {"type" | "compose" | "delete" | "other"} Action `compose` continues a letter that takes several keys.
 * @typedef {{ before: State, after: State }} Step
 */

/** The oldest steps are dropped when all texts together are longer. That leaves a whole Raft about 1,000 steps. */
const CHARACTERS_MAX = 16 << 20;
const WORD = /[\p{L}\p{M}\p{N}_]/u;

export class History {
  /** @type {Step[]} */
  #done = [];
  /** @type {Step[]} */
  #undone = [];
  /** @type {{ action: Action, letter: string } | null} The latest change, if its step may still grow. */
  #open = null;

  /** The text after the latest change, undo or redo. */
  get text() {
    return (this.#done.at(-1)?.after ?? this.#undone.at(-1)?.before)?.text;
  }

  get canRedo() {
    return this.#undone.length > 0;
  }

  /**
   * A step is a word with the spaces and signs that follow it, or one change of another kind.
   * @type {(before: State, after: State, action: Action) => void}
   */
  record(before, after, action) {
    const [last, open, [start, end], [cursor]] = [this.#done.at(-1), this.#open, before.selection, after.selection];
    const letter = action === "delete" ? before.text.charAt(cursor) : after.text.charAt(cursor - 1);
    const isAdjacent = open?.action === action && start === end && start === last?.after.selection[0];
    const beginsWord = WORD.test(letter) && !WORD.test(open?.letter ?? "");
    if (last && open && (action === "compose" || (isAdjacent && !beginsWord))) last.after = after;
    else if (before.text === after.text) return;
    else this.#add({ before, after });
    this.#open = action === "other" ? null : { action: action === "compose" ? "type" : action, letter };
  }

  /** @param {Step} step */
  #add(step) {
    this.#undone = [];
    let characters = this.#done.reduce((sum, { before }) => sum + before.text.length, 0);
    while (characters > CHARACTERS_MAX) characters -= this.#done.shift()?.before.text.length ?? 0;
    this.#done.push(step);
  }

  /** Returns the state to show, if there is a step in that direction. @param {"undo" | "redo"} direction */
  move(direction) {
    const [from, to] = direction === "undo" ? [this.#done, this.#undone] : [this.#undone, this.#done];
    const step = from.pop();
    if (step) to.push(step);
    this.#open = null;
    return direction === "undo" ? step?.before : step?.after;
  }
}

/** @type {Map<string, History>} */
const histories = new Map();

/** A history outlives its editor, which is replaced when the reader chooses another language. @param {string} key */
export function historyOf(key) {
  const history = histories.get(key) ?? new History();
  histories.set(key, history);
  return history;
}
