// Keys grouped by their prefixes, such as `users/` or `cart:`. A click on a prefix narrows the search to it.

import { markedName } from "./marks.js";
import { button, count, element } from "./panel-parts.js";

/** How many prefixes are shown. */
const PREFIXES_MAX = 24;

/** The prefix of `key` up to the next `/` or `:` after `parent`; null if there is none. */
export function prefixOf(key, parent) {
  if (!key.startsWith(parent)) return null;
  // A key such as `/users/ann` begins with a separator.
  const found = /^[/:]*[^/:]+[/:]/.exec(key.slice(parent.length));
  return found && parent + found[0];
}

/** The prefix above `prefix`: `users/` for `users/ann/`. */
const parentOf = (prefix) => /^(.*[^/:][/:])[/:]*[^/:]+[/:]*$/s.exec(prefix)?.[1] ?? "";

/** The prefixes below the text of a search. */
export class Prefixes {
  element = element("p", { class: "row prefixes", role: "group", "aria-label": "Prefixes" });
  #sample;
  #choose;
  #generation = 0;

  /**
   * `sample(parent)` returns `{ keys, isComplete }`: some of the keys that begin with `parent`, and whether they are
   * all. If only some prefixes have more keys, it names them as `partial`. `choose` is called with a prefix.
   */
  constructor(sample, choose) {
    [this.#sample, this.#choose] = [sample, choose];
  }

  async show(parent) {
    this.#generation += 1;
    const generation = this.#generation;
    // The list of keys says why they cannot be read.
    const { keys, isComplete, partial = [] } = await this.#sample(parent).catch(() => ({ keys: [] }));
    if (generation !== this.#generation) return;
    const counts = new Map();
    for (const prefix of keys.map((key) => prefixOf(key, parent))) {
      if (prefix !== null) counts.set(prefix, (counts.get(prefix) ?? 0) + 1);
    }
    const largest = [...counts].sort(([, one], [, other]) => other - one).slice(0, PREFIXES_MAX);
    const buttons = largest.sort(([one], [other]) => (one < other ? -1 : 1)).map(([prefix, number]) => {
      const control = button(markedName(prefix), () => this.#choose(prefix), { "data-prefix": prefix });
      const isExact = isComplete && !partial.includes(prefix);
      control.append(" ", element("small", {}, `(${count(number)}${isExact ? "" : "+"})`));
      return control;
    });
    if (parent !== "") {
      const above = parentOf(parent);
      buttons.unshift(button(`↑ ${above || "all keys"}`, () => this.#choose(above), { "data-prefix": above }));
    }
    const isCut = counts.size > PREFIXES_MAX || (counts.size > 0 && !isComplete);
    this.element.replaceChildren(...buttons, ...(isCut ? [element("small", {}, "There may be more prefixes.")] : []));
  }
}
