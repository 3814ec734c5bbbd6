// Linearizability: each operation happens at one moment between its request and its answer. Does any order of these
// moments explain what was read?
"use strict";

(() => {
  /** Clients write and read one value. The times are in hundredths of the figure's width. */
  const PUZZLES = [
    // Two writes overlap, and only the reads show which one was first.
    [
      { client: 0, kind: "write", value: 1, from: 0, to: 56 },
      { client: 1, kind: "write", value: 2, from: 8, to: 50 },
      { client: 2, kind: "read", value: 2, from: 4, to: 40 },
      { client: 2, kind: "read", value: 1, from: 64, to: 92 },
    ],
    // Two reads overlap a write: one gives the old value, and one the new value.
    [
      { client: 0, kind: "write", value: 1, from: 0, to: 20 },
      { client: 0, kind: "write", value: 2, from: 30, to: 100 },
      { client: 1, kind: "read", value: 2, from: 36, to: 72 },
      { client: 2, kind: "read", value: 1, from: 50, to: 90 },
    ],
    // The same, but the old value is asked for after the new one has been read.
    [
      { client: 0, kind: "write", value: 1, from: 0, to: 20 },
      { client: 0, kind: "write", value: 2, from: 30, to: 100 },
      { client: 1, kind: "read", value: 2, from: 36, to: 58 },
      { client: 2, kind: "read", value: 1, from: 68, to: 92 },
    ],
  ];

  /** Returns the reads that do not give the value written last before them, each with that value. */
  function findMisfits(order) {
    let current = null;
    const misfits = [];
    for (const operation of order) {
      if (operation.kind === "write") current = operation.value;
      else if (operation.value !== current) misfits.push({ operation, current });
    }
    return misfits;
  }

  /** Returns all orders that the clock allows: an operation comes before those that began after its end. */
  function listOrders(operations) {
    if (operations.length === 0) return [[]];
    const firstEnd = Math.min(...operations.map(({ to }) => to));
    const candidates = operations.filter(({ from }) => from < firstEnd);
    return candidates.flatMap((first) =>
      listOrders(operations.filter((operation) => operation !== first)).map((others) => [first, ...others]));
  }

  if (typeof window === "undefined") {
    module.exports = { PUZZLES, findMisfits, listOrders };
    return;
  }

  // ---- the figure ----------------------------------------------------------------------------------
  const TEXTS = {
    en: {
      story: "Three people write and read one value. Each bar begins with a request and ends with its answer. The "
        + "circle is the moment at which the value was written or read. Nobody has seen it, so you may choose it.",
      task: "Move the circles until each read gives the value that was written last. One puzzle has no solution.",
      puzzle: "Puzzle:", names: ["Ada", "Ben", "Cleo"], time: "time →",
      kinds: { write: "writes", read: "reads" },
      place: (rank, count) => `moment ${rank} of ${count}`, misfit: "does not fit",
      differs: (read, current) => `${read}, but the value is ${current} at that moment.`,
      tooEarly: (read) => `${read}, but nothing has been written at that moment.`,
      solved: "All reads fit.",
      reasons: [
        "Ada's request came first, but Ben's value was written before hers. While two requests overlap, the clock "
          + "does not say which one is first.",
        "Cleo got the old value and Ben the new one, and both answers are right: they asked while 2 was being "
          + "written.",
        "Ben had already read the new value when Cleo asked, and she got the old one. Such answers are not "
          + "linearizable.",
      ],
      impossible: (count) => `None of the ${count} possible orders fits.`,
      tried: (tried, all) => `Orders tried: ${tried} of ${all}`, tryAll: "Try all orders",
      rule: "A completed request comes before every request that begins later. The clock allows no other orders.",
    },
    fr: {
      story: "Trois personnes écrivent et lisent une même valeur. Chaque barre commence par une requête et finit par "
        + "sa réponse. Le cercle est l'instant où la valeur a été écrite ou lue. Personne ne l'a vu : à vous de le "
        + "choisir.",
      task: "Déplacez les cercles jusqu'à ce que chaque lecture donne la dernière valeur écrite. L'une des énigmes "
        + "n'a pas de solution.",
      puzzle: "Énigme :", names: ["Ada", "Ben", "Cleo"], time: "temps →",
      kinds: { write: "écrit", read: "lit" },
      place: (rank, count) => `instant ${rank} sur ${count}`, misfit: "ne convient pas",
      differs: (read, current) => `${read}, mais à cet instant, la valeur est ${current}.`,
      tooEarly: (read) => `${read}, mais à cet instant, rien n'a encore été écrit.`,
      solved: "Toutes les lectures conviennent.",
      reasons: [
        "La requête d'Ada est partie la première, mais la valeur de Ben a été écrite avant la sienne. Quand deux "
          + "requêtes se chevauchent, l'horloge ne dit pas laquelle est la première.",
        "Cleo a obtenu l'ancienne valeur et Ben la nouvelle, et les deux réponses sont justes : le 2 était en "
          + "train d'être écrit.",
        "Ben avait déjà lu la nouvelle valeur quand Cleo a posé sa question, et elle a obtenu l'ancienne. De "
          + "telles réponses ne sont pas linéarisables.",
      ],
      impossible: (count) => `Aucun des ${count} ordres possibles ne convient.`,
      tried: (tried, all) => `Ordres essayés : ${tried} sur ${all}`, tryAll: "Essayer tous les ordres",
      rule: "Une requête terminée précède celles qui commencent plus tard. L'horloge ne permet aucun autre "
        + "ordre.",
    },
  };

  const { element, joinWords } = window.archipelElements;

  window.archipelWidgets.moments = (place, language) => {
    const texts = TEXTS[language];
    /** The puzzle, a slider for the moment of each operation, and the orders that the reader has tried. */
    const run = { puzzle: 0, sliders: new Map(), tried: new Set() };

    const lanes = element("div", { className: "widget-lanes" });
    const status = element("p", { className: "widget-status", role: "status" });
    const why = element("p");
    const count = element("p");
    const orders = element("ol", { className: "widget-orders" });
    const tryAll = element("button", { type: "button", onclick: showAllOrders }, texts.tryAll);

    const describe = ({ client, kind, value }) => `${texts.names[client]} ${texts.kinds[kind]} ${value}`;
    const keyOf = (order) => order.map((operation) => PUZZLES[run.puzzle].indexOf(operation)).join();
    const currentOrder = () =>
      [...PUZZLES[run.puzzle]].sort((one, other) => run.sliders.get(one).value - run.sliders.get(other).value);

    /** A bar with a slider. Each operation has steps of its own, so that no two moments are the same. */
    function createBar(operation, index, operations) {
      const { kind, value, from, to } = operation;
      const step = 2;
      const offset = (index * step) / operations.length;
      const slider = element("input", { type: "range", step, min: from + offset, max: to, oninput: draw });
      slider.value = slider.min;
      slider.ariaLabel = describe(operation);
      run.sliders.set(operation, slider);
      const label = element("span", {}, `${texts.kinds[kind]} ${value}`);
      const marker = element("i", { ariaHidden: true });
      const bar = element("div", { className: `widget-operation ${kind}` }, label, slider, marker);
      bar.style.left = `${from}%`;
      bar.style.width = `${to - from}%`;
      return bar;
    }

    function openPuzzle(puzzle) {
      Object.assign(run, { puzzle, sliders: new Map(), tried: new Set() });
      const operations = PUZZLES[puzzle];
      const bars = operations.map(createBar);
      lanes.replaceChildren(...texts.names.map((name, client) => element("div", {}, element("b", {}, name),
        element("div", {}, ...bars.filter((_, index) => operations[index].client === client)))));
      draw();
    }

    function showAllOrders() {
      for (const order of listOrders(PUZZLES[run.puzzle])) run.tried.add(keyOf(order));
      draw();
      status.focus();
    }

    /** Shows the place of each moment in the order, and which reads do not fit. */
    function drawBars(order, misfits) {
      order.forEach((operation, index) => {
        const slider = run.sliders.get(operation);
        const isMisfit = misfits.some((misfit) => misfit.operation === operation);
        const position = texts.place(index + 1, order.length);
        slider.setAttribute("aria-valuetext", isMisfit ? `${position}, ${texts.misfit}` : position);
        slider.parentElement.classList.toggle("fault", isMisfit);
        const marker = slider.nextElementSibling;
        marker.textContent = index + 1;
        marker.style.left = `${((slider.value - operation.from) / (operation.to - operation.from)) * 100}%`;
      });
    }

    /** Says which reads do not fit. When the puzzle is over, there is also a reason. */
    function judge(misfits, possible) {
      const reason = texts.reasons[run.puzzle];
      if (misfits.length === 0) return { verdict: texts.solved, reason };
      const isImpossible = possible.every((order) => findMisfits(order).length > 0);
      const isProven = isImpossible && run.tried.size === possible.length;
      if (isProven) return { verdict: texts.impossible(possible.length), reason };
      const explain = ({ operation, current }) =>
        (current === null ? texts.tooEarly(describe(operation)) : texts.differs(describe(operation), current));
      return { verdict: misfits.map(explain).join(" "), reason: "" };
    }

    /** One order in words, with a cross at each read that does not fit. */
    function describeOrder(order) {
      const misfits = findMisfits(order).map(({ operation }) => operation);
      const words = order.map((operation, index) => {
        const text = misfits.includes(operation)
          ? element("span", { className: "fault" }, `${describe(operation)} ✗`) : describe(operation);
        return index === 0 ? [text] : [", ", text];
      });
      return element("li", { className: misfits.length ? "" : "fits" }, ...words.flat(), misfits.length ? "" : " ✓");
    }

    function draw() {
      const order = currentOrder();
      run.tried.add(keyOf(order));
      const misfits = findMisfits(order);
      const possible = listOrders(PUZZLES[run.puzzle]);
      drawBars(order, misfits);
      const { verdict, reason } = judge(misfits, possible);
      // A status that is written again would be read aloud again.
      if (status.textContent !== joinWords(verdict)) status.textContent = joinWords(verdict);
      why.textContent = joinWords(reason);
      count.textContent = joinWords(`${texts.tried(run.tried.size, possible.length)}. ${texts.rule}`);
      const tried = possible.filter((one) => run.tried.has(keyOf(one)));
      orders.replaceChildren(...tried.map(describeOrder));
      buttons.hidden = tried.length === possible.length;
    }

    const puzzleChoice = (_, puzzle) => {
      const onchange = () => openPuzzle(puzzle);
      const radio = element("input", { type: "radio", name: "moments", checked: puzzle === run.puzzle, onchange });
      return element("label", {}, radio, ` ${puzzle + 1}`);
    };

    status.tabIndex = -1;
    const puzzles = element("fieldset", {}, element("legend", {}, texts.puzzle), ...PUZZLES.map(puzzleChoice));
    const axis = element("div", { className: "widget-axis", ariaHidden: true }, element("span"), texts.time);
    const task = element("p", {}, element("b", {}, texts.task));
    const buttons = element("p", { className: "widget-buttons" }, tryAll);
    place.append(element("p", {}, texts.story), task, puzzles, lanes, axis, status, why, buttons, count, orders);
    openPuzzle(0);
  };
})();
