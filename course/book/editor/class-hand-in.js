// The button that hands in a lab. It first shows the learner every file that will be sent.

import { askClass, words } from "./class-link.js";
import { loadLibrary, packFolder } from "./folder.js";
import { machine } from "./machine.js";
import { button, create, messageOf, withCode } from "./texts.js";

/**
 * @typedef {object} Lab
 * @property {import("./places.js").LabProgram} program
 * @property {() => Promise<import("./draft.js").Draft>} save
 * @property {(action: Promise<void>) => void} report
 */

/** It is visible only in a class. @param {Lab} lab */
export const handInButton = (lab) =>
  (machine ? button(words.handIn, "hand-in", () => lab.report(openDialog(lab))) : "");

/** An unchanged library is left out, because grading adds it. @param {Lab} lab */
async function listFiles(lab) {
  const draft = await lab.save();
  const library = Object.fromEntries(await loadLibrary(lab.program.language));
  const packed = await packFolder("", lab.program, draft.content(await draft.place.readModules()));
  return packed.map(([path, text]) => [path.slice(1), text]).filter(([path, text]) => library[path] !== text);
}

/** @param {Lab} lab */
async function openDialog(lab) {
  const files = await listFiles(lab);
  const status = create("p", { role: "status" });
  const send = button(words.handIn, "main", async () => {
    send.disabled = true;
    status.replaceChildren(words.sending);
    try {
      await askClass("hand-in", { lab: lab.program.lab, files: Object.fromEntries(files) });
      status.replaceChildren(create("strong", { className: "good" }, words.received));
      send.remove();
    } catch (error) {
      status.replaceChildren(create("span", { className: "bad" }, ...withCode(messageOf(error))));
      send.disabled = false;
    }
  });
  const dialog = /** @type {HTMLDialogElement} */ (create("dialog", { className: "class-dialog" }));
  dialog.append(
    create("h2", {}, `${words.handIn} ${lab.program.lab}`),
    create("p", {}, words.handInFiles),
    ...files.map(([path, text]) => create("details", {}, create("summary", {}, path), create("pre", {}, text))),
    create("p", { className: "soft" }, ...withCode(words.pair)),
    status,
    create("p", { className: "row" }, send, button(words.close, "", () => dialog.close())),
  );
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
}
