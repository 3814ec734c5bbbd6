// Plays a run: which step is shown, how fast time passes, and how far the cluster has run. All moments are microseconds
// of virtual time.

import { NodePanic } from "./cluster.js";

/** How far the cluster runs ahead of the moment that is shown, so that the page knows when each message arrives. */
const RUN_AHEAD = 150000;
/** How many events run before the page can draw again. */
const EVENTS_PER_REQUEST = 1500;
/** How much faster time passes while no message is in flight. */
const IDLE_SPEEDUP = 25;
/** How long each step is shown if the reader prefers no motion, in milliseconds. */
const READING_TIME = 1500;

const sleep = (ms) => new Promise((resolve) => { setTimeout(resolve, ms); });
const nextFrame = () => new Promise((resolve) => { requestAnimationFrame(resolve); });

export class Player {
  /**
   * `onOpen` is called with the properties of each new run, `onStep` with each new step, `onTime` with the moment
   * whenever it changes, and `onPanic` with the message when a node panics.
   */
  constructor(request, { onOpen, onStep, onTime, onPanic }) {
    Object.assign(this, { request, onOpen, onStep, onTime, onPanic });
    this.speed = 1 / 40;
    /** The least importance of the steps at which the reader stops: 0 routine, 1 notable, 2 turning points. */
    this.importance = 1;
    this.isPlaying = false;
    /** The number of the latest jump to another moment. Earlier jumps stop when it changes. */
    this.jump = 0;
    /** The number of the latest playback. Earlier ones stop when it changes. */
    this.playback = 0;
    this.lastTask = Promise.resolve();
    this.lastChange = Promise.resolve();
    /** How many past messages come with each step; undefined if the page draws nothing of the past. */
    this.history = undefined;
  }

  /** Stops the playback for a change of the scenario. It waits for earlier changes, because it builds on them. */
  change(task) {
    const result = this.lastChange.then(() => this.enqueue(() => {})).then(task);
    this.lastChange = result.catch(() => {});
    return result;
  }

  /** True if the last step of the run is shown. */
  get hasEnded() {
    return this.progress.isOver && this.step === this.progress.steps - 1;
  }

  /** Opens a scenario and shows a moment of it. False if the reader has jumped elsewhere meanwhile. */
  open(scenario, at = 0) {
    return this.startJump(async (isCurrent) => {
      this.setRun(await this.request("open", { scenario, language: this.language }),
        { now: 0, steps: 1, isOver: false, isThere: false });
      return this.show({ us: at }, isCurrent);
    });
  }

  /** Shows a step of a run that the cluster has opened already, for a story. */
  showRun(about, progress, step) {
    return this.startJump((isCurrent) => {
      this.setRun(about, progress);
      return this.show({ step }, isCurrent);
    });
  }

  setRun(about, progress) {
    Object.assign(this, { about, progress, step: null, node: undefined });
    this.onOpen(about);
  }

  seek(at) {
    return this.startJump((isCurrent) => this.show({ us: at }, isCurrent));
  }

  showStep(step) {
    return this.startJump((isCurrent) => this.show({ step }, isCurrent));
  }

  /** Shows the next important step, or the previous one if `by` is -1. Several calls are executed one after another. */
  stepBy(by, importance = this.importance) {
    return this.enqueue(async () => {
      const { jump } = this;
      const isCurrent = () => jump === this.jump;
      while (isCurrent()) {
        const { step } = await this.request("next", { step: this.step, by, weight: importance });
        if (step !== null) return this.show({ step }, isCurrent);
        if (by < 0) return this.show({ step: 0 }, isCurrent);
        if (this.progress.isOver) return this.show({ step: this.progress.steps - 1 }, isCurrent);
        await this.runUntil(this.progress.now + RUN_AHEAD, isCurrent);
      }
      return false;
    });
  }

  startJump(action) {
    this.jump += 1;
    const { jump } = this;
    const isCurrent = () => jump === this.jump;
    return this.enqueue(() => (isCurrent() ? action(isCurrent) : false));
  }

  /** Stops the playback, and executes a task after all earlier ones. */
  enqueue(task) {
    this.pause();
    const result = this.lastTask.then(task);
    this.lastTask = result.catch(() => {});
    return result;
  }

  /** Runs the cluster up to a moment, and a little further. */
  async runUntil(at, isCurrent = () => true) {
    if (this.progress.isOver || this.progress.now >= at + RUN_AHEAD) return;
    while (isCurrent()) {
      await this.run(at + RUN_AHEAD);
      // `now` is rounded, so only the cluster knows whether the moment is reached.
      if (this.progress.isThere || this.progress.isOver) return;
      await sleep(0);
    }
  }

  async run(until) {
    try {
      this.progress = await this.request("run", { until, events: EVENTS_PER_REQUEST, language: this.language });
    } catch (panic) {
      this.progress = { ...this.progress, isOver: true, isThere: true, found: panic.message };
      this.onPanic(panic.message);
    }
  }

  /** Changes the language of all texts. A broken guarantee that was found already is described again. */
  async changeLanguage(language) {
    this.language = language;
    if (this.progress?.found) await this.run(this.progress.now);
  }

  /** The guarantee that the run has broken, once the reader sees the moment at which that was found; null before. */
  get brokenGuarantee() {
    const { found, now } = this.progress;
    return found && this.at >= now ? found : null;
  }

  /** Runs the scenario to its end, and returns the verdict. */
  async check() {
    this.pause();
    try {
      return await this.request("whole", { language: this.language });
    } catch (panic) {
      if (!(panic instanceof NodePanic)) throw panic;
      // The panic has also ended the run that the reader watches.
      await this.open(this.about.scenario, this.at);
      return { found: panic.message, differs: null };
    }
  }

  /** Shows a step, given its number or a moment. */
  async show({ us, step }, isCurrent) {
    if (us !== undefined) await this.runUntil(us, isCurrent);
    const target = us === undefined ? { step: Math.max(0, Math.min(step, this.progress.steps - 1)) } : { us };
    const { language, node, history } = this;
    const moment = await this.request("moment", { ...target, language, node, history });
    if (!isCurrent()) return false;
    this.step = moment.step;
    this.moment = moment;
    this.at = us === undefined ? moment.at : Math.max(us, moment.at);
    this.onStep(moment);
    this.onTime(this.at);
    return true;
  }

  pause() {
    this.playback += 1;
    if (!this.isPlaying) return;
    this.isPlaying = false;
    this.onTime(this.at);
  }

  /** Plays up to a moment, or to the end of the run. False if the reader interrupts it. */
  async play(until = Infinity, prefersNoMotion = false) {
    this.pause();
    const { playback } = this;
    const isCurrent = () => playback === this.playback;
    await this.lastTask;
    if (!isCurrent()) return false;
    this.isPlaying = true;
    this.onTime(this.at);
    const hasArrived = await (prefersNoMotion ? this.playSteps(until, isCurrent) : this.animate(until, isCurrent));
    if (isCurrent()) this.pause();
    return hasArrived;
  }

  async animate(until, isCurrent) {
    let lastFrame = null;
    while (isCurrent()) {
      const frame = await nextFrame();
      const elapsed = lastFrame === null ? 0 : Math.min(100, frame - lastFrame);
      lastFrame = frame;
      if (!isCurrent()) return false;
      const by = elapsed * 1000 * this.speed;
      const fastForward = this.isIdle() ? Math.min(this.moment.until, this.at + by * IDLE_SPEEDUP) : 0;
      const at = Math.min(until, Math.max(fastForward, this.at + by));
      if (this.progress.now < at + RUN_AHEAD && !this.progress.isOver) await this.run(at + RUN_AHEAD);
      if (at >= this.moment.until && !await this.show({ us: at }, isCurrent)) return false;
      if (!isCurrent()) return false;
      this.at = at;
      this.onTime(at);
      if (at >= until) return true;
      if (this.progress.isOver && at >= this.progress.now) return until === Infinity;
    }
    return false;
  }

  /** Shows one notable step after another, slowly enough to read, without animation. */
  async playSteps(until, isCurrent) {
    while (isCurrent() && this.at < until) {
      const { step } = await this.request("next", { step: this.step, by: 1, weight: 1 });
      const next = step === null ? this.progress.now : (await this.request("moment", { step })).at;
      if (next > until) return this.show({ us: until }, isCurrent);
      if (step === null) {
        if (this.progress.isOver) return until === Infinity;
        await this.runUntil(this.progress.now + RUN_AHEAD, isCurrent);
      } else {
        if (!await this.show({ step }, isCurrent)) return false;
        await sleep(READING_TIME);
      }
    }
    return isCurrent();
  }

  /** True while no message is in flight. The nodes of the hash table are often idle for seconds. */
  isIdle() {
    const isInFlight = ({ end }) => end === null || end > this.at;
    return ["dht", "lab"].includes(this.about.system) && !this.moment.flights.some(isInFlight);
  }
}
