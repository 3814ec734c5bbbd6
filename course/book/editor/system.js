// The button that does what `archipel lab up` does: it starts the system of a lab, and opens its page in a new tab.

import { askMachine, machine } from "./machine.js";
import { button, create, messageOf, texts } from "./texts.js";

/**
 * @param {() => Promise<import("./places.js").LabProgram>} save Saves the program in its folder, and names it.
 * @param {HTMLElement} result Gets the link to the page, or the error.
 */
export function systemButton(save, result) {
  async function start() {
    // A browser only lets a click open a tab, so the tab cannot wait for its address.
    const tab = open();
    tab?.document.body?.append(texts.loading);
    own.disabled = true;
    try {
      const { lab, language, isShort } = await save();
      const { address, error } = await askMachine("up", { lab, language, short: isShort, lang: texts.lang });
      if (error) throw new Error(error);
      const link = create("a", { href: address, target: "_blank", className: "system-page" }, texts.openSystem);
      result.replaceChildren(create("p", {}, link));
      tab?.location.replace(address);
    } catch (error) {
      tab?.close();
      result.replaceChildren(create("p", { className: "verdict bad" }, messageOf(error)));
    }
    own.disabled = false;
  }
  const own = button(texts.runSystem, "run-system", start);
  own.hidden = !machine;
  return own;
}
