// The teacher's board, and at `/projector` the same without names. `src/board.rs` provides its content.

/**
 * @typedef {{ name: string, minutes: number }} Member
 * @typedef {"failing" | "working" | "finished"} Status
 * @typedef {{ status: Status, rule?: string, text?: string, count: number, members?: Member[] }} Group
 * @typedef {{ title: string, total: number, groups: Group[] }} Lab
 * @typedef {{ number: number, name: string, isPresent: boolean, lab: string | null, handIns: string[] }} Learner
 * @typedef {{ address: string, present: number, handIns: number, labs: Lab[], learners?: Learner[] }} Board
 */

const REFRESH_MS = 500;
/** A learner who has failed one rule for so long is highlighted. */
const STUCK_MINUTES = 5;

const ENGLISH = {
  title: "Class board",
  projector: "Projector view, without names",
  download: "Download hand-ins",
  join: "To join, press Class at the top of your book, and enter:",
  onlyHere: "Only this machine can join. For a class, restart with `archipel class --listen 0.0.0.0`.",
  present: "Learners:",
  selfReported: "Results are self-reported by the learners' machines, and are not grades.",
  empty: "Labs appear here as soon as a learner begins one.",
  failing: "Another failure",
  working: "Working, not checked yet",
  finished: "Finished",
  columns: ["Name", "Current lab", "Handed in", ""],
  left: "has left",
  remove: "Remove",
  confirmRemove: "Remove this learner? Their hand-ins are kept, and the name can be used from another machine.",
  noToken: "This page is for the teacher. Open the whole address that `archipel class` has printed.",
  unreachable: "The server does not respond, so this board is out of date. Start `archipel class` again.",
  failed: "The server could not do that. Check its disk and its folder.",
};
/** @type {typeof ENGLISH} */
const FRENCH = {
  title: "Tableau de la classe",
  projector: "Vue à projeter, sans les noms",
  download: "Télécharger les rendus",
  join: "Pour rejoindre la classe, cliquez sur Classe en haut de votre livre, et saisissez :",
  onlyHere: "Seule cette machine a accès. Pour une classe, relancez avec `archipel class --listen 0.0.0.0`.",
  present: "Étudiants :",
  selfReported: "Les résultats sont déclarés par les machines des étudiants : ce ne sont pas des notes.",
  empty: "Les TP apparaissent ici dès que quelqu'un en commence un.",
  failing: "Un autre échec",
  working: "En cours, pas encore vérifié",
  finished: "Terminé",
  columns: ["Nom", "TP en cours", "Rendus", ""],
  left: "a quitté la classe",
  remove: "Retirer",
  confirmRemove: "Retirer cette personne ? Ses rendus sont gardés, et son nom pourra servir sur une autre machine.",
  noToken: "Cette page est réservée à l'enseignant. Ouvrez l'adresse complète affichée par `archipel class`.",
  unreachable: "Le serveur ne répond pas : ce tableau n'est plus à jour. Relancez `archipel class`.",
  failed: "Le serveur n'y est pas parvenu. Vérifiez son disque et son dossier.",
};

const lang = (new URLSearchParams(location.search).get("lang") ?? navigator.language).startsWith("fr") ? "fr" : "en";
const texts = lang === "fr" ? FRENCH : ENGLISH;
const hasNames = location.pathname === "/board";
let token = takeToken();

/** Removes the token from the address bar, which the class may see. */
function takeToken() {
  const given = /^#token=(\w+)$/.exec(location.hash)?.[1];
  history.replaceState(null, "", location.pathname + location.search);
  try {
    if (given) localStorage.setItem("archipel-teacher", given);
    return localStorage.getItem("archipel-teacher");
  } catch {
    return given; // The browser stores nothing.
  }
}

/** Strings become text, never HTML. @type {(tag: string, fields: object, ...all: (Node | string)[]) => HTMLElement} */
function create(tag, fields, ...children) {
  const element = Object.assign(document.createElement(tag), fields);
  element.append(...children);
  return element;
}

/** @param {string} text */
const withCode = (text) => text.split("`").map((part, index) => (index % 2 ? create("code", {}, part) : part));

/** @param {unknown} request */
async function send(request) {
  const options = { method: "POST", headers: { Authorization: `Bearer ${token}` }, body: JSON.stringify(request) };
  const response = await fetch("/teacher", options).catch(() => Promise.reject(new Error(texts.unreachable)));
  if (!response.ok) throw new Error(response.status === 403 ? texts.noToken : texts.failed);
  return response;
}

/** @param {Error} error */
const showFailure = (error) => alert(error.message);

async function download() {
  const href = URL.createObjectURL(await (await send("download")).blob());
  create("a", { href, download: "hand-ins.zip" }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/** @type {(member: Member, status: Status) => HTMLElement} */
function drawMember({ name, minutes }, status) {
  const duration = minutes < 120 ? `${minutes} min` : `${Math.floor(minutes / 60)} h`;
  const className = minutes >= STUCK_MINUTES ? "member long" : "member";
  const time = status === "finished" ? "" : create("small", {}, ` ${duration}`);
  return create("span", { className }, create("bdi", {}, name), time);
}

/** @type {(group: Group, total: number) => HTMLElement} */
function drawGroup({ status, rule, text, count, members = [] }, total) {
  const bar = create("div", { className: "bar" });
  bar.style.setProperty("--share", `${(100 * count) / total}%`);
  const heading = create("p", {}, create("b", {}, rule ?? texts[status]), ...withCode(text ? ` · ${text}` : ""));
  const names = create("div", { className: "row" }, ...members.map((member) => drawMember(member, status)));
  const number = create("b", { className: "count" }, `${count}`);
  return create("div", { className: `group ${status}` }, number, bar, create("div", {}, heading, names));
}

/** @param {Lab[]} labs */
function drawLabs(labs) {
  if (labs.length === 0) return [create("p", { className: "card soft" }, texts.empty)];
  return labs.map(({ title, total, groups }) => create("section", { className: "card" },
    create("h2", {}, title), ...groups.map((group) => drawGroup(group, total))));
}

/** @param {Learner[]} learners */
function drawLearners(learners) {
  if (learners.length === 0) return [];
  const rows = learners.toSorted((one, other) => one.name.localeCompare(other.name, lang)).map((learner) => {
    const onclick = () => {
      if (confirm(`${learner.name}\n${texts.confirmRemove}`)) send({ remove: learner.number }).catch(showFailure);
    };
    const remove = create("button", { className: "danger", onclick }, texts.remove);
    const lab = learner.isPresent ? (learner.lab ?? "") : texts.left;
    const cells = [learner.name, lab, learner.handIns.join(", "), remove];
    return create("tr", {}, ...cells.map((cell) => create("td", {}, cell)));
  });
  const head = create("tr", {}, ...texts.columns.map((title) => create("th", {}, title)));
  return [create("section", { className: "card" }, create("table", {}, head, ...rows))];
}

/** @param {{ address: string, present: number }} board */
function drawJoin({ address, present }) {
  const isLocal = /^(127\.|\[::1\])/.test(address);
  return [create("section", { className: "card join" },
    create("p", {}, texts.join),
    create("p", { id: "address" }, address),
    isLocal ? create("p", { className: "bad" }, ...withCode(texts.onlyHere)) : "",
    create("p", { className: "soft" }, `${texts.present} ${present} · ${texts.selfReported}`))];
}

/** @type {Map<string, string>} */
const drawn = new Map();

/**
 * Redraws a part of the page only if it has changed, so that it keeps the focus and the selection.
 * @type {<T>(id: string, content: T, draw: (content: T) => (Node | string)[]) => void}
 */
function update(id, content, draw) {
  const json = JSON.stringify(content);
  if (drawn.get(id) !== json) document.getElementById(id)?.replaceChildren(...draw(content));
  drawn.set(id, json);
}

async function refresh() {
  try {
    /** @type {Board} */
    const { address, present, handIns, labs, learners = [] } = await (await send({ board: { lang, hasNames } })).json();
    update("join", { address, present }, drawJoin);
    update("labs", labs, drawLabs);
    update("learners", learners, drawLearners);
    update("download", `${texts.download} (${handIns})`, withCode);
    update("problem", "", () => []);
  } catch (error) {
    update("problem", /** @type {Error} */ (error).message, withCode);
  }
  setTimeout(refresh, REFRESH_MS);
}

document.documentElement.lang = lang;
document.title = `${hasNames ? texts.title : texts.projector} · archipel`;
document.body.classList.toggle("projector", !hasNames);
if (hasNames) {
  document.body.append(create("header", {},
    create("h1", {}, texts.title),
    create("a", { href: `/projector?lang=${lang}`, target: "_blank" }, texts.projector),
    create("button", { id: "download", onclick: () => download().catch(showFailure) }, texts.download)));
}
const parts = ["join", "labs", "learners"].map((id) => create("div", { id }));
document.body.append(create("main", {}, create("div", { id: "problem", role: "alert" }), ...parts));
addEventListener("hashchange", () => {
  token = takeToken();
});
refresh();
