// A cluster as a figure in another page: the picture, a sentence, and the controls that this page requests.
// docs/play.md has an example. The address is that of a run, with these parameters:
//
//   controls=play,step,time,faults,break   the visible controls; with `break`, nodes, links and messages can be clicked
//   theme=dark  lang=fr  speed=0.025  play=1  until=2000
//
// The other page can post these messages:
//
//   {type: "archipel-question", text, answers, right, until}   asks; the response is archipel-answer {answer, isRight}
//   {type: "archipel-play", until}                             plays up to a moment, in milliseconds
//   {type: "archipel-check"}                                   runs the scenario to its end and checks it; the response
//                                                              is archipel-verdict {found, differs, hasActions}
//
// It receives archipel-ready at the start, and archipel-action {at} after each action of the reader. All messages to
// the other page contain the scenario.

import { FAULTS, openActions } from "./actions.js";
import { parseHash } from "./address.js";
import { openCluster } from "./cluster.js";
import { button, element } from "./elements.js";
import { Picture } from "./picture.js";
import { Player } from "./player.js";
import { currentLanguage, setLanguage, texts } from "./texts.js";
import { drawVerdict } from "./verdict.js";

const byId = (id) => document.getElementById(id);
const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");
const parameters = parseHash(location.hash);
const controls = new Set((parameters.controls ?? "play,step,time").split(","));
/** The moment at which the figure stops, in microseconds. Readers can continue from there. */
const end = parameters.until ? Number(parameters.until) * 1000 : Infinity;

let request, player, picture;

const postToParent = (type, fields) => {
  if (parent !== window) parent.postMessage({ type, scenario: player.about.scenario, ...fields }, "*");
};

function onStep(moment) {
  picture.show(moment);
  if (moment.weight > 0 || !player.isPlaying) byId("caption").textContent = moment.says;
}

function onTime(now) {
  picture.move(now);
  drawVerdict(byId("verdict"), player.brokenGuarantee);
  const slider = byId("time");
  if (slider) slider.value = now;
  const playButton = byId("play");
  if (playButton) playButton.textContent = player.isPlaying ? texts().pause : texts().play;
}

const play = (until = player.at < end ? end : Infinity) => player.play(until, reducedMotion.matches);
const togglePlay = () => (player.isPlaying ? player.pause() : play());

/** The runs before each action of the reader, with the moments at which they were left. */
const earlierRuns = [];

async function performAction(action) {
  const { scenario, at } = await request("action", { step: player.step, action });
  earlierRuns.push({ scenario: player.about.scenario, at: player.at });
  byId("undo").hidden = false;
  await player.open(scenario, at);
  postToParent("archipel-action", { at: at / 1000 });
  // Pages that were written for earlier versions listen for this name.
  postToParent("archipel-deed", { at: at / 1000 });
  play();
}

/** Returns to the moment before the last action, in a run without it. */
async function undoAction() {
  const { scenario, at } = earlierRuns.pop();
  byId("undo").hidden = earlierRuns.length === 0;
  await player.open(scenario, at);
}

function selectTarget(target) {
  if (!controls.has("break")) return;
  player.pause();
  openActions(byId("dialog"), target, player.moment, player.about.system, performAction);
}

async function causeFault(name) {
  player.pause();
  // The last action may still be opening its scenario.
  await player.lastTask;
  const actions = FAULTS[name].actions(player.moment);
  if (actions.length > 0) await performAction(actions.join());
}

function drawControls() {
  const control = (id, label, name, onclick) => button(label, onclick, { id, "aria-label": name, title: name });
  const ifRequested = (name, ...elements) => (controls.has(name) ? elements : []);
  const [min, max] = end === Infinity ? [0, player.about.end] : [parameters.at, end];
  const slider = element("input", { id: "time", type: "range", min, max, step: "any",
    "aria-label": texts().time, oninput: (event) => player.seek(Number(event.target.value)) });
  byId("transport").replaceChildren(
    ...ifRequested("step", control("back", "◀", texts().stepBack, () => player.stepBy(-1))),
    ...ifRequested("play", control("play", texts().play, texts().playKey, togglePlay)),
    ...ifRequested("step", control("forward", "▶", texts().stepForward, () => player.stepBy(1))),
    control("undo", "↶", texts().undo, undoAction),
    ...ifRequested("time", slider),
    ...ifRequested("faults", ...Object.keys(FAULTS).map((name) =>
      button(texts().faults[name], () => causeFault(name)))));
  byId("undo").hidden = earlierRuns.length === 0;
}

/** Asks a question of the other page. After the answer, the run continues until `until`, in milliseconds. */
function drawQuestion({ text, answers = [], right, until }) {
  const buttons = answers.map((answer, chosen) => button(answer, async () => {
    buttons.forEach((one, index) => {
      one.disabled = true;
      if (index === right) one.className = "right";
      else if (index === chosen) one.className = "wrong";
    });
    postToParent("archipel-answer", { answer: chosen, isRight: chosen === right });
    if (until) await play(until * 1000);
  }));
  byId("question").hidden = false;
  byId("question").replaceChildren(element("p", { class: "question" }, `${text}`),
    element("div", { class: "answers" }, ...buttons));
}

/** Runs the scenario to its end. `differs` is the first effect of a bug in the code, if the scenario has a mutant. */
async function checkScenario() {
  const { found, differs } = await player.check();
  postToParent("archipel-verdict", { found, differs, hasActions: player.about.scenario.includes("--actions") });
}

const MESSAGES = {
  "archipel-question": drawQuestion,
  "archipel-play": ({ until }) => play(until * 1000),
  "archipel-check": checkScenario,
};

addEventListener("message", ({ source, data }) => {
  if (source === parent && player) MESSAGES[data?.type]?.(data);
});

async function start() {
  setLanguage(parameters.lang || (navigator.language || "en").slice(0, 2));
  if (parameters.theme) document.documentElement.dataset.theme = parameters.theme;
  request = await openCluster();
  player = new Player(request, { onStep, onTime, onOpen: (about) => picture.open(about.clients),
    onPanic: (message) => { byId("caption").textContent = message; } });
  player.language = currentLanguage();
  player.speed = Number(parameters.speed) || player.speed;
  picture = new Picture(byId("stage"), selectTarget);
  await player.open(parameters.scenario || "--seed 7 --no-faults --nodes 3", parameters.at);
  drawControls();
  document.body.classList.add("ready");
  postToParent("archipel-ready", {});
  if (!parameters.play) return;
  await comeIntoView();
  play();
}

/** Waits until the figure can be seen: otherwise, the run would be over before anybody looks at it. */
function comeIntoView() {
  return new Promise((resolve) => {
    const observer = new IntersectionObserver((entries) => {
      if (!entries.some(({ isIntersecting }) => isIntersecting)) return;
      observer.disconnect();
      resolve();
    }, { threshold: 0.7 });
    observer.observe(byId("stage"));
  });
}

start().catch((error) => { byId("caption").textContent = `${texts().startFailed} ${error.message}`; });
