// Message order: three readers hear the same two speakers, over links that are not equally fast.
"use strict";

(() => {
  /** Shows the message if it is the next one, and holds it back if an earlier one is missing. */
  const receiveNumbered = (reader, message) => {
    // This message has been shown already. It was late, so the reader asked for it, and it has come twice.
    if (message.number < reader.next) return;

    reader.held.set(message.number, message);
    while (reader.held.has(reader.next)) {
      reader.shown.push(reader.held.get(reader.next));
      reader.held.delete(reader.next);
      reader.next += 1;
    }
  };

  const receiveAny = (reader, message) => reader.shown.push(message);

  /** Speaker 0 asks, and speaker 1 answers. The times are in seconds. */
  const MESSAGES = [
    { number: 1, speaker: 0, sentAt: 0 },
    { number: 2, speaker: 1, sentAt: 2 },
    { number: 3, speaker: 0, sentAt: 4 },
    { number: 4, speaker: 1, sentAt: 6 },
  ];
  const END = 20;

  /**
   * Returns what a reader has after so many seconds. `delays` has the delay from each speaker, and `lost` is the
   * number of a message that does not arrive, or 0.
   */
  function playReader({ delays, lost }, isNumbered, end) {
    const reader = { next: 1, shown: [], held: new Map() };
    /** When the reader has asked for a message, by its number. The answer takes a second. */
    const asked = new Map();
    let waited = 0;
    for (let now = 0; now <= end; now++) {
      const { next } = reader;
      const arrives = ({ number, speaker, sentAt }) =>
        (number !== lost && sentAt + delays[speaker] === now) || asked.get(number) === now - 1;
      for (const message of MESSAGES.filter(arrives)) (isNumbered ? receiveNumbered : receiveAny)(reader, message);
      // A message that is missing for some time may be lost.
      waited = reader.held.size > 0 && reader.next === next ? waited + 1 : 0;
      if (waited === 3) asked.set(reader.next, now);
    }
    return { ...reader, asked };
  }

  if (typeof window === "undefined") {
    module.exports = { END, playReader };
    return;
  }

  // ---- the figure ----------------------------------------------------------------------------------
  const DELAYS = [1, 2, 4, 8];

  const TEXTS = {
    en: {
      speakers: ["Ada", "Ben"], readers: ["Cleo", "Dan", "Eve"],
      messages: ["Shall we sell?", "No!", "Shall we wait?", "Yes!"],
      story: "Ada asks: “Shall we sell?” Ben answers: “No!” Ada asks: “Shall we wait?” Ben answers: “Yes!” Cleo, Dan "
        + "and Eve read along. Each of them has a link to Ada and one to Ben, and you decide how slow these are.",
      task: "Who takes the “Yes!” as advice to sell? Then let a counter number the messages, and play again.",
      numbered: "A counter numbers the messages",
      lost: (name) => `Lost on its way to ${name}:`, nothing: "nothing",
      delay: (speaker, reader) => `Delay from ${speaker} to ${reader}`, seconds: (count) => `${count} s`,
      next: "Next arrival", toEnd: "To the end", again: "Again",
      begin: "Nothing has arrived yet.", time: (count) => `After ${count} s:`,
      reads: (name, messages) => `${name} reads ${messages.map((message) => `“${message}”`).join(" ")}`,
      holds: (name, number, missing) => `${name} holds back ${number}, because ${missing} is missing.`,
      asks: (name, missing) => `${name} has waited for ${missing} and asks for it.`,
      ignores: (name) => `${name} receives a message for the second time and ignores it.`,
      held: "held back",
      sells: (name) => `${name} reads “Shall we sell?” “Yes!”, and sells.`,
      differs: (names) => `The order is wrong for ${names}.`,
      missed: (name) => `${name} has missed a message, and cannot know it.`,
      missedLast: (name) => `${name} does not know that there is a message 4: no later number shows the gap.`,
      same: "All three have read the same messages, in the order in which they were sent.",
    },
    fr: {
      speakers: ["Ada", "Ben"], readers: ["Cleo", "Dan", "Eve"],
      messages: ["On vend ?", "Non !", "On attend ?", "Oui !"],
      story: "Ada demande : « On vend ? » Ben répond : « Non ! » Ada demande : « On attend ? » Ben répond : "
        + "« Oui ! » Cleo, Dan et Eve lisent la conversation. Chacun a une liaison avec Ada et une autre avec "
        + "Ben, et c'est vous qui décidez de leur lenteur.",
      task: "Qui lit qu'il faut vendre ? Faites ensuite numéroter les messages par un compteur, et recommencez.",
      numbered: "Un compteur numérote les messages",
      lost: (name) => `Perdu en route vers ${name} :`, nothing: "rien",
      delay: (speaker, reader) => `Délai de ${speaker} à ${reader}`, seconds: (count) => `${count} s`,
      next: "Arrivée suivante", toEnd: "Jusqu'à la fin", again: "Recommencer",
      begin: "Rien n'est encore arrivé.", time: (count) => `Après ${count} s :`,
      reads: (name, messages) => `${name} lit ${messages.map((message) => `« ${message} »`).join(" ")}`,
      holds: (name, number, missing) => `${name} met le ${number} de côté, car il manque le ${missing}.`,
      asks: (name, missing) => `${name} a assez attendu le ${missing} et le redemande.`,
      ignores: (name) => `${name} reçoit un message pour la seconde fois et l'ignore.`,
      held: "de côté",
      sells: (name) => `${name} lit « On vend ? » « Oui ! », et vend.`,
      differs: (names) => `L'ordre est faux pour ${names}.`,
      missed: (name) => `${name} a manqué un message, et ne peut pas le savoir.`,
      missedLast: (name) => `${name} ignore qu'il existe un message 4 : aucun numéro suivant ne révèle le trou.`,
      same: "Tous les trois ont lu la même chose, dans l'ordre de la conversation.",
    },
  };

  const { element, joinWords } = window.archipelElements;

  window.archipelWidgets["message-order"] = (place, language) => {
    const texts = TEXTS[language];
    const run = {
      now: 0, isNumbered: false,
      readers: [{ delays: [1, 1], lost: 0 }, { delays: [1, 4], lost: 0 }, { delays: [4, 1], lost: 0 }],
    };

    const lists = texts.readers.map(() => element("ol"));
    const status = element("p", { className: "widget-status", role: "status" });
    const button = (text, onclick) => element("button", { type: "button", onclick }, text);
    const next = button(texts.next, () => play(nextMoment()));
    const toEnd = button(texts.toEnd, () => play(END));
    const again = button(texts.again, () => play(0));

    const textOf = ({ number }) => texts.messages[number - 1];

    /** What happens to a reader in one second, in words. */
    function describeSecond(reader, now) {
      const name = texts.readers[reader];
      const before = playReader(run.readers[reader], run.isNumbered, now - 1);
      const after = playReader(run.readers[reader], run.isNumbered, now);
      const shown = after.shown.slice(before.shown.length).map(textOf);
      const events = shown.length ? [texts.reads(name, shown)] : [];
      const held = [...after.held.keys()].filter((number) => !before.held.has(number));
      events.push(...held.map((number) => texts.holds(name, number, after.next)));
      if (after.asked.size > before.asked.size) events.push(texts.asks(name, after.next));
      const { delays, lost } = run.readers[reader];
      const isLate = ({ number, speaker, sentAt }) =>
        number !== lost && sentAt + delays[speaker] === now && number < before.next;
      if (run.isNumbered && MESSAGES.some(isLate)) events.push(texts.ignores(name));
      return events;
    }

    const describeAll = (now) => texts.readers.flatMap((_, reader) => describeSecond(reader, now));

    /** The next second in which something happens, or the end. */
    function nextMoment() {
      let now = run.now + 1;
      while (now < END && describeAll(now).length === 0) now++;
      return now;
    }

    /** Says who has read something else than what was said, when everything has arrived. */
    function judge() {
      const verdicts = [];
      const disordered = [];
      texts.readers.forEach((name, reader) => {
        const numbers = playReader(run.readers[reader], run.isNumbered, END).shown.map(({ number }) => number);
        if (numbers.some((number, index) => number < numbers[index - 1])) disordered.push(name);
        if (numbers.join("").includes("14")) verdicts.push(texts.sells(name));
        const missed = run.isNumbered ? texts.missedLast : texts.missed;
        if (numbers.length < MESSAGES.length) verdicts.push(missed(name));
      });
      if (disordered.length) verdicts.unshift(texts.differs(new Intl.ListFormat(language).format(disordered)));
      return verdicts.length ? verdicts.join(" ") : texts.same;
    }

    /** Continues until this second. When the focused button disappears, another one gets the focus. */
    function play(now) {
      const focused = document.activeElement;
      run.now = now;
      draw(run.now);
      if (focused?.hidden) (again.hidden ? next : again).focus();
    }

    function drawMessage(message, className) {
      const number = run.isNumbered ? element("b", {}, `${message.number} `) : "";
      const note = className.includes("held") ? element("small", {}, ` ${texts.held}`) : "";
      const classes = `speaker-${message.speaker} ${className}`;
      return element("li", { className: classes }, number, textOf(message), note);
    }

    function draw(now) {
      lists.forEach((list, reader) => {
        const { shown, held } = playReader(run.readers[reader], run.isNumbered, now);
        const before = playReader(run.readers[reader], run.isNumbered, now - 1);
        const isNew = (index) => now < END && index >= before.shown.length;
        list.replaceChildren(
          ...shown.map((message, index) => drawMessage(message, isNew(index) ? "new" : "")),
          ...[...held.values()].map((message) => drawMessage(message, "held")),
        );
      });
      const describeMoment = () => `${texts.time(now)} ${describeAll(now).join(" ")}`;
      status.textContent = joinWords(now === 0 ? texts.begin : now === END ? judge() : describeMoment());
      next.hidden = now === END;
      toEnd.hidden = now === END;
      again.hidden = now < END;
    }

    function createMenu(options, value, ariaLabel, onchange) {
      const menu = element("select", { ariaLabel, onchange: () => onchange(Number(menu.value)) });
      menu.append(...options.map(([number, text]) => element("option", { value: number }, text)));
      menu.value = value;
      return menu;
    }

    /** Returns a function that changes a delay. At the end of a run, the new order appears at once. */
    const changeDelay = (delays, speaker) => (delay) => {
      delays[speaker] = delay;
      draw(run.now);
    };

    const createColumn = (name, reader) => {
      const { delays } = run.readers[reader];
      const seconds = DELAYS.map((delay) => [delay, texts.seconds(delay)]);
      const menus = texts.speakers.map((speaker, index) => element("label", {}, element("span", {}, speaker), " ",
        createMenu(seconds, delays[index], texts.delay(speaker, name), changeDelay(delays, index))));
      return element("section", { ariaLabel: name }, element("b", {}, name), ...menus, lists[reader]);
    };

    // What a reader holds back or asks for can only be seen during a run, so these two begin a new one.
    const onchange = ({ target }) => {
      run.isNumbered = target.checked;
      play(0);
    };
    const changeLost = (number) => {
      run.readers[0].lost = number;
      play(0);
    };
    const numbered = element("input", { type: "checkbox", onchange });
    const [first] = texts.readers;
    const losses = [[0, texts.nothing], ...texts.messages.map((text, index) => [index + 1, text])];
    const lost = createMenu(losses, 0, texts.lost(first), changeLost);
    const options = element("div", { className: "widget-order-options" },
      element("label", {}, numbered, ` ${texts.numbered}`), element("label", {}, texts.lost(first), " ", lost));
    const columns = element("div", { className: "widget-readers" }, ...texts.readers.map(createColumn));
    const buttons = element("p", { className: "widget-buttons" }, next, toEnd, again);
    const task = element("p", {}, element("b", {}, texts.task));
    place.append(element("p", {}, texts.story), task, options, columns, status, buttons);
    draw(0);
    // On paper, a run that has not begun shows its end.
    addEventListener("beforeprint", () => run.now === 0 && draw(END));
    addEventListener("afterprint", () => draw(run.now));
  };
})();
