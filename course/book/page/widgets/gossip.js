// Gossip: in each round, every node that has an update passes it to a random other node.

(() => {
  const COLUMNS = 10;
  const NODES = 60;
  const FIRST_NODE = 22;
  const SPACING = 40;

  /** @typedef {{ from: number, to: number, isLost: boolean }} Call */

  const TEXTS = {
    en: {
      story: "Gossip: one of 60 nodes has an update. In each round, every node that has it tells one other node, "
        + "chosen at random.",
      task: "How many rounds until all of them have it?",
      next: "Next round", again: "Start again", lossy: "Lose half of the messages", cut: "Partition the network",
      round: "Round", informed: "Nodes with the update:", history: "Round by round:",
      legend: "A filled circle has the update. Lines are this round's messages; dashed ones were lost.",
    },
    fr: {
      story: "Gossip : un nœud sur 60 a une mise à jour. À chaque tour, tout nœud qui l'a reçue la transmet à un "
        + "autre, choisi au hasard.",
      task: "Combien de tours faut-il pour qu'ils l'aient tous ?",
      next: "Tour suivant", again: "Recommencer", lossy: "Perdre un message sur deux", cut: "Couper le réseau",
      round: "Tour", informed: "Nœuds à jour :", history: "Tour par tour :",
      legend: "Un cercle plein est à jour. Les traits sont les messages de ce tour, en pointillé s'ils sont perdus.",
    },
  };

  /** @type {(tag: string, properties?: object, ...children: (Node | string)[]) => HTMLElement} */
  const element = Reflect.get(window, "archipelElements").element;

  /** @param {number} node */
  const isLeft = (node) => node % COLUMNS < COLUMNS / 2;
  /** @param {number} node */
  const x = (node) => ((node % COLUMNS) + 0.5) * SPACING;
  /** @param {number} node */
  const y = (node) => (Math.floor(node / COLUMNS) + 0.5) * SPACING;

  /** @type {(from: number, faults: { lossy: boolean, cut: boolean }) => Call} */
  const callRandomPeer = (from, { lossy, cut }) => {
    const to = (from + 1 + Math.floor(Math.random() * (NODES - 1))) % NODES;
    return { from, to, isLost: (cut && isLeft(from) !== isLeft(to)) || (lossy && Math.random() < 0.5) };
  };

  /** @type {(informed: Set<number>, calls: Call[], isCut: boolean) => string} */
  const drawNetwork = (informed, calls, isCut) => {
    const [width, height] = [COLUMNS * SPACING, (NODES / COLUMNS) * SPACING];
    const lines = calls.map(({ from, to, isLost }) =>
      `<path class="${isLost ? "lost" : ""}" d="M${x(from)} ${y(from)}L${x(to)} ${y(to)}"/>`);
    const circles = Array.from({ length: NODES }, (_, node) =>
      `<circle class="${informed.has(node) ? "informed" : ""}" cx="${x(node)}" cy="${y(node)}" r="9"/>`);
    const wall = isCut ? `<path class="wall" d="M${width / 2} 0V${height}"/>` : "";
    return `<svg viewBox="0 0 ${width} ${height}">${lines.join("")}${wall}${circles.join("")}</svg>`;
  };

  const createRun = () => ({ informed: new Set([FIRST_NODE]), calls: /** @type {Call[]} */ ([]), counts: [1] });

  /**
   * @param {HTMLElement} place
   * @param {"en" | "fr"} language
   */
  function mount(place, language) {
    const texts = TEXTS[language];
    const faults = { lossy: false, cut: false };
    let run = createRun();
    const picture = element("div", { className: "widget-gossip", ariaHidden: true });
    const status = element("p", { className: "widget-status", role: "status" });
    const history = element("p");
    const next = element("button", { onclick: playRound }, texts.next);

    function draw() {
      picture.innerHTML = drawNetwork(run.informed, run.calls, faults.cut);
      status.textContent = `${texts.round} ${run.counts.length - 1}. ${texts.informed} ${run.informed.size}/${NODES}`;
      history.textContent = `${texts.history} ${run.counts.join(", ")}`;
      next.toggleAttribute("disabled", run.informed.size === NODES);
    }

    function playRound() {
      run.calls = [...run.informed].map((node) => callRandomPeer(node, faults));
      for (const { to, isLost } of run.calls) if (!isLost) run.informed.add(to);
      run.counts.push(run.informed.size);
      draw();
    }

    function restart() {
      run = createRun();
      draw();
    }

    /** @param {"lossy" | "cut"} fault */
    function createSwitch(fault) {
      const onchange = () => {
        faults[fault] = !faults[fault];
        run.calls = [];
        draw();
      };
      return element("label", {}, element("input", { type: "checkbox", onchange }), " ", texts[fault]);
    }

    place.append(
      element("p", {}, texts.story), element("p", {}, element("b", {}, texts.task)), picture,
      element("div", { className: "widget-buttons" }, next, element("button", { onclick: restart }, texts.again)),
      element("fieldset", {}, createSwitch("lossy"), createSwitch("cut")),
      status, history, element("p", {}, texts.legend),
    );
    draw();
  }

  Reflect.get(window, "archipelWidgets").gossip = mount;
})();
