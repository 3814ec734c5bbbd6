// The power fails while an essay is saved: overwritten, written to another file, or appended to a log.
"use strict";

(() => {
  /** Four digits that depend on each letter. */
  function checksumOf(text) {
    let sum = 0;
    for (const letter of text) sum = (sum * 31 + letter.charCodeAt(0)) % 9973;
    return String(sum).padStart(4, "0");
  }

  const createEntry = (text) => `${checksumOf(text)} ${text}\n`;

  /** Reads a log from its start, and returns the essay that was saved last. */
  const replay = (log) => {
    let essay = "";
    for (const entry of log.split("\n")) {
      const checksum = entry.slice(0, 4);
      const text = entry.slice(5);
      // The power failed while this entry was written, so it was never confirmed.
      if (checksum !== checksumOf(text)) break;
      essay = text;
    }
    return essay;
  };

  /** Three ways to save an essay. */
  const WAYS = {
    // `save` returns the files if the power fails after so many bytes, and `open` reads the essay from them.
    overwrite: {
      save: (old, essay, bytes) => ({ "essay.txt": essay.slice(0, bytes) + old.slice(bytes) }),
      open: (files) => files["essay.txt"],
    },
    rename: {
      // Renaming comes after the last byte. It is a single step for the reader of the file.
      save: (old, essay, bytes) =>
        bytes > essay.length ? { "essay.txt": essay } : { "essay.txt": old, "essay.new": essay.slice(0, bytes) },
      open: (files) => files["essay.txt"],
    },
    log: {
      save: (old, essay, bytes) => ({ "essay.log": createEntry(old) + createEntry(essay).slice(0, bytes) }),
      open: (files) => replay(files["essay.log"]),
    },
  };

  if (typeof window === "undefined") {
    module.exports = { WAYS, createEntry, replay };
    return;
  }

  // ---- the figure ----------------------------------------------------------------------------------
  const TEXTS = {
    en: {
      old: "Cats have nine lives.", essay: "Cats have only one life.", file: "essay",
      story: "You correct one sentence of your essay, and save it. Three programs write the new text to the disk "
        + "in different ways. Then the power fails.",
      slider: "Move the power failure over the bytes:",
      task: "Where must the power fail so that the old text and the new one are both lost?",
      ways: {
        overwrite: "Overwrite the file", rename: "Write another file, then rename it",
        log: "Append to a log, with a checksum",
      },
      opened: "after the restart", quote: (text) => `“${text}”`,
      results: { old: "the old text", new: "the new text", damaged: "damaged: neither the old nor the new text" },
      bytes: (count) => `${count} bytes`,
      found: "Overwriting can lose both. Can the other two programs lose them as well? Try all bytes.",
      why: "No, they cannot: they never change the old text, but write the new one beside it. Renaming is a single "
        + "step, so the file is the old one or the new one. In the log, the checksum shows that the last entry is "
        + "incomplete, and the one before it counts. In this figure, the bytes reach the disk in order. A real "
        + "program must make sure of that: it flushes the new file before it renames it.",
    },
    fr: {
      old: "Les chats ont sept vies.", essay: "Les chats n'ont qu'une vie.", file: "expose",
      story: "Vous corrigez une phrase de votre exposé, et vous l'enregistrez. Trois programmes écrivent le nouveau "
        + "texte sur le disque, chacun à sa manière. Puis le courant est coupé.",
      slider: "Déplacez la coupure le long des octets :",
      task: "Où faut-il couper le courant pour perdre à la fois l'ancien texte et le nouveau ?",
      ways: {
        overwrite: "Écraser le fichier", rename: "Écrire un autre fichier, puis le renommer",
        log: "Ajouter à un journal, avec une somme de contrôle",
      },
      opened: "après le redémarrage", quote: (text) => `« ${text} »`,
      results: { old: "l'ancien texte", new: "le nouveau texte", damaged: "abîmé : ni l'ancien, ni le nouveau" },
      bytes: (count) => `${count} octets`,
      found: "En écrasant le fichier, on peut perdre les deux. Et avec les deux autres programmes ? Essayez tous les "
        + "octets.",
      why: "Non, c'est impossible : ils ne touchent pas à l'ancien texte, mais écrivent le nouveau à côté. Le "
        + "renommage se fait d'un coup : le fichier est soit l'ancien, soit le nouveau. Dans le journal, la somme de "
        + "contrôle montre que la dernière entrée est incomplète, et c'est la précédente qui compte. Dans cette "
        + "figure, les octets arrivent sur le disque dans l'ordre. Un vrai programme doit s'en assurer : il force "
        + "l'écriture du nouveau fichier avant de le renommer.",
    },
  };

  const { element, joinWords } = window.archipelElements;

  window.archipelWidgets["half-a-file"] = (place, language) => {
    const texts = TEXTS[language];
    const { old, essay } = texts;
    const bytesMax = createEntry(essay).length;
    /** What the reader has seen: the task is solved at the first damage, and explained after all bytes. */
    const seen = { damage: false, end: false };

    const slider = element("input", { type: "range", min: 0, max: bytesMax, value: 0 });
    slider.addEventListener("input", () => explain(draw(Number(slider.value))));
    slider.style.setProperty("--bytes", bytesMax);
    const ways = element("div", { className: "widget-saves" });
    const status = element("p", { className: "widget-status", role: "status" });
    const why = element("p", { hidden: true }, texts.why);

    function judge(text) {
      if (text === old) return "old";
      return text === essay ? "new" : "damaged";
    }

    /** A file, with a line where the power has failed. */
    function drawFile(way, name, content, bytes) {
      const isRenamed = way === "rename" && bytes > essay.length;
      const isWritten = !isRenamed && (way !== "rename" || name === "essay.new");
      const start = way === "log" ? createEntry(old).length : 0;
      const end = isWritten ? Math.min(start + bytes, content.length) : start;
      const written = element("mark", { className: bytes < bytesMax && isWritten ? "cut" : "" });
      written.textContent = content.slice(start, end);
      const label = element("small", {}, name.replace("essay", texts.file));
      return element("div", {}, label, element("pre", {}, content.slice(0, start), written, content.slice(end)));
    }

    function drawWay(way, bytes) {
      const files = WAYS[way].save(old, essay, bytes);
      const text = WAYS[way].open(files);
      const result = judge(text);
      const shown = Object.entries(files).map(([name, content]) => drawFile(way, name, content, bytes));
      const opened = element("div", {}, element("small", {}, texts.opened), element("p", {}, texts.quote(text)),
        element("span", { className: result }, texts.results[result]));
      const section = element("section", {}, element("b", {}, texts.ways[way]), element("div", {}, ...shown), opened);
      return { section, result };
    }

    /** Draws all files if the power fails after so many bytes. Returns what the reader opens then. */
    function draw(bytes) {
      const drawn = Object.keys(WAYS).map((way) => ({ way, ...drawWay(way, bytes) }));
      ways.replaceChildren(...drawn.map(({ section }) => section));
      const results = drawn.map(({ way, result }) => `${texts.ways[way]}: ${texts.results[result]}`);
      slider.ariaValueText = `${texts.bytes(bytes)}. ${results.join(". ")}.`;
      return drawn.map(({ result }) => result);
    }

    function explain(results) {
      seen.damage ||= results.includes("damaged");
      seen.end ||= Number(slider.value) === bytesMax;
      if (seen.damage) status.textContent = joinWords(texts.found);
      why.hidden = !(seen.damage && seen.end);
    }

    const control = element("label", { className: "widget-cut" }, texts.slider, slider);
    const task = element("p", {}, element("b", {}, texts.task));
    place.append(element("p", {}, texts.story), task, control, ways, status, why);
    draw(0);
    // On paper, the power fails in the middle of the text if the reader has not chosen another moment.
    addEventListener("beforeprint", () => slider.value === "0" && draw(14));
    addEventListener("afterprint", () => draw(Number(slider.value)));
  };
})();
