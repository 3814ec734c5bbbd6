// Machines join and leave: with modulo nearly all keys move, and on a ring only those that have to.
"use strict";

(() => {
  /** FNV-1a. The last three lines mix its bits, or similar texts would be close on the ring. */
  function hash(text) {
    let number = 2_166_136_261;
    for (const letter of text) number = Math.imul(number ^ letter.charCodeAt(0), 16_777_619);
    number = Math.imul(number ^ (number >>> 16), 0x21f0aaad);
    number = Math.imul(number ^ (number >>> 15), 0x735a2d97);
    return (number ^ (number >>> 15)) >>> 0;
  }

  const placeByModulo = (position, machines) => machines[position % machines.length];

  /** The points of all machines, in their order on the ring. */
  function buildRing(machines, pointsEach) {
    const pointsOf = (machine) =>
      Array.from({ length: pointsEach }, (_, index) => ({ machine, position: hash(`${machine} ${index + 1}`) }));
    return machines.flatMap(pointsOf).sort((one, other) => one.position - other.position);
  }

  /** The next point decides. After the last point comes the first one. */
  function placeOnRing(position, ring) {
    const next = ring.find((point) => point.position >= position) ?? ring[0];
    return next.machine;
  }

  const KEYS = Array.from({ length: 10_000 }, (_, index) => hash(`key ${index + 1}`));

  /** Returns the machine of each key, for both methods. */
  function placeKeys({ machines, pointsEach }) {
    const ring = buildRing(machines, pointsEach);
    return {
      modulo: KEYS.map((key) => placeByModulo(key, machines)),
      ring: KEYS.map((key) => placeOnRing(key, ring)),
    };
  }

  /** Counts the keys of each machine, and how many of them were on another one before. */
  function countKeys(machines, places, oldPlaces) {
    const counts = machines.map((machine) => ({ machine, keys: 0, moved: 0 }));
    for (const [index, machine] of places.entries()) {
      const count = counts[machines.indexOf(machine)];
      count.keys += 1;
      if (machine !== oldPlaces[index]) count.moved += 1;
    }
    return counts;
  }

  if (typeof window === "undefined") {
    module.exports = { placeKeys, countKeys };
    return;
  }

  // ---- the figure ----------------------------------------------------------------------------------
  const ALL_MACHINES = ["A", "B", "C", "D", "E", "F"];
  const START = { machines: ["A", "B", "C"], pointsEach: 100 };

  const TEXTS = {
    en: {
      story: "10,000 keys are stored on three machines. Both methods first compute a number from the key, its hash. "
        + "Then they choose the machine in different ways.",
      task: "Let machine D join. How many keys will have to move?",
      machines: "Machines", points: "Points on the ring for each machine:",
      modulo: "Modulo", moduloRule: "The remainder decides: hash % number of machines. These are the hashes 0 to 23.",
      ring: "Ring", ringRule: "Hashes are places on a ring. The next point clockwise decides.",
      moved: (count) => `${count} keys moved`, largest: (share) => `largest share: ${share}`,
      legend: "Keys that have moved are highlighted.",
      joins: (machine) => `Machine ${machine} joins.`, leaves: (machine) => `Machine ${machine} leaves.`,
      result: (modulo, ring) => `With modulo, ${modulo} keys move, and on the ring ${ring}.`,
      moduloWhy: "With modulo, a key stays only if the old and the new remainder lead to the same machine.",
      joinsWhy: (machine) => `On the ring, ${machine} takes over the keys before its points. No key moves between `
        + "the other machines.",
      leavesWhy: (machine) => `On the ring, each key of ${machine} goes to the next point. All others stay.`,
      tryPoints: "Now try it with one point for each machine.",
      fewPoints: "With few points, chance decides how large the shares are. Many points even them out.",
      shares: (points, share) => `Points for each machine: ${points}. Largest share on the ring: ${share}.`,
    },
    fr: {
      story: "10 000 clés sont réparties sur trois machines. Les deux méthodes calculent d'abord un nombre à partir "
        + "de la clé : son hachage. Ensuite, elles choisissent la machine de deux manières différentes.",
      task: "Ajoutez la machine D. Combien de clés devront déménager ?",
      machines: "Machines", points: "Points de chaque machine sur l'anneau :",
      modulo: "Modulo", moduloRule: "Le reste décide : hachage % nombre de machines. Voici les hachages 0 à 23.",
      ring: "Anneau", ringRule: "Chaque hachage est un endroit de l'anneau. Le point suivant décide, dans le sens "
        + "des aiguilles d'une montre.",
      moved: (count) => `${count} clés déplacées`, largest: (share) => `plus grande part : ${share}`,
      legend: "Ce qui a changé de machine est en couleur vive.",
      joins: (machine) => `La machine ${machine} arrive.`, leaves: (machine) => `La machine ${machine} s'en va.`,
      result: (modulo, ring) => `Avec le modulo, ${modulo} clés déménagent ; sur l'anneau, ${ring}.`,
      moduloWhy: "Avec le modulo, une clé ne reste en place que si l'ancien et le nouveau reste désignent la même "
        + "machine.",
      joinsWhy: (machine) => `Sur l'anneau, ${machine} reprend les clés situées avant ses points. Aucune clé ne `
        + "passe d'une ancienne machine à une autre.",
      leavesWhy: (machine) => `Sur l'anneau, chaque clé de ${machine} passe au point suivant. Les autres ne `
        + "bougent pas.",
      tryPoints: "Essayez maintenant avec un seul point par machine.",
      fewPoints: "Avec peu de points, la taille des parts dépend du hasard. Beaucoup de points les égalisent.",
      shares: (points, share) => `Points de chaque machine : ${points}. Plus grande part sur l'anneau : ${share}.`,
    },
  };

  const { element, joinWords } = window.archipelElements;

  /** An element in the colour of a machine, which is stronger if something has moved there. */
  function colour(machine, hasMoved, created) {
    created.dataset.machine = machine;
    created.classList.toggle("moved", hasMoved);
    return created;
  }

  /** The machines of the first hashes. */
  function drawRemainders(now, before) {
    const cells = Array.from({ length: 24 }, (_, position) => {
      const machine = placeByModulo(position, now.machines);
      const hasMoved = machine !== placeByModulo(position, before.machines);
      return colour(machine, hasMoved, element("span", {}, element("small", {}, String(position)), machine));
    });
    return element("div", { className: "widget-remainders", ariaHidden: true }, ...cells);
  }

  /** The ring, cut at the points of before and now, so that each piece has one old and one new machine. */
  function drawRing(now, before) {
    const [ring, oldRing] = [now, before].map(({ machines, pointsEach }) => buildRing(machines, pointsEach));
    const END = 2 ** 32;
    const ends = [...new Set([...ring, ...oldRing].map(({ position }) => position)), END];
    ends.sort((one, other) => one - other);
    const at = (position, radius) => {
      const angle = (position / END) * 2 * Math.PI;
      return `${(Math.sin(angle) * radius).toFixed(2)} ${(-Math.cos(angle) * radius).toFixed(2)}`;
    };
    const pieces = ends.map((end, index) => {
      const start = ends[index - 1] ?? 0;
      const machine = placeOnRing(end, ring);
      const className = machine === placeOnRing(end, oldRing) ? "" : "moved";
      const isLong = end - start > END / 2 ? 1 : 0;
      const arc = `<path data-machine="${machine}" class="${className}"
        d="M${at(start, 80)}A80 80 0 ${isLong} 1 ${at(end, 80)}"/>`;
      if (end - start < END / 30) return arc;
      const [x, y] = at((start + end) / 2, 58).split(" ");
      return `${arc}<text x="${x}" y="${y}">${machine}</text>`;
    });
    const dots = now.pointsEach > 10 ? [] : ring.map(({ position }) => `M${at(position, 72)}L${at(position, 88)}`);
    const picture = element("div", { className: "widget-ring" });
    picture.innerHTML = `<svg viewBox="-90 -90 180 180" aria-hidden="true">${pieces.join("")}
      <path class="points" d="${dots.join("")}"/></svg>`;
    return picture;
  }

  window.archipelWidgets["hash-ring"] = (place, language) => {
    const texts = TEXTS[language];
    const format = (number) => number.toLocaleString(language);
    const formatShare = (keys) =>
      (keys / KEYS.length).toLocaleString(language, { style: "percent", minimumFractionDigits: 1 });
    let shown = START;

    const status = element("p", { className: "widget-status", role: "status" }, texts.task);
    const why = element("p");
    const legend = element("p", {}, texts.legend);
    const methods = element("div", { className: "widget-methods" });
    const pointsCount = element("span", { ariaHidden: true });
    const slider = element("input", { type: "range", min: 1, max: 100, value: START.pointsEach });
    slider.addEventListener("input", () => {
      shown = { ...shown, pointsEach: Number(slider.value) };
      const { ring } = draw(shown, shown);
      status.textContent = joinWords(texts.shares(shown.pointsEach, formatShare(ring.largest)));
      why.textContent = shown.pointsEach <= 10 ? texts.fewPoints : "";
    });

    const boxes = ALL_MACHINES.map((machine) => {
      const box = element("input", { type: "checkbox", checked: START.machines.includes(machine) });
      box.addEventListener("change", () => changeMachine(machine, box.checked));
      return element("label", {}, box, ` ${machine}`);
    });

    function changeMachine(machine, joins) {
      const before = shown;
      const isThere = (one) => (one === machine ? joins : before.machines.includes(one));
      shown = { ...before, machines: ALL_MACHINES.filter(isThere) };
      // The last machine cannot leave.
      for (const label of boxes) {
        const box = label.querySelector("input");
        box.disabled = box.checked && shown.machines.length === 1;
      }
      explain(machine, joins, draw(shown, before));
    }

    function explain(machine, joins, { modulo, ring }) {
      const change = joins ? texts.joins(machine) : texts.leaves(machine);
      status.textContent = joinWords(`${change} ${texts.result(format(modulo.moved), format(ring.moved))}`);
      const reason = joins ? texts.joinsWhy(machine) : texts.leavesWhy(machine);
      const next = shown.pointsEach > 10 ? texts.tryPoints : texts.fewPoints;
      why.textContent = joinWords(`${texts.moduloWhy} ${reason} ${next}`);
    }

    function drawBar({ machine, keys, moved }, largest) {
      const part = (count, hasMoved) => {
        const bar = colour(machine, hasMoved, element("i"));
        bar.style.width = `${(count / largest) * 100}%`;
        return bar;
      };
      const bars = element("span", { className: "widget-share" }, part(keys - moved, false), part(moved, true));
      return element("li", {}, element("b", {}, machine), bars, element("span", {}, format(keys)));
    }

    /** Draws both methods. Returns for each one how many keys have moved, and the largest share. */
    function draw(now, before) {
      const [places, oldPlaces] = [placeKeys(now), placeKeys(before)];
      const results = {};
      for (const method of ["modulo", "ring"]) {
        const counts = countKeys(now.machines, places[method], oldPlaces[method]);
        const moved = counts.reduce((sum, count) => sum + count.moved, 0);
        results[method] = { counts, moved, largest: Math.max(...counts.map(({ keys }) => keys)) };
      }
      const scale = Math.max(results.modulo.largest, results.ring.largest);
      const drawMethod = (method, rule, picture) => {
        const { counts, moved, largest } = results[method];
        const numbers = [texts.largest(formatShare(largest))];
        if (now !== before) numbers.unshift(texts.moved(format(moved)));
        return element("div", {}, element("b", {}, texts[method]), element("p", {}, rule), picture,
          element("ul", {}, ...counts.map((count) => drawBar(count, scale))),
          element("p", {}, numbers.join(", ")));
      };
      methods.replaceChildren(drawMethod("modulo", texts.moduloRule, drawRemainders(now, before)),
        drawMethod("ring", texts.ringRule, drawRing(now, before)));
      legend.hidden = now === before;
      pointsCount.textContent = now.pointsEach;
      return results;
    }

    const machines = element("fieldset", {}, element("legend", {}, texts.machines), ...boxes);
    const points = element("label", { className: "widget-slider" }, texts.points, " ", slider, " ", pointsCount);
    place.append(element("p", {}, texts.story), machines, points, status, methods, legend, why);
    draw(shown, shown);
    // On paper, an untouched figure shows what happens when machine D joins.
    const isUntouched = () => shown === START;
    addEventListener("beforeprint", () => isUntouched() && draw({ ...START, machines: ["A", "B", "C", "D"] }, START));
    addEventListener("afterprint", () => isUntouched() && draw(START, START));
  };
})();
