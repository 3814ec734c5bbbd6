// Two carts: both sides of a cut network accept changes. Afterwards, their carts are merged by one of three rules.
"use strict";

(() => {
  const mergeCarts = (one, other) => {
    // Each time an item is added, this addition gets a version of its own, such as A1.
    const additions = new Map([...one.additions, ...other.additions]);
    // Removing an item deletes nothing. It leaves a tombstone for each addition of the item in this cart.
    const tombstones = new Set([...one.tombstones, ...other.tombstones]);
    // An item is in the cart if at least one of its additions has no tombstone.
    const remaining = [...additions].filter(([version]) => !tombstones.has(version));
    const items = new Set(remaining.map(([, item]) => item));
    return { additions, tombstones, items };
  };

  const addItem = (cart, item, version) =>
    mergeCarts(cart, { additions: new Map([[version, item]]), tombstones: new Set() });

  function removeItem(cart, item) {
    const additions = [...cart.additions].filter(([, added]) => added === item);
    return mergeCarts(cart, { additions: new Map(), tombstones: new Set(additions.map(([version]) => version)) });
  }

  /** Three rules to merge the carts of two sides. Each returns the items in the merged cart. */
  const mergeRules = {
    union: (sides) => new Set(sides.flatMap(({ cart }) => [...cart.items])),
    later: ([left, right]) => (left.changedAt > right.changedAt ? left : right).cart.items,
    tombstones: ([left, right]) => mergeCarts(left.cart, right.cart).items,
  };

  /** Returns the items that were removed and are in the merged cart, and those that were added and are not. */
  function findFaults(rule, sides) {
    const merged = mergeRules[rule](sides);
    const expected = mergeRules.tombstones(sides);
    return {
      returned: [...merged].filter((item) => !expected.has(item)),
      lost: [...expected].filter((item) => !merged.has(item)),
    };
  }

  /** Both sides when the network is cut: they have the same items. */
  function createSides() {
    const empty = { additions: new Map(), tombstones: new Set(), items: new Set() };
    const cart = addItem(addItem(empty, "book", "A1"), "pen", "A2");
    return [{ name: "A", cart, additions: 2, changedAt: 0 }, { name: "B", cart, additions: 0, changedAt: 0 }];
  }

  /** Adds the item on one side, or removes it if it is in the cart there. */
  function toggleItem(side, item, now) {
    const isAdded = !side.cart.items.has(item);
    const additions = side.additions + (isAdded ? 1 : 0);
    const cart = isAdded ? addItem(side.cart, item, side.name + additions) : removeItem(side.cart, item);
    return { ...side, cart, additions, changedAt: now };
  }

  if (typeof window === "undefined") {
    module.exports = { mergeCarts, mergeRules, findFaults, createSides, toggleItem };
    return;
  }

  // ---- the figure ----------------------------------------------------------------------------------
  const ITEMS = ["book", "pen", "hat", "ball"];
  const RULES = Object.keys(mergeRules);

  const TEXTS = {
    en: {
      story: "A shop stores your cart twice, as A and as B. The network between them is cut, and both accept "
        + "changes.",
      task: "Change both carts, and heal the network. Can you make a removed item come back?",
      rule: "How are the carts merged?",
      rules: {
        union: "Everything that is in either cart", later: "The later change wins", tombstones: "With tombstones",
      },
      items: { book: "book", pen: "pen", hat: "hat", ball: "ball" },
      cart: (side) => `Cart ${side}`, merged: "Merged cart", empty: "empty",
      unchanged: "Not changed yet", changed: (time) => `Last change: ${time}`,
      time: (hours, minutes) => `${hours}:${minutes}`,
      repair: "Heal the network", again: "Cut the network again", cut: "The network is cut.",
      returned: "is back", lost: "is lost",
      hasReturned: (item, side) => `The ${item} is back, although it was removed from cart ${side}.`,
      isLost: (item, side) => `The ${item} is lost, although it was added to cart ${side}.`,
      same: "Nobody has changed anything, so there is nothing to merge. Cut the network again.",
      fine: "Nothing is lost, and nothing has come back.",
      why: {
        union: "An item is in one cart and not in the other. Was it added here, or removed there? This rule cannot "
          + "tell, and always takes it as added.",
        later: "The cart that was changed last replaces the other one, and all that was done there.",
        tombstones: "A tombstone is a record that an item was removed. So the other copy learns of it.",
      },
      tryNext: {
        union: "Now cut the network again, and remove something from one cart only.",
        later: "Now cut the network again, and change each cart differently.",
      },
      kept: (items) => `The merged cart has to keep the tombstones: ${items}.`,
      readded: (item, removed, added) =>
        `The ${item} was removed from cart ${removed}, but added to cart ${added}. That addition has no tombstone.`,
    },
    fr: {
      story: "Une boutique garde deux copies de votre panier, A et B. Le réseau entre les deux est coupé, et chacune "
        + "continue d'accepter des modifications.",
      task: "Modifiez les deux paniers, puis rétablissez le réseau. Pouvez-vous faire revenir un article retiré ?",
      rule: "Comment fusionner les paniers ?",
      rules: {
        union: "Tout ce qui est dans l'un ou l'autre", later: "La dernière modification l'emporte",
        tombstones: "Avec des pierres tombales (tombstones)",
      },
      items: { book: "livre", pen: "stylo", hat: "chapeau", ball: "ballon" },
      cart: (side) => `Panier ${side}`, merged: "Panier fusionné", empty: "vide",
      unchanged: "Pas encore modifié", changed: (time) => `Modifié à ${time}`,
      time: (hours, minutes) => `${hours} h ${minutes}`,
      repair: "Rétablir le réseau", again: "Couper de nouveau le réseau", cut: "Le réseau est coupé.",
      returned: "revenu", lost: "perdu",
      hasReturned: (item, side) => `Le ${item} est revenu, alors qu'il avait été retiré du panier ${side}.`,
      isLost: (item, side) => `Le ${item} est perdu, alors qu'il avait été ajouté au panier ${side}.`,
      same: "Personne n'a rien modifié : il n'y a rien à fusionner. Coupez de nouveau le réseau.",
      fine: "Rien n'est perdu, et rien n'est revenu.",
      why: {
        union: "Un article est dans un panier et pas dans l'autre. A-t-il été ajouté ici, ou retiré là-bas ? Cette "
          + "règle ne peut pas le savoir, et le considère toujours comme ajouté.",
        later: "Le panier modifié en dernier remplace l'autre, avec tout ce qui y avait été fait.",
        tombstones: "Une pierre tombale note qu'un article a été retiré. L'autre copie peut ainsi l'apprendre.",
      },
      tryNext: {
        union: "Coupez de nouveau le réseau, et retirez un article d'un seul panier.",
        later: "Coupez de nouveau le réseau, et modifiez les deux paniers différemment.",
      },
      kept: (items) => `Le panier fusionné doit garder les pierres tombales : ${items}.`,
      readded: (item, removed, added) =>
        `Le ${item} a été retiré du panier ${removed}, mais ajouté au panier ${added}. Cet ajout n'a pas de pierre `
        + "tombale.",
    },
  };

  const { element, joinWords } = window.archipelElements;

  window.archipelWidgets["two-carts"] = (place, language) => {
    const texts = TEXTS[language];
    const run = { rule: "union", sides: createSides(), now: 0, isCut: true };

    /** On paper, a run that has not begun shows this one: a book that comes back. */
    function createExample() {
      const [left, right] = createSides();
      return { ...run, sides: [toggleItem(left, "book", 1), toggleItem(right, "hat", 2)], isCut: false };
    }

    function change(index, item) {
      run.now += 1;
      run.sides[index] = toggleItem(run.sides[index], item, run.now);
      draw(run);
    }

    function repairOrCut() {
      run.isCut = !run.isCut;
      if (run.isCut) Object.assign(run, { sides: createSides(), now: 0 });
      draw(run);
    }

    const showTime = (minutes) =>
      texts.time(12 + Math.floor(minutes / 60), String(minutes % 60).padStart(2, "0"));

    /** One cart: all items of the shop, with ticks at those in the cart. Returns its element and how to update it. */
    function createCart(index) {
      const boxes = ITEMS.map((item) => element("input", { type: "checkbox", onchange: () => change(index, item) }));
      const labels = ITEMS.map((item, row) => element("label", {}, boxes[row], ` ${texts.items[item]}`));
      const changed = element("p");
      const legend = element("legend", {}, element("b", {}, texts.cart("AB"[index])));
      const update = ({ sides, isCut }) => {
        const { cart, changedAt } = sides[index];
        ITEMS.forEach((item, row) => Object.assign(boxes[row], { checked: cart.items.has(item), disabled: !isCut }));
        changed.textContent = joinWords(changedAt ? texts.changed(showTime(changedAt)) : texts.unchanged);
      };
      return { cart: element("fieldset", {}, legend, ...labels, changed), update };
    }

    const sideWith = (sides, item) => sides.find(({ cart }) => cart.items.has(item)).name;
    const sideWithout = (sides, item) => sides.find(({ cart }) => !cart.items.has(item)).name;

    /** The items that were removed on one side and added again on the other. */
    const readdedItems = (sides) => ITEMS.filter((item) => {
      const [one, other] = sides.map(({ cart }) => cart);
      const wasRemoved = [...one.additions, ...other.additions].some(([version, added]) =>
        added === item && (one.tombstones.has(version) || other.tombstones.has(version)));
      return wasRemoved && one.items.has(item) !== other.items.has(item) && mergeCarts(one, other).items.has(item);
    });

    function describeTombstones(sides) {
      const { additions, tombstones } = mergeCarts(sides[0].cart, sides[1].cart);
      const kept = [...tombstones].map((version) => `${texts.items[additions.get(version)]} (${version})`);
      const readded = readdedItems(sides).map((item) =>
        texts.readded(texts.items[item], sideWithout(sides, item), sideWith(sides, item)));
      return [texts.why.tombstones, ...readded, ...(kept.length ? [texts.kept(kept.join(", "))] : [])];
    }

    /** Says what was lost or came back, and why. */
    function judge({ rule, sides }) {
      if (sides.every(({ changedAt }) => changedAt === 0)) return { verdict: texts.same, why: "" };
      const { returned, lost } = findFaults(rule, sides);
      const faults = [
        ...returned.map((item) => texts.hasReturned(texts.items[item], sideWithout(sides, item))),
        ...lost.map((item) => texts.isLost(texts.items[item], sideWith(sides, item))),
      ];
      const verdict = faults.join(" ") || texts.fine;
      if (rule === "tombstones") return { verdict, why: describeTombstones(sides).join(" ") };
      return { verdict, why: faults.length ? texts.why[rule] : texts.tryNext[rule] };
    }

    function describeMerged({ rule, sides }) {
      const { returned, lost } = findFaults(rule, sides);
      const items = ITEMS.filter((item) => mergeRules[rule](sides).has(item) || lost.includes(item));
      const describe = (item) => {
        const name = texts.items[item];
        const className = "fault";
        if (lost.includes(item)) return element("li", { className }, element("s", {}, name), ` ${texts.lost}`);
        if (returned.includes(item)) return element("li", { className }, `${name} ${texts.returned}`);
        return element("li", {}, name);
      };
      return items.length ? items.map(describe) : [element("li", {}, texts.empty)];
    }

    const ruleChoice = (rule) => {
      const onchange = () => draw(Object.assign(run, { rule }));
      const radio = element("input", { type: "radio", name: "two-carts", checked: rule === run.rule, onchange });
      return element("label", {}, radio, ` ${texts.rules[rule]}`);
    };

    const carts = [0, 1].map(createCart);
    const columns = element("div", { className: "widget-columns widget-carts" }, ...carts.map(({ cart }) => cart));
    const items = element("ul");
    const merged = element("div", { className: "widget-merged" }, element("b", {}, texts.merged), items);
    const status = element("p", { className: "widget-status", role: "status" });
    const why = element("p");
    const button = element("button", { type: "button", onclick: repairOrCut });

    function draw(shown) {
      columns.classList.toggle("cut", shown.isCut);
      for (const { update } of carts) update(shown);
      merged.hidden = shown.isCut;
      items.replaceChildren(...describeMerged(shown));
      const said = shown.isCut ? { verdict: texts.cut, why: "" } : judge(shown);
      status.textContent = joinWords(said.verdict);
      why.textContent = joinWords(said.why);
      button.textContent = shown.isCut ? texts.repair : texts.again;
    }

    const rules = element("fieldset", {}, element("legend", {}, texts.rule), ...RULES.map(ruleChoice));
    const buttons = element("p", { className: "widget-buttons" }, button);
    const task = element("p", {}, element("b", {}, texts.task));
    place.append(element("p", {}, texts.story), task, rules, columns, merged, status, why, buttons);
    draw(run);
    addEventListener("beforeprint", () => run.isCut && run.now === 0 && draw(createExample()));
    addEventListener("afterprint", () => draw(run));
  };
})();
