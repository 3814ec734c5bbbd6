// Two generals: no number of confirmations makes both sure, because the last one may be lost.
"use strict";

(() => {
  /** One of the generals. */
  const createGeneral = (lastConfirmation) => ({
    attacks: false,

    // Receives a message and returns the answer. Message 0 proposes the attack, and message n is confirmation n.
    receive(message) {
      const answer = message < lastConfirmation ? message + 1 : null;
      // Nobody answers the last confirmation, so its sender attacks without knowing whether it arrives.
      if (message === lastConfirmation || answer === lastConfirmation) this.attacks = true;
      return answer;
    },
  });

  const receiverOf = (message) => (message + 1) % 2;

  /**
   * Plays a plan, which is the number of confirmations, until this many messages have arrived. Returns both generals,
   * and the message that is on its way, or null.
   */
  function playMessages(plan, arrived) {
    const generals = [createGeneral(plan), createGeneral(plan)];
    let message = 0;
    for (let count = 0; count < arrived; count++) message = generals[receiverOf(message)].receive(message);
    return { generals, message };
  }

  if (typeof window === "undefined") {
    module.exports = { playMessages };
    return;
  }

  // ---- the figure ----------------------------------------------------------------------------------
  const PLANS = [1, 2, 3, 4, 5, 6];
  const NAMES = ["A", "B"];

  const TEXTS = {
    en: {
      story: "General A wants to attack at dawn, together with general B. Whoever attacks alone is defeated. "
        + "Messengers are sometimes caught, so each message is confirmed, and each confirmation as well.",
      plan: "How many confirmations do they agree on?",
      rule: "Nobody confirms the last one. So the general who sends it attacks without an answer, and the other one "
        + "attacks only if it arrives.",
      task: "Which message must be lost so that only one general attacks?",
      general: (name) => `General ${name}`, attacks: "attacks", waits: "waits",
      proposal: "Proposal: attack at dawn", confirmation: (message) => `Confirmation ${message}`, lost: "lost",
      message: (message) => (message === 0 ? "the proposal" : `confirmation ${message}`),
      knowsNothing: "Has received nothing.", knowsProposal: "Knows the proposal.",
      knowsArrival: (message) => `Knows that ${message} has arrived.`,
      knowsAttack: (name) => `Knows that ${name} attacks, too.`,
      doubts: (message) => `Does not know whether ${message} will arrive.`,
      underway: (message, name) => `On its way to ${name}: ${message}.`,
      arrives: "The message arrives", isLost: "The message is lost", again: "Play again",
      both: "Every message has arrived. Both attack, and win. Play again, and lose one message.",
      none: "Nobody attacks, so nobody is defeated. Play again, and lose another message.",
      alone: (name) => `Only ${name} attacks, and is defeated. This plan has failed. Does another one work?`,
      broken: "Plans that have failed", columns: ["Plan", "Lost", "Attacks alone"],
      conclusion: "It is always the last confirmation. One more does not help: then that one is the last, and can be "
        + "lost as well. No number of confirmations is enough.",
    },
    fr: {
      story: "Le général A veut attaquer à l'aube, en même temps que le général B. Celui qui attaque seul est battu. "
        + "Les messagers se font parfois capturer : chaque message est donc confirmé, et chaque confirmation aussi.",
      plan: "Combien de confirmations prévoient-ils ?",
      rule: "Personne ne confirme la dernière. Le général qui l'envoie attaque donc sans réponse, et l'autre n'attaque "
        + "que s'il la reçoit.",
      task: "Quel message doit se perdre pour qu'un seul général attaque ?",
      general: (name) => `Général ${name}`, attacks: "attaque", waits: "attend",
      proposal: "Proposition : attaquer à l'aube", confirmation: (message) => `Confirmation ${message}`, lost: "perdue",
      message: (message) => (message === 0 ? "la proposition" : `la confirmation ${message}`),
      knowsNothing: "N'a rien reçu.", knowsProposal: "Connaît la proposition.",
      knowsArrival: (message) => `Sait que ${message} est arrivée.`,
      knowsAttack: (name) => `Sait que ${name} attaque aussi.`,
      doubts: (message) => `Ne sait pas si ${message} arrivera.`,
      underway: (message, name) => `En route vers ${name} : ${message}.`,
      arrives: "Le message arrive", isLost: "Le message se perd", again: "Recommencer",
      both: "Tous les messages sont arrivés. Les deux attaquent, et gagnent. Recommencez en perdant un message.",
      none: "Personne n'attaque, donc personne n'est battu. Recommencez en perdant un autre message.",
      alone: (name) => `Seul ${name} attaque, et il est battu. Ce plan a échoué. Un autre marche-t-il ?`,
      broken: "Les plans qui ont échoué", columns: ["Plan", "Perdue", "Attaque seul"],
      conclusion: "C'est toujours la dernière confirmation. En ajouter une ne sert à rien : c'est alors elle la "
        + "dernière, et elle peut se perdre aussi. Aucun nombre de confirmations ne suffit.",
    },
  };

  const { element, joinWords } = window.archipelElements;

  window.archipelWidgets["two-generals"] = (place, language) => {
    const texts = TEXTS[language];
    const run = { plan: 3, arrived: 0, isLost: false };
    /** The plans that the reader has broken. */
    const broken = new Set();

    const generals = element("div", { className: "widget-columns" });
    const messages = element("ol", { className: "widget-messages" });
    const status = element("p", { className: "widget-status", role: "status" });
    const button = (text, onclick) => element("button", { type: "button", onclick }, text);
    const arrives = button(texts.arrives, () => play({ arrived: run.arrived + 1 }));
    const isLost = button(texts.isLost, () => play({ isLost: true }));
    const again = button(texts.again, () => play({ arrived: 0, isLost: false }));
    const table = element("div");
    const conclusion = element("p", { className: "widget-status", role: "status" });

    const planChoice = (plan) => {
      const onchange = () => play({ plan, arrived: 0, isLost: false });
      const radio = element("input", { type: "radio", name: "two-generals", checked: plan === run.plan, onchange });
      return element("label", {}, radio, ` ${plan}`);
    };

    /** Changes the run. When the focused button disappears, the next one gets the focus. */
    function play(change) {
      const focused = document.activeElement;
      Object.assign(run, change);
      if (run.isLost && attackersOf(run).length === 1) broken.add(run.plan);
      draw(run);
      drawBroken();
      if (focused?.hidden) (again.hidden ? arrives : again).focus();
    }

    const attackersOf = ({ plan, arrived }) =>
      NAMES.filter((_, index) => playMessages(plan, arrived).generals[index].attacks);

    function describeKnowledge(general, { plan, arrived }) {
      // The last message that this general has received, or a negative number.
      const received = receiverOf(arrived - 1) === general ? arrived - 1 : arrived - 2;
      if (received < 0 && general === 1) return texts.knowsNothing;
      if (received < 0) return texts.doubts(texts.message(0));
      if (received === plan) return texts.knowsAttack(NAMES[1 - general]);
      const known = received === 0 ? texts.knowsProposal : texts.knowsArrival(texts.message(received - 1));
      return `${known} ${texts.doubts(texts.message(received + 1))}`;
    }

    function drawMessage(message, { arrived, isLost: lost }) {
      const state = message < arrived ? "arrived" : message > arrived ? "waiting" : lost ? "lost" : "underway";
      const label = message === 0 ? texts.proposal : texts.confirmation(message);
      const direction = receiverOf(message) === 1 ? "to-right" : "to-left";
      const note = state === "lost" ? ` (${texts.lost})` : "";
      return element("li", { className: `${state} ${direction}` }, label + note, element("i"));
    }

    function judge(attackers) {
      if (attackers.length === 1) return texts.alone(attackers[0]);
      return attackers.length === 2 ? texts.both : texts.none;
    }

    function drawBroken() {
      if (broken.size === 0) return;
      const row = (tag, cells) => element("tr", {}, ...cells.map((cell) => element(tag, {}, cell)));
      // The last confirmation was lost, and its sender attacked.
      const rows = PLANS.filter((plan) => broken.has(plan)).map((plan) =>
        row("td", [String(plan), texts.confirmation(plan), NAMES[1 - receiverOf(plan)]]));
      const caption = element("caption", {}, texts.broken);
      table.replaceChildren(element("table", {}, caption, row("th", texts.columns), ...rows));
      if (broken.size >= 3) conclusion.textContent = joinWords(texts.conclusion);
    }

    function draw(shown) {
      const played = playMessages(shown.plan, shown.arrived);
      const isOver = shown.isLost || played.message === null;
      generals.replaceChildren(...played.generals.map(({ attacks }, index) => element("div", {},
        element("b", {}, texts.general(NAMES[index])), " ",
        element("span", { className: attacks ? "widget-yes" : "widget-no" }, attacks ? texts.attacks : texts.waits),
        element("p", {}, describeKnowledge(index, shown)))));
      const all = Array.from({ length: shown.plan + 1 }, (_, message) => drawMessage(message, shown));
      messages.replaceChildren(...all);
      status.textContent = joinWords(isOver
        ? judge(attackersOf(shown))
        : texts.underway(texts.message(played.message), NAMES[receiverOf(played.message)]));
      arrives.hidden = isOver;
      isLost.hidden = isOver;
      again.hidden = !isOver;
    }

    const plans = element("fieldset", {}, element("legend", {}, texts.plan), ...PLANS.map(planChoice));
    const buttons = element("p", { className: "widget-buttons" }, arrives, isLost, again);
    const task = element("p", {}, `${texts.rule} `, element("b", {}, texts.task));
    place.append(element("p", {}, texts.story), plans, task, generals, messages, status, buttons, table, conclusion);
    draw(run);
    // On paper, a run that has not begun shows how it would end.
    const isUntouched = () => run.arrived === 0 && !run.isLost;
    addEventListener("beforeprint", () => isUntouched() && draw({ ...run, arrived: run.plan, isLost: true }));
    addEventListener("afterprint", () => draw(run));
  };
})();
