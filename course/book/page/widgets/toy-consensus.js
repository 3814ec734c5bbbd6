// Toy consensus: five nodes decide one value with Paxos, by votes in numbered rounds.
"use strict";

(() => {
  /** One of the nodes. */
  const createVoter = () => ({
    promised: 0, // the newest round that this node has heard of
    vote: null, // its latest vote

    receive({ kind, round, value }) {
      // A newer round has begun, and this node has promised to refuse the older ones.
      if (round < this.promised) return { granted: false };
      this.promised = round;
      // Whoever begins a round must hear of earlier votes: they may have decided something.
      if (kind === "prepare") return { granted: true, vote: this.vote };
      this.vote = { round, value };
      return { granted: true };
    },
  });

  /** What a node must propose: the value of the latest vote that it has heard of, or else the one that it wants. */
  const chooseValue = (promises, wanted) => {
    const votes = promises.map(({ vote }) => vote).filter((vote) => vote !== null);
    if (votes.length === 0) return wanted;
    return votes.reduce((latest, vote) => (vote.round > latest.round ? vote : latest)).value;
  };

  const NODES = 5;

  /** Two rules for how many have to say yes. Only the first one is right. */
  const RULES = {
    all: (granted) => granted > NODES / 2,
    answers: (granted, answers) => granted > answers / 2,
  };

  const createRun = (rule) =>
    ({ rule, voters: Array.from({ length: NODES }, createVoter), rounds: [], silent: new Set(), last: null,
      delivered: [] });

  const addressAll = () => Array.from({ length: NODES }, (_, node) => ({ node, isLost: false }));

  /** A round has these steps: prepare, promise, accept, accepted. Then it has decided or failed. */
  function startRound(run, proposer, wanted) {
    const number = run.rounds.length + 1;
    const round = { number, proposer, wanted, value: null, step: "prepare", messages: addressAll() };
    run.rounds.push(round);
    return round;
  }

  /** Only a node's messages to itself always arrive. */
  const arrives = (run, round, { node, isLost }) => node === round.proposer || !(isLost || run.silent.has(node));

  /** Lets the messages of a round arrive, and the receivers act. */
  function deliver(run, round) {
    run.last = round;
    const arriving = round.messages.filter((message) => arrives(run, round, message));
    run.delivered.push({ ...round, arriving });
    if (round.step === "prepare" || round.step === "accept") {
      const request = { kind: round.step, round: round.number, value: round.value };
      round.messages = arriving.map(({ node }) => ({ node, isLost: false, ...run.voters[node].receive(request) }));
      round.step = round.step === "prepare" ? "promise" : "accepted";
      return;
    }
    const granted = arriving.filter((answer) => answer.granted);
    Object.assign(round, { granted, answers: arriving.length });
    if (!RULES[run.rule](granted.length, arriving.length)) {
      round.step = "failed";
    } else if (round.step === "promise") {
      round.value = chooseValue(granted, round.wanted);
      round.step = "accept";
      round.messages = addressAll();
    } else {
      round.step = "decided";
    }
  }

  /** The values that have been decided. More than one is a mistake. */
  const decidedValues = ({ rounds }) =>
    [...new Set(rounds.filter(({ step }) => step === "decided").map(({ value }) => value))];

  if (typeof window === "undefined") {
    module.exports = { createRun, startRound, deliver, decidedValues };
    return;
  }

  // ---- the figure ----------------------------------------------------------------------------------
  const VALUES = ["pizza", "sushi", "tapas"];

  const TEXTS = {
    en: {
      story: "Five nodes must agree on one restaurant. Any of them can start a round. First it asks all nodes to "
        + "promise that they refuse older rounds. If enough of them do, it asks them to vote for a restaurant. If "
        + "enough of them vote, the restaurant is decided.",
      rule: "What is enough?",
      rules: { all: "More than half of all nodes", answers: "More than half of the answers that come" },
      tasks: {
        all: "Let the nodes decide a restaurant. Then try to get another one decided.",
        answers: "Now get two restaurants decided. Silence some of the nodes first, and then the others.",
      },
      columns: ["Node", "Promised", "Vote (round)", "Silent"], node: (node) => `node ${node}`,
      round: (number) => `round ${number}`, vote: ({ value, round }) => `${value} (${round})`,
      start: "Start a round", at: "at node", wants: "for",
      title: (number, node) => `Round ${number} of node ${node}`,
      steps: {
        prepare: ({ number }) => `It asks for a promise: refuse all rounds before ${number}.`,
        promise: () => "The answers are on their way.",
        accept: ({ value }) => `It asks for votes for ${value}.`,
        accepted: () => "The answers are on their way.",
      },
      arrows: { prepare: (round) => `promise round ${round}?`, accept: (round, value) => `vote ${value} (${round})?` },
      refuses: "no", untick: "Untick a message, and it is lost.",
      yes: "yes", voted: ({ value, round }) => `yes, voted for ${value} in round ${round}`,
      no: (promised) => `no, has promised round ${promised}`,
      colon: ": ", deliver: "The messages arrive", again: "Begin again", isSilent: "This node is silent.",
      begin: "Nothing has been decided.", isDecided: (value) => `Decided: ${value}.`,
      count: {
        all: (yes) => `yes from ${yes} of ${NODES} nodes`,
        answers: (yes, answers) => `yes in ${yes} of ${answers} answers`,
      },
      failed: (number, count) => `Round ${number} has failed: ${count}.`,
      free: (node, value) => `Node ${node} has heard of no vote, so it may propose what it wants: ${value}.`,
      bound: (node, value) => `Node ${node} has heard of a vote for ${value}. That may have been decided, so it `
        + `must propose ${value}, whatever it wants.`,
      decided: (number, value, count) => `Round ${number} has decided ${value}: ${count}.`,
      two: (values) => `Two decisions: ${values}. Two groups with no node in common can decide with this rule, and `
        + "neither hears of the other.",
    },
    fr: {
      story: "Cinq nœuds doivent se mettre d'accord sur un restaurant. Chacun peut lancer un tour. Il demande "
        + "d'abord à tous de promettre qu'ils refuseront les tours plus anciens. Si assez de nœuds promettent, il "
        + "leur demande de voter pour un restaurant. Si assez de nœuds votent, le restaurant est décidé.",
      rule: "Combien en faut-il ?",
      rules: { all: "Plus de la moitié de tous les nœuds", answers: "Plus de la moitié des réponses reçues" },
      tasks: {
        all: "Faites décider un restaurant. Essayez ensuite d'en faire décider un autre.",
        answers: "Faites maintenant décider deux restaurants. Rendez muets une partie des nœuds, puis les autres.",
      },
      columns: ["Nœud", "Promesse", "Vote (tour)", "Muet"], node: (node) => `nœud ${node}`,
      round: (number) => `tour ${number}`, vote: ({ value, round }) => `${value} (${round})`,
      start: "Lancer un tour", at: "au nœud", wants: "pour",
      title: (number, node) => `Tour ${number}, lancé par le nœud ${node}`,
      steps: {
        prepare: ({ number }) => `Il demande une promesse : refuser tous les tours avant le ${number}.`,
        promise: () => "Les réponses sont en route.",
        accept: ({ value }) => `Il demande de voter pour « ${value} ».`,
        accepted: () => "Les réponses sont en route.",
      },
      arrows: {
        prepare: (round) => `promis pour le tour ${round} ?`, accept: (round, value) => `voter ${value} (${round}) ?`,
      },
      refuses: "non", untick: "Décochez un message : il se perd.",
      yes: "oui", voted: ({ value, round }) => `oui, a voté « ${value} » au tour ${round}`,
      no: (promised) => `non, a promis le tour ${promised}`,
      colon: " : ", deliver: "Les messages arrivent", again: "Recommencer", isSilent: "Ce nœud est muet.",
      begin: "Rien n'est encore décidé.", isDecided: (value) => `Décidé : ${value}.`,
      count: {
        all: (yes) => `${yes} oui pour ${NODES} nœuds`, answers: (yes, all) => `${yes} oui sur ${all} réponses`,
      },
      failed: (number, count) => `Le tour ${number} a échoué : ${count}.`,
      free: (node, value) => `Le nœud ${node} n'a entendu parler d'aucun vote : il peut proposer ce qu'il veut, `
        + `« ${value} ».`,
      bound: (node, value) => `Le nœud ${node} apprend qu'on a voté « ${value} ». C'est peut-être déjà décidé : il `
        + `doit donc proposer « ${value} », quoi qu'il veuille.`,
      decided: (number, value, count) => `Le tour ${number} a décidé « ${value} » : ${count}.`,
      two: (values) => `Deux décisions : ${values}. Avec cette règle, deux groupes sans nœud commun peuvent décider, `
        + "et aucun n'entend parler de l'autre.",
    },
  };

  const { element, joinWords } = window.archipelElements;

  /** A run in which the wrong rule has led to two decisions. It is shown on paper. */
  function playMistake() {
    const run = createRun("answers");
    for (const [proposer, value, silent] of [[0, "pizza", [2, 3, 4]], [4, "tapas", [0, 1]]]) {
      run.silent = new Set(silent);
      const round = startRound(run, proposer, value);
      while (round.step !== "decided") deliver(run, round);
    }
    return run;
  }

  window.archipelWidgets["toy-consensus"] = (place, language) => {
    const texts = TEXTS[language];
    let run = createRun("all");

    const task = element("b");
    const status = element("p", { className: "widget-status", role: "status" });
    const cards = element("div");
    const sketch = element("div", { className: "sketch" });
    const button = (text, onclick) => element("button", { type: "button", onclick }, text);
    const nodes = Array.from({ length: NODES }, (_, node) => node);

    const radios = Object.keys(RULES).map((rule) => {
      const onchange = () => restart(rule);
      return element("input", { type: "radio", name: "toy-consensus", value: rule, onchange });
    });

    const rows = nodes.map((node) => {
      const onchange = ({ target }) => {
        run.silent[target.checked ? "add" : "delete"](node);
        draw(run);
      };
      const ariaLabel = texts.node(node + 1) + texts.colon + texts.columns[3];
      const box = element("input", { type: "checkbox", ariaLabel, onchange });
      return element("tr", {}, element("th", { scope: "row" }, String(node + 1)), element("td"), element("td"),
        element("td", {}, element("label", {}, box)));
    });

    function restart(rule) {
      run = createRun(rule);
      draw(run);
    }

    const createMenu = (options, ariaLabel) =>
      element("select", { ariaLabel }, ...options.map(([value, text]) => element("option", { value }, text)));
    const proposer = createMenu(nodes.map((node) => [node, String(node + 1)]), texts.at);
    const wanted = createMenu(VALUES.map((value) => [value, value]), texts.wants);
    const start = button(texts.start, () => {
      startRound(run, Number(proposer.value), wanted.value);
      draw(run);
    });

    /** Lets the messages of a round arrive. The focus stays at this round until it has ended. */
    function advance(round) {
      deliver(run, round);
      draw(run);
      (cards.querySelector(`[data-round="${round.number}"] button`) ?? start).focus();
    }

    /** What an answer says. A request has no such text. */
    function describeAnswer({ granted, vote }, { promised }) {
      if (granted === undefined) return "";
      if (!granted) return texts.colon + texts.no(promised);
      return texts.colon + (vote ? texts.voted(vote) : texts.yes);
    }

    /** A box for each message that is on its way. */
    function drawMessage(shown, round, message) {
      const onchange = ({ target }) => {
        message.isLost = !target.checked;
      };
      const disabled = message.node === round.proposer || shown.silent.has(message.node);
      const checked = arrives(shown, round, message);
      const box = element("input", { type: "checkbox", checked, disabled, onchange });
      const answer = describeAnswer(message, shown.voters[message.node]);
      return element("label", {}, box, ` ${texts.node(message.node + 1)}${answer}`);
    }

    function drawRound(shown, round) {
      const isSilent = shown.silent.has(round.proposer);
      const legend = element("legend", {}, `${texts.steps[round.step](round)} ${texts.untick}`);
      const messages = round.messages.map((message) => drawMessage(shown, round, message));
      const arrive = button(texts.deliver, () => advance(round));
      arrive.disabled = isSilent;
      const card = element("section", { className: "widget-round" },
        element("b", {}, texts.title(round.number, round.proposer + 1)), element("fieldset", {}, legend, ...messages),
        element("p", { className: "widget-buttons" }, arrive), isSilent ? texts.isSilent : "");
      card.dataset.round = round.number;
      return card;
    }

    /** The lines of the diagram for one step of a round. Its messages are on their way if none is `arriving`. */
    function drawArrows({ number, proposer: node, step, value, messages, arriving }) {
      const isQuestion = step === "prepare" || step === "accept";
      const label = ({ granted, vote }) => (isQuestion ? texts.arrows[step](number, value)
        : !granted ? texts.refuses : vote ? `${texts.yes}, ${texts.vote(vote)}` : texts.yes);
      const arrow = (message) => (!arriving ? "..>" : !arriving.includes(message) ? "-x" : isQuestion ? "->" : "-->");
      const others = messages.filter((message) => message.node !== node);
      return [...new Set(others.map((message) => `${arrow(message)}:${label(message)}`))].map((kind) => {
        const group = others.filter((message) => `${arrow(message)}:${label(message)}` === kind);
        const ends = [node, group.map((message) => message.node)];
        return `${ends[isQuestion ? 0 : 1]} ${arrow(group[0])} ${ends[isQuestion ? 1 : 0]}: ${label(group[0])}`;
      });
    }

    /** What has just happened, or what has been decided so far. */
    function describeRun(shown) {
      const values = decidedValues(shown);
      if (values.length > 1) return texts.two(values.join(", "));
      const { number, proposer: node, step, value, granted, answers } = shown.last ?? {};
      const count = () => texts.count[shown.rule](granted.length, answers);
      if (step === "failed") return texts.failed(number, count());
      if (step === "decided") return texts.decided(number, value, count());
      if (step === "accept") return (granted.some(({ vote }) => vote) ? texts.bound : texts.free)(node + 1, value);
      return values.length ? texts.isDecided(values[0]) : texts.begin;
    }

    function draw(shown) {
      for (const radio of radios) radio.checked = radio.value === shown.rule;
      task.textContent = joinWords(texts.tasks[shown.rule]);
      rows.forEach((row, node) => {
        const { promised, vote } = shown.voters[node];
        row.cells[1].textContent = promised ? texts.round(promised) : "";
        row.cells[2].textContent = vote ? texts.vote(vote) : "";
        row.querySelector("input").checked = shown.silent.has(node);
      });
      status.textContent = joinWords(describeRun(shown));
      const open = shown.rounds.filter(({ step }) => step !== "failed" && step !== "decided");
      cards.replaceChildren(...open.map((round) => drawRound(shown, round)));
      const outcome = shown.last?.step === "decided" ? [`${shown.last.proposer} good: ${shown.last.value}`] : [];
      window.archipelSequence(sketch, nodes.map((node) => `${node}: ${texts.node(node + 1)}`),
        [...shown.delivered.slice(-4).flatMap(drawArrows), ...outcome, ...open.flatMap(drawArrows)]);
    }

    const rules = element("fieldset", {}, element("legend", {}, texts.rule),
      ...radios.map((radio) => element("label", {}, radio, ` ${texts.rules[radio.value]}`)));
    const head = element("tr", {}, ...texts.columns.map((column) => element("th", { scope: "col" }, column)));
    const table = element("table", { className: "widget-voters" }, element("thead", {}, head),
      element("tbody", {}, ...rows));
    const buttons = element("p", { className: "widget-buttons" }, start,
      element("label", {}, `${texts.at} `, proposer), element("label", {}, `${texts.wants} `, wanted),
      button(texts.again, () => restart(run.rule)));
    place.append(element("p", {}, texts.story), rules, element("p", {}, task),
      element("div", { className: "widget-paxos" }, element("div", {}, table, buttons, cards), sketch), status);
    draw(run);
    addEventListener("beforeprint", () => run.rounds.length === 0 && draw(playMistake()));
    addEventListener("afterprint", () => draw(run));
  };
})();
