// The tasks of the labs `work-queue` and `durable-queue` by their state, and a producer and a worker to play by hand.

import { currentNode } from "./connection.js";
import { button, element } from "./elements.js";
import { ask } from "./exchanges.js";
import { askQuietly, form, nameTag, say, showChildren, table, toText } from "./parts.js";

/** @typedef {{ task: string, workers: (string | null)[], lease_ms: number }} Task */

const LEASE_MS = 5000;
/** The lists of `GET /tasks`, with their titles. */
const COLUMNS = [
  ["waiting", say("Waiting", "En attente")],
  ["leased", say("Leased", "Prêtées")],
  ["done", say("Done", "Terminées")],
  ["rescued", say("Done after a lease expired", "Terminées après un bail expiré")],
];

/**
 * A task with its workers. Those whose lease has expired are struck out.
 * @type {(task: Task, state: string) => HTMLElement}
 */
function card({ task, workers, lease_ms }, state) {
  const tags = workers.flatMap((worker, index) => {
    const tag = nameTag(worker ?? say("no name", "sans nom"));
    return state === "waiting" || index < workers.length - 1 ? [element("s", {}, tag), " → "] : [tag];
  });
  const seconds = Math.ceil(lease_ms / 1000);
  const left = say(`The lease ends in ${seconds} s`, `Le bail expire dans ${seconds} s`);
  const lease = [element("progress", { max: LEASE_MS, value: lease_ms, title: left }), element("small", {}, left)];
  return element("li", { class: "row" }, element("span", {}, task), element("span", {}, ...tags),
    ...(state === "leased" ? lease : []));
}

function taskBoard() {
  const columns = COLUMNS.map(([state, title]) => {
    const [count, list] = [element("b", {}, "0"), element("ol", { tabindex: 0, "aria-label": title })];
    const panel = element("div", { id: state, class: "panel" }, element("h3", {}, count, title), list);
    return { state, count, list, panel };
  });

  async function refresh() {
    const { origin, signal } = currentNode();
    /** @type {Record<string, { count: number, tasks: Task[] }> | null} */
    const lists = await fetch(`${origin}/tasks`, { signal }).then((response) => response.json()).catch(() => null);
    if (!lists?.waiting) return;
    for (const { state, count, list } of columns) {
      count.textContent = `${lists[state].count}`;
      showChildren(list, lists[state].tasks.map((task) => card(task, state)));
    }
  }
  return { element: element("div", { id: "board" }, ...columns.map(({ panel }) => panel)), refresh };
}

/** @returns {import("./parts.js").Client} */
export function queue() {
  const board = taskBoard();
  const titles = [say("task", "tâche"), say("token", "jeton"), say("taken at", "prise à"), ""];
  const [taken, dead] = [table("taken", titles), element("p", { id: "dead", class: "bad" })];
  /** @type {{ task: unknown, token: unknown, time: string }[]} */
  let deliveries = [];

  function show() {
    taken.show(deliveries.map(({ task, token, time }) => {
      const complete = async () => {
        const reply = await ask("complete", { task, token });
        const isDecided = !("error" in reply) || reply.code === "mismatch";
        if (isDecided) deliveries = deliveries.filter((other) => other.task !== task || other.token !== token);
        show();
      };
      return [toText(task), toText(token), time, button(say("Complete", "Terminer"), complete)];
    }));
  }

  async function take() {
    const { task = null, token } = await ask("take", { worker: say("you", "vous") });
    if (task !== null) deliveries.push({ task, token, time: new Date().toLocaleTimeString() });
    show();
  }

  async function refresh() {
    await board.refresh();
    const { tasks } = await askQuietly("dead_letters");
    const names = Array.isArray(tasks) ? tasks.map(toText).join(", ") : "";
    dead.textContent = names && say(`Dead letters: ${names}`, `Lettres mortes : ${names}`);
  }

  const put = form("put", [["task", say("Task", "Tâche")]], say("Put", "Déposer"), ([task]) => ask("put", { task }));
  const advice = say("Be a worker yourself. A lease lasts 5 seconds: what happens if you complete your task later?",
    "Jouez le worker. Un bail dure 5 secondes : que se passe-t-il si vous terminez votre tâche plus tard ?");
  const worker = [button(say("Take a task", "Prendre une tâche"), take, { id: "take" }), taken.element];
  const heading = element("h2", {}, say("Work queue", "File de tâches"));
  return { content: [heading, board.element, dead, put, element("p", { class: "soft" }, advice), ...worker], refresh };
}
