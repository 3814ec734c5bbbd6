// Quorums: a value is written to W of N nodes, and R nodes are asked for it. Can the answer be old?
"use strict";

(() => {
  const readNewest = (nodes, asked) => {
    const answers = asked.map((index) => nodes[index]);
    // The version grows with each write. So the largest one is the newest, even if only one node has it.
    return answers.reduce((newest, answer) => (answer.version > newest.version ? answer : newest));
  };

  const OLD = { version: 1, hour: 7 };
  const NEW = { version: 2, hour: 8 };

  /** All nodes have the old version, and those that got the write have the new one. */
  const createNodes = (count, written) =>
    Array.from({ length: count }, (_, index) => (written.includes(index) ? NEW : OLD));

  /** Returns all ways to choose so many of the nodes. */
  function chooseNodes(count, size, first = 0) {
    if (size === 0) return [[]];
    const ways = [];
    for (let index = first; index <= count - size; index++) {
      for (const others of chooseNodes(count, size - 1, index + 1)) ways.push([index, ...others]);
    }
    return ways;
  }

  /** Tries all ways to choose the nodes that get the write and those that are asked. Some read the old version. */
  function tryAllChoices({ n, w, r }) {
    const choices = chooseNodes(n, w).flatMap((written) => chooseNodes(n, r).map((asked) => ({ written, asked })));
    return choices.map((choice) => {
      const isOld = readNewest(createNodes(n, choice.written), choice.asked) === OLD;
      return { ...choice, isOld };
    });
  }

  if (typeof window === "undefined") {
    module.exports = { readNewest, tryAllChoices };
    return;
  }

  // ---- the figure ----------------------------------------------------------------------------------
  const TEXTS = {
    en: {
      story: "Each node stores when the party begins: at 7 pm. Now it is put off until 8 pm. This is version 2, and "
        + "it is written to W nodes. Later, somebody asks R nodes, and takes the newest version among the answers.",
      task: "You decide which nodes these are. Choose them so that the answer is old.",
      sizes: { n: "Nodes (N):", w: "Written to (W):", r: "Asked (R):" },
      columns: ["Node", "Written to", "Asked", "Time"],
      time: (hour) => `${hour} pm`,
      more: { written: (count) => `Write to ${count} more.`, asked: (count) => `Ask ${count} more.` },
      old: "The answer is version 1, 7 pm, which is old. None of the nodes that were asked has version 2.",
      right: "The answer is version 2, 8 pm, which is right. At least one node that was asked has this version.",
      count: (all, old) => `Ways to choose the nodes: ${all}. The answer is old in ${old} of them.`,
      never: (all, { n, w, r }) => `Ways to choose the nodes: ${all}. The answer is never old: W + R is ${w + r}, `
        + `but there are only ${n} nodes. So at least ${w + r - n} of those that are asked must have version 2.`,
      legend: "Each square is one way to choose. A cross means an old answer, and the frame marks your choice.",
    },
    fr: {
      story: "Chaque nœud garde l'heure à laquelle commence la fête : 19 h. Elle est maintenant reportée à 20 h. "
        + "C'est la version 2, et elle est écrite sur W nœuds. Plus tard, quelqu'un interroge R nœuds et retient la "
        + "version la plus récente parmi leurs réponses.",
      task: "C'est vous qui choisissez ces nœuds. Faites en sorte que la réponse soit périmée.",
      sizes: { n: "Nœuds (N) :", w: "Qui reçoivent l'écriture (W) :", r: "Interrogés (R) :" },
      columns: ["Nœud", "Reçoit l'écriture", "Interrogé", "Heure"],
      time: (hour) => `${hour + 12} h`,
      more: {
        written: (count) => `À écrire : encore ${count}.`, asked: (count) => `À interroger : encore ${count}.`,
      },
      old: "La réponse est la version 1, 19 h : elle est périmée. Aucun des nœuds interrogés n'a la version 2.",
      right: "La réponse est la version 2, 20 h : elle est juste. Au moins un des nœuds interrogés a cette version.",
      count: (all, old) => `Façons de choisir les nœuds : ${all}. La réponse est périmée dans ${old} cas.`,
      never: (all, { n, w, r }) => `Façons de choisir les nœuds : ${all}. La réponse n'est jamais périmée : W + R `
        + `vaut ${w + r}, mais il n'y a que ${n} nœuds. Parmi ceux qu'on interroge, au moins ${w + r - n} `
        + `${w + r - n > 1 ? "ont" : "a"} donc la version 2.`,
      legend: "Chaque carré est une façon de choisir. Une croix signale une réponse périmée, le cadre votre choix.",
    },
  };

  const { element, joinWords } = window.archipelElements;

  /** Chooses a node, or no longer. If there is one too many, the one that was chosen first is dropped. */
  const toggleNode = (chosen, node, size) =>
    chosen.includes(node) ? chosen.filter((other) => other !== node) : [...chosen, node].slice(-size);

  /** Keeps as many of the chosen nodes as possible when the numbers change, and adds the first ones of the others. */
  function resizeChoice(chosen, count, size) {
    const kept = chosen.filter((node) => node < count).slice(-size);
    const others = Array.from({ length: count }, (_, node) => node).filter((node) => !kept.includes(node));
    return [...kept, ...others.slice(0, size - kept.length)];
  }

  const isSameChoice = (one, other) => one.length === other.length && one.every((node) => other.includes(node));

  window.archipelWidgets.quorum = (place, language) => {
    const texts = TEXTS[language];
    const run = { n: 3, w: 2, r: 1, written: [0, 1], asked: [0] };
    const sizeOf = { written: "w", asked: "r" };

    const rows = element("tbody");
    const status = element("p", { className: "widget-status", role: "status" });
    const count = element("p", { role: "status" });
    const squares = element("div", { className: "widget-squares" });

    function resize(change) {
      Object.assign(run, change);
      run.w = Math.min(run.w, run.n);
      run.r = Math.min(run.r, run.n);
      run.written = resizeChoice(run.written, run.n, run.w);
      run.asked = resizeChoice(run.asked, run.n, run.r);
      drawSizes();
      drawRows();
      draw(run);
    }

    /** The menus for N, W and R. */
    const menus = Object.fromEntries(["n", "w", "r"].map((size) =>
      [size, element("select", { onchange: ({ target }) => resize({ [size]: Number(target.value) }) })]));

    function drawSizes() {
      const fill = (size, first, last) => {
        const numbers = Array.from({ length: last - first + 1 }, (_, index) => first + index);
        menus[size].replaceChildren(...numbers.map((number) => element("option", {}, String(number))));
        menus[size].value = run[size];
      };
      fill("n", 3, 5);
      fill("w", 1, run.n);
      fill("r", 1, run.n);
    }

    /** The box that chooses a node for the write or for the question. */
    function createBox(node, kind, column) {
      const onchange = () => {
        run[kind] = toggleNode(run[kind], node, run[sizeOf[kind]]);
        draw(run);
      };
      const ariaLabel = `${texts.columns[0]} ${node + 1}: ${texts.columns[column]}`;
      return element("input", { type: "checkbox", name: kind, value: node, ariaLabel, onchange });
    }

    function drawRows() {
      const nodes = Array.from({ length: run.n }, (_, node) => node);
      rows.replaceChildren(...nodes.map((node) => element("tr", {},
        element("th", { scope: "row" }, String(node + 1)),
        element("td", {}, element("label", {}, createBox(node, "written", 1))),
        element("td", {}, element("label", {}, createBox(node, "asked", 2))),
        element("td"))));
    }

    function judge({ n, w, r, written, asked }) {
      const missing = [];
      if (written.length < w) missing.push(texts.more.written(w - written.length));
      if (asked.length < r) missing.push(texts.more.asked(r - asked.length));
      if (missing.length) return missing.join(" ");
      return readNewest(createNodes(n, written), asked) === OLD ? texts.old : texts.right;
    }

    /** One square for each way: a row for each choice of written nodes, a column for each choice of asked ones. */
    function drawSquares(choices, { n, r, written, asked }) {
      squares.style.setProperty("--columns", chooseNodes(n, r).length);
      squares.replaceChildren(...choices.map((choice) => {
        const isChosen = isSameChoice(choice.written, written) && isSameChoice(choice.asked, asked);
        return element("i", { className: `${choice.isOld ? "old" : ""} ${isChosen ? "chosen" : ""}` });
      }));
    }

    function draw(shown) {
      const nodes = createNodes(shown.n, shown.written);
      [...rows.children].forEach((row, node) => {
        for (const box of row.querySelectorAll("input")) box.checked = shown[box.name].includes(node);
        row.lastChild.textContent = joinWords(texts.time(nodes[node].hour));
        row.classList.toggle("asked", shown.asked.includes(node));
      });
      status.textContent = joinWords(judge(shown));
      const choices = tryAllChoices(shown);
      const old = choices.filter(({ isOld }) => isOld).length;
      count.textContent = joinWords(old ? texts.count(choices.length, old) : texts.never(choices.length, shown));
      drawSquares(choices, shown);
    }

    const sizes = element("div", { className: "widget-sizes" }, ...Object.entries(menus).map(([size, menu]) =>
      element("label", {}, texts.sizes[size], " ", menu)));
    const head = element("tr", {}, ...texts.columns.map((column) => element("th", { scope: "col" }, column)));
    const table = element("table", { className: "widget-nodes" }, element("thead", {}, head), rows);
    const picture = element("div", { ariaHidden: true }, squares, element("p", {}, texts.legend));
    const task = element("p", {}, element("b", {}, texts.task));
    place.append(element("p", {}, texts.story), task, sizes, table, status, count, picture);
    resize({});
    // On paper, a choice that the reader has not changed becomes one with an old answer.
    const isUntouched = () => run.n === 3 && run.w === 2 && run.r === 1 && judge(run) === texts.right;
    addEventListener("beforeprint", () => isUntouched() && draw({ ...run, written: [0, 1], asked: [2] }));
    addEventListener("afterprint", () => draw(run));
  };
})();
