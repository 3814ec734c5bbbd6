// Tells the learner where their work is if `archipel learn` was started in another folder, and offers to use it.
// `course/editor-server/src/earlier_work.rs` finds that folder.

import { askMachine, machine } from "./machine.js";
import { button, create, helpLink, messageOf, texts } from "./texts.js";

/**
 * Does nothing if the learner has already written something in the current folder.
 * @param {import("./draft.js").Draft} draft
 * @param {import("./places.js").LabProgram} program
 * @param {string} up
 */
export async function offerEarlierWork(draft, { lab, language, isShort }, up) {
  if (!machine) return;
  const fields = { lab, language, short: isShort, lang: texts.lang };
  // The line beside Check already reports a server that does not respond.
  const earlier = await askMachine("find-earlier", fields).catch(() => null);
  if (!earlier || draft.editor.read() !== draft.starter) return;

  async function useEarlierFolder() {
    try {
      await draft.synchronize();
      await askMachine("use-earlier", fields);
      // Every lab of the page has moved, and one that is not begun may now continue an earlier program.
      location.reload();
    } catch (error) {
      draft.tell(messageOf(error));
    }
  }

  if (earlier.folder) {
    const sentence = earlier.hasProgram ? texts.programElsewhere : texts.labsElsewhere;
    const use = button(texts.useFolder, "primary use-earlier", useEarlierFolder);
    draft.tell(`${sentence} `, create("code", {}, earlier.folder), use);
  } else if (earlier.isMissing) {
    draft.tell(`${texts.programMissing} `, helpLink(up));
  }
}
