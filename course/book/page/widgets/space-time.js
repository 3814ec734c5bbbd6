// A space-time diagram with logical clocks: the reader compares two events, and removes messages.

(() => {
  /** @typedef {{ name: string, node: number, send?: number }} Step `send` is the index of the sending event. */
  /** @typedef {Step & { lamport: number, vector: number[] }} Stamped */
  /** @typedef {(tag: string, properties?: object, ...children: (Node | string)[]) => HTMLElement} CreateElement */

  const NODES = ["Ada", "Ben", "Cleo"];
  /** The same run as in programs/lamport.py. @type {Step[]} */
  const EVENTS = [
    { name: "a", node: 0 }, { name: "b", node: 0 }, { name: "c", node: 2 }, { name: "d", node: 1, send: 1 },
    { name: "e", node: 1 }, { name: "f", node: 0 }, { name: "g", node: 2, send: 4 }, { name: "h", node: 1, send: 5 },
  ];
  const ROW_PX = 42;

  /** @param {Set<number>} removed The events whose message is removed. */
  function stampEvents(removed) {
    /** @type {Stamped[]} */
    const stamped = [];
    const zero = { lamport: 0, vector: NODES.map(() => 0) };
    for (const event of EVENTS) {
      const own = stamped.findLast(({ node }) => node === event.node) ?? zero;
      const received = event.send === undefined || removed.has(event.send) ? zero : stamped[event.send];
      const vector = own.vector.map((count, node) => Math.max(count, received.vector[node]));
      vector[event.node] += 1;
      stamped.push({ ...event, vector, lamport: Math.max(own.lamport, received.lamport) + 1 });
    }
    return stamped;
  }

  /** @type {(x: Stamped, y: Stamped) => boolean} */
  const happensBefore = (x, y) => x !== y && x.vector.every((count, node) => count <= y.vector[node]);

  const TEXTS = {
    en: {
      lamport: "Lamport clocks: which event happened before which?",
      vector: "Vector clocks [Ada, Ben, Cleo]: ordered or concurrent?",
      task: "Time runs downwards, and arrows are messages. Click two events to compare them.",
      messages: "Messages:", none: "none",
      one: "Before $0: $1. After $0: $2. Concurrent with $0: $3. Now click a second event.",
      ordered: "$0 happened before $1: a path leads from $0 to $1.",
      concurrent: "$0 and $1 are concurrent: no path leads from either to the other.",
      lower: "So its timestamp is lower: $0 < $1.", equal: "Both have the timestamp $0.",
      misleading: "Their timestamps, $0 and $1, do not reveal this.",
      dominated: "No entry of $0 exceeds the same entry of $1.",
      crossed: "$0 is ahead in $1's entry, and $2 in $3's.",
    },
    fr: {
      lamport: "Horloges de Lamport : quel événement précède l'autre ?",
      vector: "Horloges vectorielles [Ada, Ben, Cleo] : ordonnés ou concurrents ?",
      task: "Le temps s'écoule vers le bas, et les flèches sont des messages. Cliquez sur deux événements.",
      messages: "Messages :", none: "aucun",
      one: "Avant $0 : $1. Après $0 : $2. Concurrents de $0 : $3. Cliquez sur un second événement.",
      ordered: "$0 précède $1 : un chemin mène de $0 à $1.",
      concurrent: "$0 et $1 sont concurrents : aucun chemin ne mène de l'un à l'autre.",
      lower: "Son estampille est donc plus petite : $0 < $1.", equal: "Tous deux portent l'estampille $0.",
      misleading: "Leurs estampilles, $0 et $1, ne le révèlent pas.",
      dominated: "Aucune composante de $0 ne dépasse celle de $1.",
      crossed: "$0 est en avance pour $1, et $2 pour $3.",
    },
  };

  /** @type {(text: string, ...values: string[]) => string} */
  const fill = (text, ...values) => text.replace(/\$(\d)/g, (_, index) => values[index]);
  /** @type {(event: Stamped, isVector: boolean) => string} */
  const stampOf = (event, isVector) => (isVector ? `[${event.vector}]` : `${event.lamport}`);

  /** @type {(texts: typeof TEXTS.en, event: Stamped, events: Stamped[]) => string} */
  const describeEvent = (texts, event, events) => {
    const past = events.filter((other) => happensBefore(other, event));
    const future = events.filter((other) => happensBefore(event, other));
    const rest = events.filter((other) => ![event, ...past, ...future].includes(other));
    const lists = [past, future, rest].map((list) => list.map(({ name }) => name).join(", ") || texts.none);
    return fill(texts.one, event.name, ...lists);
  };

  /** @type {(texts: typeof TEXTS.en, x: Stamped, y: Stamped, isVector: boolean) => string} */
  const describePair = (texts, x, y, isVector) => {
    if (happensBefore(y, x)) return describePair(texts, y, x, isVector);
    const stamps = [stampOf(x, isVector), stampOf(y, isVector)];
    if (happensBefore(x, y)) {
      return `${fill(texts.ordered, x.name, y.name)} ${fill(isVector ? texts.dominated : texts.lower, ...stamps)}`;
    }
    const reason = isVector
      ? fill(texts.crossed, stamps[0], NODES[x.node], stamps[1], NODES[y.node])
      : fill(x.lamport === y.lamport ? texts.equal : texts.misleading, ...stamps);
    return `${fill(texts.concurrent, x.name, y.name)} ${reason}`;
  };

  /** @type {(node: number) => string} */
  const left = (node) => `${16 + 34 * node}%`;
  /** @type {(index: number) => number} */
  const top = (index) => (index + 1.2) * ROW_PX;

  /** The time lines and the messages. Without a viewBox, labels keep their size. @param {Set<number>} removed */
  function drawLines(removed) {
    const lanes = NODES.map((name, node) => `<text x="${left(node)}" y="16">${name}</text>
      <line class="lane" x1="${left(node)}" x2="${left(node)}" y1="24" y2="100%"/>`);
    const arrows = EVENTS.map(({ node, send }, index) => {
      if (send === undefined || removed.has(send)) return "";
      const from = EVENTS[send].node;
      const start = `x1="${left(from)}" y1="${top(send)}"`;
      // The head is halfway, where no button hides it.
      const middle = `x2="${left((from + node) / 2)}" y2="${top((send + index) / 2)}"`;
      return `<line ${start} x2="${left(node)}" y2="${top(index)}"/>
        <line ${start} ${middle} marker-end="url(#space-time-head)"/>`;
    });
    return `<svg width="100%" height="${top(EVENTS.length - 0.4)}" aria-hidden="true">
      <marker id="space-time-head" orient="auto" overflow="visible"><path d="M-3 -3L4 0L-3 3z"/></marker>
      ${lanes.join("")}${arrows.join("")}</svg>`;
  }

  /** @type {{ element: CreateElement, joinWords: (text: string) => string }} */
  const { element, joinWords } = Reflect.get(window, "archipelElements");

  /** @type {(place: HTMLElement, language: "en" | "fr", clock?: "lamport" | "vector") => void} */
  const createDiagram = (place, language, clock = "lamport") => {
    const texts = TEXTS[language];
    const isVector = clock === "vector";
    /** @type {Set<number>} */
    const removed = new Set();
    let chosen = [0, 6];

    const lines = element("div");
    const status = element("p", { className: "widget-status", role: "status" });
    const buttons = EVENTS.map(({ node }, index) => {
      const onclick = () => {
        chosen = chosen.length === 1 && chosen[0] !== index ? [...chosen, index] : [index];
        draw();
      };
      return element("button", { type: "button", onclick, style: `left: ${left(node)}; top: ${top(index)}px` });
    });
    const switches = EVENTS.flatMap(({ name, send }) => {
      if (send === undefined) return [];
      const onchange = () => {
        if (!removed.delete(send)) removed.add(send);
        draw();
      };
      const box = element("input", { type: "checkbox", checked: true, onchange });
      return element("label", {}, box, ` ${EVENTS[send].name} → ${name}`);
    });

    function draw() {
      const events = stampEvents(removed);
      lines.innerHTML = drawLines(removed);
      for (const [index, event] of events.entries()) {
        const stamp = stampOf(event, isVector);
        buttons[index].replaceChildren(element("i", {}, event.name), " ", element("b", {}, stamp));
        buttons[index].ariaLabel = `${NODES[event.node]}, ${event.name}, ${stamp}`;
        buttons[index].ariaPressed = String(chosen.includes(index));
      }
      const [x, y] = chosen.map((index) => events[index]);
      status.textContent = joinWords(y ? describePair(texts, x, y, isVector) : describeEvent(texts, x, events));
    }

    place.append(
      element("p", {}, element("b", {}, texts[clock]), " ", texts.task),
      element("div", { className: "widget-space-time" }, lines, ...buttons),
      element("fieldset", {}, element("legend", {}, texts.messages), ...switches),
      status,
    );
    draw();
  };

  Reflect.get(window, "archipelWidgets")["space-time"] = createDiagram;
})();
