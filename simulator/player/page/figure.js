// A cluster as a figure in another page: the picture, a sentence, and the controls that this page requests.
// docs/play.md has an example. The address is that of a run, with these parameters:
//
//   controls=play,step,time,faults,break   the visible controls; with `break`, nodes, links and messages can be clicked
//   view=logs                              what is drawn; views.js lists the views
//   theme=dark  lang=fr  speed=0.025  play=1  until=2000
//
// The other page can post these messages:
//
//   {type: "archipel-question", text, answers, right, until}   asks; the response is archipel-answer {answer, isRight}
//   {type: "archipel-play", until}                             plays up to a moment, in milliseconds
//   {type: "archipel-check"}                                   runs the scenario to its end and checks it; the response
//                                                              is archipel-verdict {found, differs, hasActions}
//
// It receives archipel-ready at the start, archipel-action {at} after each action of the reader, and archipel-height
// {height} with the height that the figure needs. All messages to the other page contain the scenario.

import { FAULTS, openActions, planFault } from "./actions.js";
import { parseHash } from "./address.js";
import { moveCountdowns } from "./board-parts.js";
import { openCluster } from "./cluster.js";
import { button, element } from "./elements.js";
import { Picture } from "./picture.js";
import { Player } from "./player.js";
import { MESSAGES_DRAWN, SpaceTime } from "./space-time.js";
import { currentLanguage, setLanguage, texts } from "./texts.js";
import { drawVerdict } from "./verdict.js";
import { findView, plainCaption } from "./views.js";

const byId = (id) => document.getElementById(id);
const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");
const parameters = parseHash(location.hash);
const controls = new Set((parameters.controls ?? "play,step,time").split(","));
/** The moment at which the figure stops, in microseconds. Readers can continue from there. */
const end = parameters.until ? Number(parameters.until) * 1000 : Infinity;

/** How long a reader watches a space-time diagram fill if the figure has no end, in microseconds of real time. */
const DIAGRAM_TIME = 5000000;

let request, player, picture, view;
/** The step whose sentence is shown. */
let captionStep;
/** The runs before each action of the reader, with the moments at which they were left. */
const earlierRuns = [];
/** The size that the other page was last told. */
let reported = { width: 0, height: 0 };

const postToParent = (type, fields) => {
  if (parent !== window) parent.postMessage({ type, scenario: player.about.scenario, ...fields }, "*");
};

function onOpen(about) {
  view ??= findView(parameters.view, about.system);
  byId("board").hidden = !view.drawBoard;
  picture ??= parameters.view === "messages" ? new SpaceTime(byId("stage"), selectTarget, diagramPeriod())
    : new Picture(byId("stage"), selectTarget, view);
  picture.open(about);
  captionStep = undefined;
}

/** What a space-time diagram shows at first. It includes a little of the past, so that it never begins empty. */
function diagramPeriod() {
  const { at } = parameters;
  const hasEnd = end > at && end < Infinity;
  const length = hasEnd ? end - at : DIAGRAM_TIME * player.speed;
  return [Math.max(0, at - length * (hasEnd ? 0.1 : 0.4)), at + length * (hasEnd ? 1.02 : 0.6)];
}

function onStep(moment) {
  const isNoticeOutdated = byId("notice").textContent === texts().impossibleFaults.crashLeader
    && FAULTS.crashLeader.actions(moment).length > 0;
  if (isNoticeOutdated) byId("notice").textContent = "";
  if (view.drawBoard) byId("board").replaceChildren(...view.drawBoard(moment, byId("board").clientWidth));
  picture.show(moment);
  showCaption(moment);
}

/** Shows the sentence of the last notable step: that of a heartbeat would not explain the picture. */
async function showCaption(moment) {
  const { step } = moment.weight > 0 ? moment : await request("next", { step: moment.step, by: -1, weight: 1 });
  if (step === captionStep) return;
  captionStep = step;
  // The step no longer exists if another run has been opened meanwhile.
  const notable = step === moment.step ? moment
    : await request("moment", { step, language: player.language }).catch(() => moment);
  if (step === captionStep) byId("caption").textContent = view.isPlain ? plainCaption(notable) : notable.says;
}

/** Tells the other page how high the frame should be. At one width it only grows, so that the page does not jitter. */
function reportHeight() {
  const bottom = (id) => byId(id).getBoundingClientRect().bottom + document.body.scrollTop + scrollY;
  const scene = parameters.view ? Math.max(bottom("stage"), bottom("board"))
    : byId("scene").offsetTop + picture.wantedHeight;
  const padding = Number.parseFloat(getComputedStyle(document.body).paddingBottom);
  const height = Math.ceil(scene + bottom("transport") - bottom("scene") + padding);
  if (innerWidth === reported.width && height <= reported.height) return;
  reported = { width: innerWidth, height };
  postToParent("archipel-height", { height });
}

function followSize() {
  const observer = new ResizeObserver(reportHeight);
  for (const part of [...document.body.children, byId("stage"), byId("board")]) observer.observe(part);
  reportHeight();
  addEventListener("resize", () => {
    onStep(player.moment);
    onTime(player.at);
  });
}

function onTime(now) {
  picture.move(now);
  moveCountdowns(byId("board"), now);
  drawVerdict(byId("verdict"), player.brokenGuarantee);
  const slider = byId("time");
  if (slider) Object.assign(slider, { max: Math.max(Number(slider.max), now), value: now });
  const playButton = byId("play");
  const label = player.isPlaying ? texts().pause : texts().play;
  if (playButton && playButton.textContent !== label) playButton.textContent = label;
}

/** The figure's end belongs to its own run. After an action, the reader decides when to stop. */
const nextStop = () => (earlierRuns.length === 0 && player.at < end ? end : Infinity);
const play = (until = nextStop()) => player.play(until, reducedMotion.matches);

async function togglePlay() {
  byId("notice").textContent = "";
  if (player.isPlaying) return player.pause();
  if (player.hasEnded) await player.seek(parameters.at);
  return play();
}

/** Continues with the run that `plan` returns. Time passes even if it returns none, and `refusal` then says why. */
const changeRun = (plan, refusal) => player.change(async () => {
  if (player.hasEnded) {
    byId("notice").textContent = texts().runHasEnded;
    return;
  }
  const { scenario, at } = await plan();
  byId("notice").textContent = scenario ? "" : refusal;
  if (scenario) {
    earlierRuns.push({ scenario: player.about.scenario, at: player.at });
    byId("undo").hidden = false;
    await player.open(scenario, at);
    postToParent("archipel-action", { at: at / 1000 });
    // Pages that were written for earlier versions listen for this name.
    postToParent("archipel-deed", { at: at / 1000 });
  }
  play();
}).catch((error) => { byId("notice").textContent = error.message; });

/**
 * The run with an action. It takes place at the moment that is shown, not at the last step before it: a pause would
 * otherwise have no length if nothing happens during it.
 */
async function planAction(action) {
  const delay = Math.floor(player.at - player.moment.at);
  const { scenario, at } = await request("action", { step: player.step, action: `${delay / 1000}:${action}` });
  return { scenario, at: at + delay };
}

const causeFault = (name) => changeRun(() => planFault(name, request, player.moment), texts().impossibleFaults[name]);

/** Returns to the moment before the last action, in a run without it. */
const undoAction = () => player.change(async () => {
  const earlier = earlierRuns.pop();
  byId("undo").hidden = earlierRuns.length === 0;
  byId("notice").textContent = "";
  if (earlier) await player.open(earlier.scenario, earlier.at);
});

/** Opens the dialog of a target. Time stands still only while it is open. */
function selectTarget(target) {
  if (!controls.has("break")) return;
  const dialog = byId("dialog");
  dialog.onclose = player.isPlaying ? () => play() : null;
  player.pause();
  openActions(dialog, target, player.moment, player.about.system, (action) => {
    dialog.onclose = null;
    changeRun(() => planAction(action));
  }, view.isPlain);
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
    ...ifRequested("faults", element("div", { class: "faults" }, ...Object.keys(FAULTS).map((name) =>
      button(texts().faults[name], () => causeFault(name))))));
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
  player = new Player(request, { onStep, onTime, onOpen,
    onPanic: (message) => { byId("caption").textContent = message; } });
  player.language = currentLanguage();
  player.speed = Number(parameters.speed) || player.speed;
  if (parameters.view) {
    document.body.dataset.view = parameters.view;
    player.history = parameters.view === "messages" ? MESSAGES_DRAWN : 0;
  }
  await player.open(parameters.scenario || "--seed 7 --no-faults --nodes 3", parameters.at);
  drawControls();
  followSize();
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
