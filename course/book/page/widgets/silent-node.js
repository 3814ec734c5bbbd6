// A silent node: two of three nodes disagree, and nobody can tell whether the third one is slow or has crashed.
"use strict";

(() => {
  /**
   * What nodes 1 and 2 do about the silent node 3. Node 1 has voted red, and node 2 blue. Each rule returns their
   * decision, or null if they go on waiting. None of them has the world as a parameter, because nobody can see it.
   */
  const RULES = {
    wait: () => null,
    leaveOut: () => "blue", // They vote again without node 3. This is how the second vote has ended.
    lowerNumber: () => "red", // The vote of node 1 counts.
  };

  /** What may have happened to node 3: the decision that it has made and announced, or null if it has crashed. */
  const WORLDS = { crashed: null, decidedRed: "red", decidedBlue: "blue" };

  /** Returns what is wrong with a rule in a world, or null if nothing is. */
  function findMistake(rule, world) {
    const decision = RULES[rule]();
    const announced = WORLDS[world];
    // A slow node's message arrives in the end, and those who have waited for it accept its decision.
    if (decision === null) return announced === null ? "waitsForever" : null;
    return announced !== null && announced !== decision ? "twoDecisions" : null;
  }

  if (typeof window === "undefined") {
    module.exports = { RULES, WORLDS, findMistake };
    return;
  }

  // ---- the figure ----------------------------------------------------------------------------------
  const TEXTS = {
    en: {
      story: "Three nodes must agree on red or blue. Each one votes once, and sends its vote to the others. Two "
        + "equal votes decide, and the first node that has seen them announces the decision.",
      node: (node) => `Node ${node}`, voted: { red: "has voted red", blue: "has voted blue" }, silent: "is silent",
      asks: "What should nodes 1 and 2 do?",
      rules: {
        wait: "Wait for node 3", leaveOut: "Go on without node 3, and vote again",
        lowerNumber: "Take the vote of the node with the lower number",
      },
      truths: { crashed: "has crashed", decidedRed: "has announced red", decidedBlue: "has announced blue" },
      wrong: {
        wait: "Node 3 has crashed and will never answer. Nodes 1 and 2 wait forever.",
        leaveOut: "The second vote ends with blue. But node 3 was only slow: it had voted red, like node 1, and had "
          + "announced red. Now there are two decisions. If the second vote had ended with red, node 3 could have "
          + "announced blue.",
        lowerNumber: "Node 1 has the lower number, so red is announced. But node 3 was only slow: it had voted blue, "
          + "like node 2, and had announced blue. Now there are two decisions.",
      },
      more: "Does another rule help?",
      caption: "Each rule in three worlds", columns: ["Node 3 …", "has crashed", "has said red", "has said blue"],
      short: { wait: "Wait", leaveOut: "Vote again: blue", lowerNumber: "Lower number: red" },
      mistakes: { waitsForever: "no end", twoDecisions: "red and blue" }, right: "right",
      conclusion: "A rule can only end in three ways: they wait, they take red, or they take blue. Each way is wrong "
        + "in one world, and nodes 1 and 2 see the same in all three. So no rule is right in every world, if nodes "
        + "may fail and messages may take any time.",
    },
    fr: {
      story: "Trois nœuds doivent se mettre d'accord sur rouge ou bleu. Chacun vote une fois et envoie son vote "
        + "aux autres. Deux votes égaux décident, et le premier nœud qui les a vus annonce la décision.",
      node: (node) => `Nœud ${node}`, voted: { red: "a voté rouge", blue: "a voté bleu" }, silent: "ne dit rien",
      asks: "Que doivent faire les nœuds 1 et 2 ?",
      rules: {
        wait: "Attendre le nœud 3", leaveOut: "Continuer sans le nœud 3, et revoter",
        lowerNumber: "Prendre le vote du nœud au plus petit numéro",
      },
      truths: { crashed: "est en panne", decidedRed: "a annoncé rouge", decidedBlue: "a annoncé bleu" },
      wrong: {
        wait: "Le nœud 3 est en panne et ne répondra jamais. Les nœuds 1 et 2 attendent sans fin.",
        leaveOut: "Le second vote donne bleu. Mais le nœud 3 était seulement lent : il avait voté rouge, comme le "
          + "nœud 1, et il avait annoncé rouge. Il y a maintenant deux décisions. Et si le second vote avait donné "
          + "rouge, le nœud 3 aurait pu avoir annoncé bleu.",
        lowerNumber: "Le nœud 1 a le plus petit numéro : on annonce rouge. Mais le nœud 3 était seulement lent : il "
          + "avait voté bleu, comme le nœud 2, et il avait annoncé bleu. Il y a maintenant deux décisions.",
      },
      more: "Une autre règle fait-elle mieux ?",
      caption: "Chaque règle dans trois mondes",
      columns: ["Le nœud 3…", "est en panne", "a dit rouge", "a dit bleu"],
      short: { wait: "Attendre", leaveOut: "Revoter : bleu", lowerNumber: "Petit numéro : rouge" },
      mistakes: { waitsForever: "sans fin", twoDecisions: "rouge et bleu" }, right: "juste",
      conclusion: "Une règle ne peut finir que de trois façons : on attend, on prend rouge, ou on prend bleu. "
        + "Chacune est fausse dans l'un des mondes, et les nœuds 1 et 2 voient la même chose dans les trois. Aucune "
        + "règle n'est donc juste dans tous les mondes, si les nœuds peuvent tomber en panne et les messages mettre "
        + "n'importe quel temps à arriver.",
    },
  };

  const { element, joinWords } = window.archipelElements;

  window.archipelWidgets["silent-node"] = (place, language) => {
    const texts = TEXTS[language];
    const names = Object.keys(RULES);
    const worlds = Object.keys(WORLDS);
    /** The rule that the reader has chosen last, and all that were tried. */
    const run = { rule: null, tried: new Set() };

    const nodes = element("div", { className: "widget-colours" });
    const status = element("p", { className: "widget-status", role: "status" });
    const table = element("div");
    const conclusion = element("p", { className: "widget-status", role: "status" });

    const buttons = names.map((rule) => element("button", { type: "button", onclick: () => choose(rule) },
      texts.rules[rule]));

    function choose(rule) {
      run.rule = rule;
      run.tried.add(rule);
      draw(run);
    }

    /** The world in which a rule is wrong. There is one for each rule. */
    const worldAgainst = (rule) => worlds.find((world) => findMistake(rule, world) !== null);

    function drawNode(node, colour, text) {
      const card = element("div", {}, element("b", {}, texts.node(node)), element("span", {}, text));
      card.dataset.colour = colour;
      return card;
    }

    function drawCell(rule, world) {
      const mistake = findMistake(rule, world);
      if (mistake === null) return element("td", { ariaLabel: texts.right }, "✓");
      return element("td", { className: "fault" }, `✗ ${texts.mistakes[mistake]}`);
    }

    /** A row for each rule that was tried. */
    function drawTable(tried) {
      const head = element("tr", {}, ...texts.columns.map((column) => element("th", { scope: "col" }, column)));
      const rows = names.filter((rule) => tried.has(rule)).map((rule) => element("tr", {},
        element("th", { scope: "row" }, texts.short[rule]), ...worlds.map((world) => drawCell(rule, world))));
      table.replaceChildren(element("table", { className: "widget-worlds" }, element("caption", {}, texts.caption),
        element("thead", {}, head), element("tbody", {}, ...rows)));
    }

    function draw({ rule, tried }) {
      const world = rule && worldAgainst(rule);
      nodes.replaceChildren(drawNode(1, "red", texts.voted.red), drawNode(2, "blue", texts.voted.blue),
        drawNode(3, WORLDS[world] ?? "none", world ? texts.truths[world] : texts.silent));
      buttons.forEach((button, index) => {
        button.ariaPressed = names[index] === rule;
      });
      const isOver = tried.size === names.length;
      status.textContent = rule ? joinWords(`${texts.wrong[rule]} ${isOver ? "" : texts.more}`) : "";
      if (tried.size) drawTable(tried);
      else table.replaceChildren();
      conclusion.textContent = isOver ? joinWords(texts.conclusion) : "";
    }

    const choices = element("div", { className: "widget-choices" }, ...buttons);
    const asks = element("p", {}, element("b", {}, texts.asks));
    place.append(element("p", {}, texts.story), nodes, asks, choices, status, table, conclusion);
    draw(run);
    // On paper, all rules are shown with their mistakes.
    addEventListener("beforeprint", () => draw({ rule: run.rule, tried: new Set(names) }));
    addEventListener("afterprint", () => draw(run));
  };
})();
