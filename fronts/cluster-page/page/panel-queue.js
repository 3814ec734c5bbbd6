// The work queue: its queues with their numbers and rates, and the tasks of one queue by state.

import { svgElement } from "./elements.js";
import {
  PagedTable, accessTo, ago, button, changeButton, count, duration, element, facts, link, messageLine, plural,
  problemOf, repeat, searchField, shortValue, time, twoColumns, valueView,
} from "./panel-parts.js";

const PAGE_QUEUES = 50;
const PAGE_TASKS = 25;
const REFRESH_MS = 2000;
const CHART_MS = 60_000;

const STATES = {
  ready: "Ready", delayed: "Delayed", reserved: "In progress", buried: "Dead letters", completed: "Completed",
  expired: "Expired",
};
const EMPTY = {
  ready: "No task waits for a worker.", delayed: "No task waits for a time.", reserved: "No worker has a task.",
  buried: "No task has failed for good.", completed: "No task was completed lately.",
  expired: "No task has expired lately.",
};

const path = (queue) => `/queues/${encodeURIComponent(queue)}`;
const query = (queue) => `queue=${encodeURIComponent(queue)}`;
/** The payload, result or error of a task as text. */
const textOf = (value) => typeof value === "string" ? value : JSON.stringify(value);

export async function open(section, context) {
  const detail = element("div", { class: "detail" });
  const recent = new RecentNumbers();
  let [selected, prefix] = [null, ""];
  const show = async (queue) => {
    selected = new Queue(detail, context, queue, recent, () => queues.reload());
    await selected.open();
  };
  const queues = new PagedTable({
    columns: ["Queue", "Ready", "Delayed", "In progress", "Dead letters", "Put/s", "Done/s"],
    empty: "There are no such queues. Putting a task creates one.",
    load: async (after) => {
      const wanted = prefix === "" ? "" : `&prefix=${encodeURIComponent(prefix)}`;
      const next = after === null ? "" : `&after=${encodeURIComponent(after)}`;
      const page = await context.request("GET", `/queues?counts=true&limit=${PAGE_QUEUES}${wanted}${next}`);
      const counts = new Map(page.counts.map((entry) => [entry.queue, entry]));
      return { items: page.queues.map((queue) => counts.get(queue) ?? { queue }), after: page.after };
    },
    row: ({ queue, paused, stats }) => {
      const name = element("span", {}, link(queue, () => show(queue)),
        paused ? element("span", { class: "tag" }, "paused") : "");
      if (!stats) return [name, "You may not read this queue."];
      const { put, completed } = recent.add(queue, stats);
      const failed = stats.failed > 0 ? element("strong", { class: "bad" }, count(stats.failed)) : "0";
      return [name, count(stats.ready), count(stats.delayed), count(stats.processing), failed, put, completed];
    },
  });
  const search = searchField("Queues that begin with", "mail", (text) => {
    prefix = text;
    queues.reload();
  });
  const controls = element("p");
  const consumers = element("p", { class: "note" });
  context.onReport((report) => { consumers.textContent = describeConsumers(report); });
  const panel = twoColumns("Queues", [search, controls, queues.element, consumers], detail);
  panel.classList.add("wide-detail");
  section.replaceChildren(panel);
  await queues.reload();
  if ((await accessTo(context)).write) {
    controls.append(button("Put a task", () => {
      selected = null;
      putTask(detail, context, (queue) => {
        queues.reload();
        return show(queue);
      });
    }));
  }
  repeat(REFRESH_MS, async () => {
    // Further pages would disappear.
    if (queues.pages === 1) await queues.reload();
    await selected?.refreshNumbers();
  });
}

/** How many consumers wait for a task of any queue, and at which nodes. */
function describeConsumers({ nodes }) {
  const counts = nodes.filter(({ status }) => status)
    .map(({ name, metrics }) => [name, metrics.waitingConsumers?.at(-1) ?? 0]).filter(([, waiting]) => waiting > 0);
  const total = counts.reduce((sum, [, waiting]) => sum + waiting, 0);
  if (total === 0) return "No consumer waits for a task.";
  const places = counts.map(([name, waiting]) => `${count(waiting)} at ${name}`).join(", ");
  return `${plural(total, "consumer waits", "consumers wait")} for a task of any queue: ${places}.`;
}

/** The numbers of each queue since the page was opened, for up to a minute. */
class RecentNumbers {
  #samples = new Map();

  /** Adds the present numbers. Returns how many tasks were put and completed per second since the last call. */
  add(queue, { put, completed, ready, processing }) {
    const samples = this.#samples.get(queue) ?? [];
    const last = samples.at(-1);
    const now = performance.now();
    samples.push({ put, completed, ready, processing, now });
    this.#samples.set(queue, samples.filter((sample) => now - sample.now < CHART_MS));
    if (!last) return { put: "", completed: "" };
    const rate = (before, after) => {
      const perSecond = Math.max(0, (after - before) / (now - last.now) * 1000);
      return perSecond > 0 && perSecond < 10 ? perSecond.toFixed(1) : count(Math.round(perSecond));
    };
    return { put: rate(last.put, put), completed: rate(last.completed, completed) };
  }

  /** A curve with the number of tasks that wait or are in progress. */
  chart(queue) {
    const samples = this.#samples.get(queue) ?? [];
    if (samples.length < 2) return null;
    const now = samples.at(-1).now;
    const sizes = samples.map(({ ready, processing }) => ready + processing);
    const most = Math.max(...sizes, 1);
    const points = samples.map((sample, index) =>
      `${(300 - (now - sample.now) / CHART_MS * 300).toFixed(1)},${(38 - sizes[index] / most * 36).toFixed(1)}`);
    const label = "Tasks that wait or are in progress in the last minute: "
      + `now ${count(sizes.at(-1))}, at most ${count(Math.max(...sizes))}`;
    const picture = { viewBox: "0 0 300 40", preserveAspectRatio: "none", role: "img", "aria-label": label };
    return element("figure", {}, svgElement("svg", picture, svgElement("polyline", { points: points.join(" ") })),
      element("figcaption", { class: "note", "aria-hidden": "true" }, label));
  }
}

/** A form for a new task. */
function putTask(detail, context, done) {
  const message = messageLine();
  const field = (name, value) => element("input", { name, value, required: true, maxlength: 200, autocomplete: "off" });
  const [queue, type] = [field("queue", "default"), field("type", "")];
  const payload = element("textarea", { name: "payload", rows: 6, spellcheck: "false" });
  const submit = async (event) => {
    event.preventDefault();
    if (!await context.confirm(`Put a task into ${queue.value}?`, "Put")) return;
    try {
      const [name, kind] = [JSON.stringify(queue.value), JSON.stringify(type.value)];
      await context.request("POST", "/task", `{"queue":${name},"type":${kind},"payload":${asJson(payload.value)}}`);
      await done(queue.value);
    } catch (error) {
      message.className = "bad";
      message.textContent = problemOf(error);
    }
  };
  detail.replaceChildren(element("h2", {}, "New task"), element("form", { class: "edit", onsubmit: submit },
    element("label", {}, "Queue ", queue), element("label", {}, "Type ", type),
    element("label", {}, "Payload, as JSON or text ", payload), message, element("button", { class: "main" }, "Put")));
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
  #controls = element("p");
  #message = messageLine();
  #tabs = element("div", { class: "tabs", role: "group", "aria-label": "State of the tasks" });
  #list = element("div");
  #state = null;
  #mayChange = false;

  constructor(detail, context, name, recent, changed) {
    [this.#detail, this.#context, this.name, this.#recent, this.#changed] = [detail, context, name, recent, changed];
  }

  async open() {
    this.#detail.replaceChildren(element("h2", {}, this.name), this.#numbers, this.#controls, this.#message, this.#tabs,
      this.#list);
    const access = await accessTo(this.#context, this.name);
    this.#mayChange = access.read && access.write;
    const queue = await this.refreshNumbers();
    if (!queue) return;
    await this.#select(queue.stats.failed > 0 ? "buried" : queue.stats.processing > 0 ? "reserved" : "ready");
  }

  /** Reads the numbers of the queue again, and returns them. */
  async refreshNumbers() {
    if (!this.#numbers.isConnected) return null;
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
    this.#numbers.replaceChildren(this.#recent.chart(this.name) ?? "", facts([
      ["Next task has waited", oldestReadyMs === null ? null : duration(oldestReadyMs)],
      ["Lease", duration(settings.leaseMs)],
      ["Attempts", settings.maxRetries ?? "without limit"],
      ["Longest queue", settings.maxLength === null ? null : count(settings.maxLength)],
      ["Put in total", count(stats.put)], ["Failed attempts", count(stats.failures)],
      ["Leases that ran out", count(stats.timeouts)],
    ]));
    const numbers = { ready: stats.ready, delayed: stats.delayed, reserved: stats.processing, buried: stats.failed };
    const focused = this.#tabs.contains(document.activeElement) ? document.activeElement.dataset.state : null;
    this.#tabs.replaceChildren(...Object.entries(STATES).map(([state, label]) => button(
      state in numbers ? `${label} (${count(numbers[state])})` : label, () => this.#select(state),
      { "data-state": state, "aria-pressed": String(state === this.#state) })));
    this.#tabs.querySelector(`[data-state="${focused}"]`)?.focus();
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
    await this.#select(this.#state);
  }

  async #select(state) {
    this.#state = state;
    for (const tab of this.#tabs.children) tab.setAttribute("aria-pressed", String(tab.dataset.state === state));
    const isFailure = state === "buried";
    const tasks = new PagedTable({
      columns: ["Task", "Type", "Attempts", isFailure ? "Last error" : "Payload", state === "delayed" ? "Ready in"
        : state === "reserved" ? "Lease ends in" : "Created", ""],
      empty: EMPTY[state],
      load: async (after) => {
        const next = after === null ? "" : `&after=${after}`;
        const page = await this.#context.request("GET",
          `/tasks?${query(this.name)}&state=${state}&limit=${PAGE_TASKS}${next}`, undefined,
          { verbatim: ["payload", "result"] });
        return { items: page.tasks, after: page.after };
      },
      row: (task) => this.#row(task),
      details: describe,
    });
    const controls = element("p", {}, button("Refresh", () => tasks.reload()));
    if (isFailure && this.#mayChange) controls.append(" ", ...this.#controlsOfDeadLetters());
    this.#list.replaceChildren(controls, tasks.element);
    await tasks.reload();
  }

  #row(task) {
    const attempts = `${task.deliveries}${task.maxRetries ? ` of ${task.maxRetries}` : ""}`;
    const moment = { delayed: task.readyInMs, reserved: task.leaseLeftMs }[task.state];
    const retry = task.state === "buried" && this.#mayChange ? changeButton(this.#context, "Retry", {
      question: () => `Retry task ${task.id}? It gets all its attempts again.`,
      send: () => this.#context.request("POST", `/dead/${task.id}/retry`),
      message: this.#message, done: () => this.#refresh(),
    }) : null;
    return [task.id, task.type, attempts,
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
      }), " ",
      changeButton(this.#context, "Delete all", {
        question: () => `Delete all dead letters of ${this.name}? Their payloads are lost.`,
        send: () => this.#context.request("DELETE", `/dead?${query(this.name)}`),
        message: this.#message,
        done: async ({ purged }) => {
          await this.#refresh();
          say(purged, "deleted");
        },
      }),
    ];
  }
}

/** Everything about a task. */
function describe(task) {
  const attempts = task.attempts.map((attempt) => element("tr", {}, element("td", {}, attempt.delivery),
    element("td", {}, time(attempt.startedAt)), element("td", {}, duration(attempt.endedAt - attempt.startedAt)),
    element("td", {}, attempt.end), element("td", {}, attempt.error)));
  const heads = ["Attempt", "Began", "Took", "End", "Error"].map((name) => element("th", { scope: "col" }, name));
  return element("div", {},
    element("h3", {}, "Payload"), valueView(textOf(task.payload), task.payloadBase64),
    task.result === null ? null : element("div", {}, element("h3", {}, "Result"), valueView(textOf(task.result))),
    facts([["Priority", count(task.priority)], ["Lease", duration(task.leaseMs)], ["Deduplication key", task.key]]),
    attempts.length === 0 ? null : element("table", {}, element("tr", {}, ...heads), ...attempts));
}
