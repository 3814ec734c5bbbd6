// The learner's side of the class board: joining and leaving, and the reports about labs.
// `archipel learn` passes the requests on: see `course/classroom/src/link.rs`.

import { showQuestion } from "./class-question.js";
import { askClass, membership, words } from "./class-link.js";
import { machine } from "./machine.js";
import { button, create, messageOf, withCode } from "./texts.js";

const POLL_MS = 1000;

const opener = button(words.class, "class-button", openDialog);
/** Why the last poll has failed. */
let problem = "";
let isPolling = false;

/** Delivers waiting reports, and fetches the open question. */
async function poll() {
  // A browser opens few connections to `archipel learn`, and checks need them too.
  if (isPolling) return;
  isPolling = true;
  try {
    showQuestion(membership.server ? (await askClass("poll")).question : null);
    problem = "";
  } catch (error) {
    showQuestion(null);
    problem = messageOf(error);
  }
  isPolling = false;
  opener.textContent = membership.server ? `${words.class} ${problem ? "⚠" : "✓"}` : words.class;
}

/** @type {(label: string, fields: object) => HTMLElement} */
const field = (label, fields) => create("label", {}, label, create("input", { required: true, ...fields }));

function openDialog() {
  const dialog = /** @type {HTMLDialogElement} */ (create("dialog", { className: "class-dialog" }));
  const status = create("p", { className: "bad", role: "alert" }, ...withCode(problem));
  /** @param {Promise<unknown>} action */
  function closeAfter(action) {
    status.replaceChildren(create("span", { className: "soft" }, words.sending));
    action.then(() => dialog.close(), (error) => status.replaceChildren(...withCode(messageOf(error)))).then(poll);
  }
  const leave = () => closeAfter(askClass("leave").then((isConfirmed) => isConfirmed || alert(words.stillListed)));
  const { server, name } = membership;
  const form = /** @type {HTMLFormElement} */ (create("form", {},
    create("h2", {}, server ? `${words.joined} ${server}` : words.joinTitle),
    create("p", {}, words.whatIsSent),
    field(server ? words.newAddress : words.address, { name: "address", placeholder: "192.0.2.1:7600/K7MP4X" }),
    field(words.name, { name: "name", value: name, maxLength: 50 }),
    status,
    create("p", { className: "row" },
      create("button", { className: "main" }, words.join),
      server ? button(words.leave, "danger", leave) : "",
      button(words.close, "", () => dialog.close()))));
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    closeAfter(askClass("join", Object.fromEntries(new FormData(form))));
  });
  dialog.addEventListener("close", () => dialog.remove());
  dialog.append(form);
  document.body.append(dialog);
  dialog.showModal();
}

/**
 * Tells the class that the learner is on this lab, and how its check has ended. Nothing waits for that.
 * @type {(lab: string, result?: { isSolved?: boolean, rule?: string | null }) => void}
 */
export function reportToClass(lab, { isSolved, rule } = {}) {
  if (!membership.server) return;
  const withoutFailure = isSolved ? "finished" : "working";
  askClass("report", { lab, status: rule ? { failing: rule } : withoutFailure }).then(poll, () => {});
}

/** Adds the button to the header of the book. */
export function startClass() {
  if (!machine || /-(slides|notes|plan)\.html$/.test(location.pathname)) return;
  document.querySelector("header .help")?.before(opener);
  // The learner may have joined in a terminal or in another tab.
  const refresh = () => askClass("membership").then(poll, () => {});
  addEventListener("focus", refresh);
  refresh();
  setInterval(() => membership.server && !document.hidden && poll(), POLL_MS);
}
