// The work queue: its queues with their numbers and rates, and the tasks of one queue by state.

import { Chart } from "./chart.js";
import { consumersCard } from "./consumers.js";
import {
  PagedTable, accessTo, ago, button, changeButton, count, detailHead, detailPane, duration, editForm, element, facts,
  headOf, labelled, link, messageLine, plural, problemOf, repeat, searchField, shortValue, showForm, time, toolbar,
  twoColumns, valueView,
} from "./panel-parts.js";
import { hrefOf, navigate, onSelection } from "./route.js";
import { COUNT } from "./units.js";

const PAGE_QUEUES = 50;
const PAGE_TASKS = 25;
const REFRESH_MS = 2000;
const CHART_S = 60;
/** The fields of a task that are shown exactly as they were sent. */
const AS_SENT = { verbatim: ["payload", "result"] };

const STATES = {
  ready: "Ready", delayed: "Delayed", reserved: "Reserved", dead: "Dead letters", completed: "Completed",
  expired: "Expired",
};
const EMPTY = {
  ready: "No task waits for a worker.", delayed: "No task waits for a time.", reserved: "No worker has a task.",
  dead: "There are no dead letters.", completed: "No task was completed lately.",
  expired: "No task has expired lately.",
};

/** The routes of tasks call a dead letter `buried`, as beanstalkd does. */
const stateOf = ({ state }) => (state === "buried" ? "dead" : state);

const path = (queue) => `/queues/${encodeURIComponent(queue)}`;
const query = (queue) => `queue=${encodeURIComponent(queue)}`;
/** The payload, result or error of a task as text. */
const textOf = (value) => typeof value === "string" ? value : JSON.stringify(value);

export async function open(section, context) {
  const detail = detailPane("Select a queue to see its tasks.");
  const recent = new RecentNumbers();
  let [selected, prefix] = [null, ""];
  const queues = new PagedTable({
    columns: ["Queue", "#Ready", "#Delayed", "#Reserved", "#Dead", "#Put/s", "#Done/s"],
    empty: "There are no such queues. Putting a task creates one.",
    load: async (after) => {
      const wanted = prefix === "" ? "" : `&prefix=${encodeURIComponent(prefix)}`;
      const next = after === null ? "" : `&after=${encodeURIComponent(after)}`;
      const page = await context.request("GET", `/queues?counts=true&limit=${PAGE_QUEUES}${wanted}${next}`);
      const counts = new Map(page.counts.map((entry) => [entry.queue, entry]));
      return { items: page.queues.map((queue) => counts.get(queue) ?? { queue }), after: page.after };
    },
    row: ({ queue, paused, stats }) => {
      const name = element("span", {}, link(queue, { queue }), " ",
        paused ? element("span", { class: "tag" }, "paused") : "");
      if (!stats) return [name, "You may not read this queue."];
      const { put, completed } = recent.add(queue, stats);
      const failed = stats.failed > 0 ? element("strong", { class: "bad" }, count(stats.failed)) : "0";
      return [name, count(stats.ready), count(stats.delayed), count(stats.processing), failed, put, completed];
    },
  });
  const search = searchField("Queues that begin with", "Prefix, such as mail", (text) => {
    prefix = text;
    queues.reload();
  });
  const [controls, consumers] = [toolbar("Queues"), consumersCard(context)];
  section.replaceChildren(twoColumns([controls, search, queues.element], detail, consumers.card));
  const changed = () => queues.reload();
  onSelection(detail, (parameters) => {
    const [queue, task, state] = ["queue", "task", "state"].map((name) => parameters.get(name));
    if (task === null && queue !== null && selected?.name === queue && selected.isShown) {
      selected.select(state);
      return;
    }
    detail.replaceChildren();
    selected = task === null && queue !== null ? new Queue(detail, context, queue, recent, changed) : null;
    selected?.open(state);
    if (task !== null) showTask(detail, context, task, changed);
  });
  await Promise.all([queues.reload(), consumers.reload()]);
  if ((await accessTo(context)).write) {
    const put = () => putTask(detail, context, selected?.name ?? "default", changed);
    controls.append(button("Put a task", put, { class: "main" }));
  }
  repeat(detail, REFRESH_MS, async () => {
    // Further pages would disappear.
    if (queues.pages === 1) await queues.reload();
    await selected?.refreshNumbers();
  });
  repeat(detail, REFRESH_MS, consumers.reload);
}

/** The numbers of each queue since the page was opened, for up to a minute. */
class RecentNumbers {
  #samples = new Map();

  /** Adds the present numbers. Returns how many tasks were put and completed per second since the last call. */
  add(queue, { put, completed, ready, processing }) {
    const samples = this.#samples.get(queue) ?? [];
    const last = samples.at(-1);
    const now = Date.now();
    samples.push({ put, completed, ready, processing, now });
    this.#samples.set(queue, samples.filter((sample) => now - sample.now < CHART_S * 1000));
    if (!last) return { put: "", completed: "" };
    const rate = (before, after) => {
      const perSecond = Math.max(0, (after - before) / (now - last.now) * 1000);
      return perSecond > 0 && perSecond < 10 ? perSecond.toFixed(1) : count(Math.round(perSecond));
    };
    return { put: rate(last.put, put), completed: rate(last.completed, completed) };
  }

  /** The tasks that are ready and reserved, for a chart. */
  plot(queue) {
    const toS = Math.floor(Date.now() / 1000);
    const samples = (this.#samples.get(queue) ?? [])
      .map((sample) => ({ ...sample, atS: Math.floor(sample.now / 1000) }))
      .filter(({ atS }) => atS >= toS - CHART_S);
    const series = [["ready", "ready"], ["reserved", "processing"]].map(([name, field]) =>
      ({ name, values: new Map(samples.map((sample) => [sample.atS, sample[field]])) }));
    return { series, fromS: toS - CHART_S, toS, gapS: 3 * REFRESH_MS / 1000, marks: [] };
  }
}

/** A form for a new task. */
function putTask(detail, context, queueName, changed) {
  const field = (name, value) => element("input", { name, value, required: true, maxlength: 200, autocomplete: "off" });
  const [queue, type] = [field("queue", queueName), field("type", "")];
  const payload = element("textarea", { name: "payload", rows: 6, spellcheck: "false" });
  const fields = [labelled("Queue", queue), labelled("Type", type), labelled("Payload, as JSON or text", payload)];
  showForm(detail, "New task", editForm(context, "Put", fields, {
    question: () => `Put a task into ${queue.value}?`,
    send: () => {
      const [name, kind] = [JSON.stringify(queue.value), JSON.stringify(type.value)];
      return context.request("POST", "/task", `{"queue":${name},"type":${kind},"payload":${asJson(payload.value)}}`);
    },
    done: () => {
      changed();
      navigate(hrefOf("data", { queue: queue.value, state: "ready" }));
    },
  }));
  type.focus();
}

/** JSON exactly as it was typed, and anything else as a JSON string. */
function asJson(text) {
  try {
    JSON.parse(text);
    return text;
  } catch {
    return JSON.stringify(text);
  }
}

/** A queue and its tasks. */
class Queue {
  #context;
  #recent;
  #changed;
  #detail;
  #numbers = element("div");
  #controls = element("span");
  #chart = new Chart("Tasks", COUNT);
  #message = messageLine();
  #tabs = element("nav", { class: "tabs", "aria-label": "State of the tasks" });
  #list = element("div");
  #state = null;
  #mayChange = false;

  constructor(detail, context, name, recent, changed) {
    [this.#detail, this.#context, this.name, this.#recent, this.#changed] = [detail, context, name, recent, changed];
  }

  get isShown() {
    return this.#numbers.isConnected;
  }

  /** Shows the tasks in `state`, or those that need attention if that is null. */
  async open(state) {
    this.#detail.replaceChildren(detailHead(this.name, {}, this.#controls), this.#numbers, this.#chart.element,
      this.#message, this.#tabs, this.#list);
    const access = await accessTo(this.#context, this.name);
    this.#mayChange = access.read && access.write;
    const queue = await this.refreshNumbers();
    if (!queue) return;
    this.#state = queue.stats.failed > 0 ? "dead" : queue.stats.processing > 0 ? "reserved" : "ready";
    await this.select(state);
  }

  /** Reads the numbers of the queue again, and returns them. */
  async refreshNumbers() {
    if (!this.isShown) return null;
    try {
      const queue = await this.#context.request("GET", path(this.name), undefined, { quiet: true });
      this.#draw(queue);
      return queue;
    } catch (error) {
      this.#numbers.replaceChildren(element("p", { class: error.status === 404 ? "note" : "bad" }, problemOf(error)));
      return null;
    }
  }

  #draw({ paused, stats, settings, oldestReadyMs }) {
    this.#chart.draw(this.#recent.plot(this.name));
    this.#numbers.replaceChildren(facts([
      ["Oldest ready", oldestReadyMs === null ? null : duration(oldestReadyMs)],
      ["Lease", duration(settings.leaseMs)],
      ["Max attempts", settings.maxRetries ?? "unlimited"],
      ["Max length", settings.maxLength === null ? null : count(settings.maxLength)],
      ["Put in total", count(stats.put)], ["Failed attempts", count(stats.failures)],
      ["Expired leases", count(stats.timeouts)],
    ]));
    const numbers = { ready: stats.ready, delayed: stats.delayed, reserved: stats.processing, dead: stats.failed };
    const focused = this.#tabs.contains(document.activeElement) ? document.activeElement.dataset.state : null;
    this.#tabs.replaceChildren(...Object.entries(STATES).map(([state, label]) => element("a",
      { href: hrefOf("data", { queue: this.name, state }), "data-state": state,
        "aria-current": state === this.#state && "true" },
      state in numbers ? `${label} (${count(numbers[state])})` : label)));
    this.#tabs.querySelector(`[data-state="${focused}"]`)?.focus({ preventScroll: true });
    if (this.#mayChange && this.#controls.dataset.paused !== String(paused)) this.#drawControls(paused);
  }

  #drawControls(paused) {
    this.#controls.dataset.paused = paused;
    const action = paused ? "resume" : "pause";
    this.#controls.replaceChildren(changeButton(this.#context, paused ? "Resume" : "Pause", {
      question: () => paused ? `Let workers take tasks from ${this.name} again?`
        : `Pause ${this.name}? Workers get no tasks from it until it is resumed.`,
      send: () => this.#context.request("POST", `${path(this.name)}/${action}`),
      message: this.#message, done: () => this.#refresh(),
    }));
  }

  async #refresh() {
    this.#changed();
    await this.refreshNumbers();
    await this.select(this.#state);
  }

  async select(wanted) {
    const state = Object.hasOwn(STATES, wanted) ? wanted : this.#state ?? "ready";
    this.#state = state;
    for (const tab of this.#tabs.children) tab.ariaCurrent = tab.dataset.state === state ? "true" : null;
    const isFailure = state === "dead";
    const tasks = new PagedTable({
      columns: ["Task", "Type", "Attempts", isFailure ? "Last error" : "Payload", state === "delayed" ? "Ready in"
        : state === "reserved" ? "Lease ends in" : "Created", ""],
      empty: EMPTY[state],
      load: async (after) => {
        const next = after === null ? "" : `&after=${after}`;
        const page = await this.#context.request("GET",
          `/tasks?${query(this.name)}&state=${isFailure ? "buried" : state}&limit=${PAGE_TASKS}${next}`, undefined,
          AS_SENT);
        return { items: page.tasks, after: page.after };
      },
      row: (task) => this.#row(task),
    });
    const controls = element("p", { class: "row" }, button("Refresh", () => tasks.reload()));
    if (isFailure && this.#mayChange) controls.append(...this.#controlsOfDeadLetters());
    this.#list.replaceChildren(controls, tasks.element);
    await tasks.reload();
  }

  #row(task) {
    const moment = { delayed: task.readyInMs, reserved: task.leaseLeftMs }[task.state];
    const retry = task.state === "buried" && this.#mayChange
      ? retryButton(this.#context, task, this.#message, () => this.#refresh()) : null;
    return [link(task.id, { queue: this.name, task: task.id }), task.type, attemptsOf(task),
      task.state === "buried" ? shortValue(task.error ?? "") : shortValue(textOf(task.payload), task.payloadBase64),
      moment === undefined ? ago(task.createdAt) : duration(moment), retry];
  }

  #controlsOfDeadLetters() {
    const say = (number, what) => { this.#message.textContent = `${plural(number, "task")} ${what}.`; };
    return [
      changeButton(this.#context, "Retry all", {
        question: () => `Retry all dead letters of ${this.name}?`,
        send: () => this.#context.request("POST", `/dead/retry?${query(this.name)}`),
        message: this.#message,
        done: async ({ retried }) => {
          await this.#refresh();
          say(retried, "will be tried again");
        },
      }),
      changeButton(this.#context, "Delete all", {
        question: () => `Delete all dead letters of ${this.name}? Their payloads are lost.`,
        send: () => this.#context.request("DELETE", `/dead?${query(this.name)}`),
        message: this.#message, isDestructive: true,
        done: async ({ purged }) => {
          await this.#refresh();
          say(purged, "deleted");
        },
      }),
    ];
  }
}

const attemptsOf = ({ deliveries, maxRetries }) => `${deliveries}${maxRetries ? ` of ${maxRetries}` : ""}`;

const retryButton = (context, { id }, message, done) => changeButton(context, "Retry", {
  question: () => `Retry task ${id}? It gets all its attempts again.`,
  send: () => context.request("POST", `/dead/${id}/retry`), message, done,
});

/** Everything about a task. */
async function showTask(detail, context, id, changed) {
  const [message, content, route] = [messageLine(), element("div"), `/task/${encodeURIComponent(id)}`];
  const again = () => Promise.all([changed(), showTask(detail, context, id, changed)]);
  detail.replaceChildren(detailHead(`Task ${id}`, {}), message, content);
  const task = await context.request("GET", route, undefined, AS_SENT)
    .catch((error) => { message.textContent = problemOf(error); });
  if (!task || !content.isConnected) return;
  const list = { queue: task.queue, state: stateOf(task) };
  const controls = detailHead(`Task ${id}`, list, button("Refresh", again));
  detail.firstChild.replaceWith(controls);
  const ends = { buried: "dead letter" };
  const attempts = task.attempts.map((attempt) => element("tr", {}, ...[attempt.delivery, time(attempt.startedAt),
    duration(attempt.endedAt - attempt.startedAt), ends[attempt.end] ?? attempt.end, attempt.error]
    .map((cell) => element("td", {}, cell))));
  const history = element("table", {}, element("tr", {}, ...headOf("Attempt", "Began", "Took", "End", "Error")),
    ...attempts);
  const state = element("span", { class: list.state === "dead" ? "tag bad" : "tag" }, list.state);
  content.append(facts([["Queue", link(task.queue, list)], ["State", state], ["Type", task.type],
    ["Attempts", attemptsOf(task)], ["Priority", count(task.priority)], ["Lease", duration(task.leaseMs)],
    ["Created", ago(task.createdAt)], ["Deduplication key", task.key]]),
  element("h3", {}, "Payload"), valueView(textOf(task.payload), task.payloadBase64),
  ...(task.result === null ? [] : [element("h3", {}, "Result"), valueView(textOf(task.result))]),
  ...(attempts.length === 0 ? [] : [element("h3", {}, "Attempts"), element("div", { class: "scroll" }, history)]));
  const access = await accessTo(context, task.queue);
  if (!access.read || !access.write || !["ready", "delayed", "dead"].includes(list.state)) return;
  if (list.state === "dead") controls.append(retryButton(context, task, message, again));
  controls.append(changeButton(context, "Delete", {
    question: () => `Delete task ${id}? Its payload is lost.`, isDestructive: true, message,
    send: () => context.request("DELETE", route),
    done: () => {
      changed();
      navigate(hrefOf("data", list));
    },
  }));
}
