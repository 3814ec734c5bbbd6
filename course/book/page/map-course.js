// Where the reader is in the course: what is done, and what comes next. `src/map.rs` provides the outline.

/**
 * @typedef {{ id: string, title: string, minutes: number, tasks: string, formerTasks: string | null }} OutlinePart
 * @typedef {{ name: string, title: string, link: string }} OutlineLab
 * @typedef {{ title: string, link: string, stages: string[] }} OutlineProject
 *
 * @typedef {object} OutlineSession
 * @property {number} number
 * @property {string} title
 * @property {string} link
 * @property {string} writes What the learner writes in it.
 * @property {OutlinePart[]} parts
 * @property {(OutlineLab & { isShort: boolean })[]} labs
 * @property {{ id: string, title: string }[]} problems Its kinds of generated problems.
 *
 * @typedef {object} Outline
 * @property {{ title: string, purpose: string, sessions: OutlineSession[], project: OutlineProject }[]} systems
 * @property {(OutlineLab & { after: number, task: string })[]} moreLabs `after` is the number of a session.
 *
 * @typedef {{ session: OutlineSession, part: OutlinePart, isResumed: boolean }} NextStep
 */

/** For each kind of problem. `archipel learn` stores a limited number of ticks, and practice must not use them up. */
const MISSES_MAX = 100;

/** The outline in an element, combined with the reader's progress at this moment. */
class CourseState {
  /** @param {HTMLElement} element */
  constructor(element) {
    /** @type {import("./progress.js").ReaderProgress} */
    this.progress = Reflect.get(window, "archipelProgress");
    /** @type {Outline} */
    const { systems, moreLabs } = JSON.parse(element.dataset.course ?? "");
    this.systems = systems;
    this.moreLabs = moreLabs;
    this.sessions = systems.flatMap((system) => system.sessions);
    this.next = this.#findNextStep();
  }

  /** @param {OutlineSession} session */
  openParts(session) {
    return session.parts.filter((part) => !this.progress.hasAll(part.tasks, part.formerTasks));
  }

  /** @param {OutlineSession} session */
  isDone(session) {
    return this.openParts(session).length === 0;
  }

  /** @param {OutlineSession} session */
  hasBegun(session) {
    return this.openParts(session).length < session.parts.length;
  }

  countDone() {
    return this.sessions.filter((session) => this.isDone(session)).length;
  }

  /** The sessions of which more than half of the parts are done. */
  coveredSessions() {
    return this.sessions.filter((session) => 2 * this.openParts(session).length < session.parts.length);
  }

  problemKinds() {
    const kinds = this.sessions.flatMap((session) => session.problems);
    return [...new Map(kinds.map((kind) => [kind.id, kind])).values()];
  }

  /** The kinds of generated problems that the reader got wrong, and has not got right since. */
  missedProblems() {
    return this.problemKinds().filter(({ id }) => this.#countTicks("missed", id) > this.#countTicks("mended", id));
  }

  /**
   * Ticks are never removed, so each change between wrong and right adds one: `missed:paxos:1`, `mended:paxos:1`,
   * `missed:paxos:2` and so on.
   * @type {(kind: string, isRight: boolean) => void}
   */
  recordProblem(kind, isRight) {
    const isMissed = this.missedProblems().some(({ id }) => id === kind);
    if (isMissed !== isRight) return;
    const change = isRight ? "mended" : "missed";
    const number = this.#countTicks(change, kind) + 1;
    if (number <= MISSES_MAX) this.progress.add([`${change}:${kind}:${number}`]);
  }

  /** @type {(change: "missed" | "mended", kind: string) => number} */
  #countTicks(change, kind) {
    return this.progress.list().filter((name) => name.startsWith(`${change}:${kind}:`)).length;
  }

  /** @param {OutlineProject} project */
  countStages(project) {
    return project.stages.filter(this.progress.has).length;
  }

  /**
   * With which starter a lab was solved. That is not known for a tick of version 0.5.0.
   * @type {(lab: OutlineLab, starter: "short" | "full") => boolean}
   */
  isSolvedWith(lab, starter) {
    return this.progress.list().includes(`${lab.name}:${starter}`);
  }

  /** The session in which the reader has stopped, if their last page was one. */
  sessionOfLastPlace() {
    const page = this.progress.lastPlace()?.address.replace(/(\.html)?(#.*)?$/, ".html");
    return this.sessions.find(({ link }) => link.endsWith(`/${page}`));
  }

  /**
   * The first open part from the place where the reader has stopped. What they have skipped comes when nothing is left
   * after that place in the session, and an earlier session when nothing is left in the course.
   * @returns {NextStep | null}
   */
  #findNextStep() {
    const stoppedIn = this.sessionOfLastPlace();
    const from = stoppedIn ?? this.sessions.findLast((session) => this.hasBegun(session)) ?? this.sessions[0];
    const open = this.sessions.filter((session) => !this.isDone(session));
    const session = open.find(({ number }) => number >= from.number) ?? open.at(0);
    if (!session) return null;
    const partId = session === stoppedIn ? this.progress.lastPlace()?.address.split("#")[1] : undefined;
    const position = session.parts.findIndex(({ id }) => id === partId);
    const openParts = this.openParts(session);
    const part = openParts.find((one) => session.parts.indexOf(one) >= position) ?? openParts[0];
    return { session, part, isResumed: part.id === partId };
  }
}

/** @typedef {CourseState} Course */

Object.assign(window, { archipelReadCourse: (/** @type {HTMLElement} */ element) => new CourseState(element) });
