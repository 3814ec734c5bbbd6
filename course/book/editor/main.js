// The editors of a page of the book, which `page/lab.js` loads.
//
//   lab, program ─▶ draft ─▶ editor              a text area over `rows`, with `syntax`, `keys`, `history` and `find`
//                            ─▶ completion       `suggestions` from the `members` of the `library` and the program
//                         ─▶ places              the saved program, in a folder or in the browser
//                         ─▶ copies              unsaved texts, earlier versions and checked programs
//                ─▶ todos                        where the learner has something to write
//                ─▶ library-view                 the library's file, in the editor's place
//                ─▶ check-view ─▶ panel          the tabs below it:
//                              ─▶ result         the verdict, with its `story` as a diagram, or the `next-step`
//                              ─▶ broken-rule    the mark in the lab's task
//                              ─▶ output         what the program has printed
//                              ─▶ attempts       the copies, each as a `comparison`, which draws a `diff`
//                ─▶ solution                     our solution as such a comparison
//                ─▶ earlier-work                 the offer to use the folder in which the learner has worked before
//                ─▶ backup ─▶ folder ─▶ archive  all work, or a lab's folder, as a ZIP file
//                ─▶ machine                      `archipel learn` runs it with the reader's Python or Node
//                ─▶ sandbox ─▶ worker ─▶ python  or the browser runs it, with driver.py and event_loop.py
//                                     ─▶ node    with typescript, module-syntax, linker, node-globals, digest, errors
//   system                                       runs a lab's whole system, from its editor or from a demo
//   harder-check                                 checks a session's program against a later lab
//   progress-record                              exchanges the reader's progress with `archipel learn`
//   dock                                         puts a lab beside the text
//   class, class-*                               the class board: joining, questions, hand-ins, and votes on slides

import { startClass } from "./class.js";
import { startVotes } from "./class-votes.js";
import { dockLabs } from "./dock.js";
import { startHarderCheck } from "./harder-check.js";
import { startLab } from "./lab.js";
import { startProgram } from "./program.js";
import { startRecord } from "./progress-record.js";
import { startLauncher } from "./system.js";

const all = (/** @type {string} */ selector) =>
  /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll(selector));

startRecord();
const labs = [...all(".lab[data-lab]")].map(startLab);
for (const launcher of all(".launcher")) {
  // A demo runs the program of its session's last exercise.
  const lab = labs.at(-1);
  startLauncher(launcher, lab && (() => lab.save().then(() => lab.program)));
}
for (const place of all(".harder-check")) startHarderCheck(place, labs[labs.length - 1]);
dockLabs([...all(".lab[data-lab]")]);
all(".program[data-program]").forEach(startProgram);
startClass();
startVotes();
