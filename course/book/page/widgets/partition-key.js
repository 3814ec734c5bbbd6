// Orders are stored in ranges of their keys. The order of the parts of a key decides which machines have the work.
"use strict";

(() => {
  const MACHINES = [1, 2, 3, 4];
  const TODAY = "2027-05-30";
  const CUSTOMERS = ["Ada", "Ben", "Cleo", "Dan", "Eve", "Finn", "Gina", "Hugo", "Ida", "Joe", "Kim", "Leo", "Mia",
    "Noah", "Olga", "Paul", "Rosa", "Sam", "Tina", "Zoe"];

  /** 100 orders on each of 30 days. Their numbers count up, and their customers are random. */
  function createOrders() {
    let random = 20;
    return Array.from({ length: 3000 }, (_, index) => {
      random = (random * 48_271) % 2_147_483_647;
      const day = Math.floor(index / 100) + 1;
      return {
        date: `2027-05-${String(day).padStart(2, "0")}`,
        customer: CUSTOMERS[random % CUSTOMERS.length],
        number: String(index + 1).padStart(4, "0"),
      };
    });
  }

  const createKey = (order, parts) => parts.map((part) => order[part]).join(" ");

  /** Divides the stored orders into equal ranges. Returns the first key of each machine. */
  function divideRanges(orders, parts) {
    const keys = orders.map((order) => createKey(order, parts)).sort();
    return MACHINES.map((_, index) => (index === 0 ? "" : keys[(keys.length * index) / MACHINES.length]));
  }

  const placeByRange = (key, starts) => MACHINES[starts.findLastIndex((start) => start <= key)];

  /** The machines that can have orders with this value, such as the date of today. */
  function findMachines(part, value, parts, starts) {
    // Keys with this value are neighbours only if they begin with it. Otherwise, they can be anywhere.
    if (parts[0] !== part) return MACHINES;
    const first = placeByRange(value, starts);
    const last = placeByRange(`${value}~`, starts);
    return MACHINES.filter((machine) => machine >= first && machine <= last);
  }

  const ORDERS = createOrders();

  /** Returns the first key of each machine, its share of today's writes, and the machines that two queries ask. */
  function tryKey(parts) {
    const starts = divideRanges(ORDERS.filter(({ date }) => date < TODAY), parts);
    const places = ORDERS.filter(({ date }) => date === TODAY).map((order) =>
      placeByRange(createKey(order, parts), starts));
    return {
      starts,
      writes: MACHINES.map((machine) => places.filter((place) => place === machine).length / places.length),
      queries: {
        today: findMachines("date", TODAY, parts, starts),
        ada: findMachines("customer", "Ada", parts, starts),
      },
    };
  }

  if (typeof window === "undefined") {
    module.exports = { tryKey };
    return;
  }

  // ---- the figure ----------------------------------------------------------------------------------
  const TEXTS = {
    en: {
      story: "A shop has four machines for its purchases, which are sorted by key. Each machine stores a quarter of "
        + "them. The key consists of three parts, in the order that you choose.",
      task: "Find a key with which today's new purchases do not all go to the same machine.",
      key: "Key: click a part to put it first.",
      parts: { date: "date", customer: "customer", number: "number" },
      example: (key) => `A new purchase: ${key}`,
      machine: (machine) => `Machine ${machine}`, from: (key) => `from ${key}`, start: "from the first key",
      writes: "Today's new purchases", reads: "Machines that must be asked",
      queries: { today: "Today's purchases", ada: "Ada's purchases" },
      asked: (count) => (count === 1 ? "1 machine" : `${count} machines`),
      results: {
        date: "Today's date is the latest, so machine 4 writes every new purchase. But it also has "
          + "all of today's list.",
        customer: "All machines share the new purchases, and Ada's are together. But today's list is on all "
          + "machines.",
        number: "The numbers count up, so machine 4 writes every new purchase. And neither query knows the numbers, so "
          + "both ask all machines.",
      },
      tried: "Keys compared", columns: ["Key", "Busiest machine", "Today", "Ada"],
      conclusion: "The first part decides what is stored together. No key is the best one for both queries and for "
        + "writing: choose it for what is asked most often.",
    },
    fr: {
      story: "Une boutique range ses achats sur quatre machines, triés par clé. Chaque machine en garde un "
        + "quart. La clé se compose de trois parties, dans l'ordre que vous choisissez.",
      task: "Trouvez une clé qui n'envoie pas tous les nouveaux achats du jour à la même machine.",
      key: "Clé : cliquez sur une partie pour la mettre en premier.",
      parts: { date: "date", customer: "client", number: "numéro" },
      example: (key) => `Un nouvel achat : ${key}`,
      machine: (machine) => `Machine ${machine}`, from: (key) => `dès ${key}`, start: "dès la première clé",
      writes: "Nouveaux achats du jour", reads: "Machines à interroger",
      queries: { today: "Les achats du jour", ada: "Tous les achats d'Ada" },
      asked: (count) => (count === 1 ? "1 machine" : `${count} machines`),
      results: {
        date: "La date du jour est la plus récente : la machine 4 écrit donc tous les nouveaux achats. Mais "
          + "elle a aussi toute la liste du jour.",
        customer: "Les machines se partagent les nouveaux achats, et ceux d'Ada sont ensemble. Mais la liste "
          + "du jour est dispersée sur toutes les machines.",
        number: "Les numéros augmentent : la machine 4 écrit donc tous les nouveaux achats. Et comme aucune "
          + "des deux questions ne contient de numéro, il faut demander à toutes les machines.",
      },
      tried: "Clés comparées",
      columns: ["Clé", "Machine la plus chargée", "Jour", "Ada"],
      conclusion: "La première partie décide de ce qui est rangé ensemble. Aucune clé n'est la meilleure à la fois "
        + "pour les deux questions et pour l'écriture : choisissez-la pour ce qu'on demande le plus souvent.",
    },
  };

  const { element, joinWords } = window.archipelElements;

  window.archipelWidgets["partition-key"] = (place, language) => {
    const texts = TEXTS[language];
    const formatShare = (share) => share.toLocaleString(language, { style: "percent" });
    let parts = ["number", "date", "customer"];
    /** The results of the keys that the reader has tried, by their names. */
    const tried = new Map();

    const nameOf = (triedParts) => triedParts.map((part) => texts.parts[part]).join(", ");

    const key = element("div", { className: "widget-key" });
    const example = element("p");
    const machines = element("ul", { className: "widget-ranges" });
    const queries = element("ul", { className: "widget-queries" });
    const status = element("p", { className: "widget-status", role: "status" });
    const table = element("div", { className: "widget-tried", hidden: true });
    const conclusion = element("p", { hidden: true }, texts.conclusion);

    const buttons = {};
    for (const part of parts) {
      const onclick = () => {
        parts = [part, ...parts.filter((other) => other !== part)];
        draw();
        buttons[part].focus();
      };
      buttons[part] = element("button", { type: "button", onclick }, texts.parts[part]);
    }

    function drawMachine(machine, start, share) {
      const bar = element("span", { className: "widget-load" }, element("i"));
      bar.firstChild.style.width = `${share * 100}%`;
      const range = element("small", {}, start ? texts.from(start) : texts.start);
      return element("li", {}, element("p", {}, `${texts.machine(machine)} `, range), bar, formatShare(share));
    }

    function drawQuery(name, asked) {
      const marks = MACHINES.map((machine) =>
        element("i", { className: asked.includes(machine) ? "asked" : "" }, String(machine)));
      return element("li", {}, element("p", {}, texts.queries[name]),
        element("span", { ariaHidden: true }, ...marks), texts.asked(asked.length));
    }

    function drawTried(results) {
      const row = (tag, cells) => element("tr", {}, ...cells.map((cell) => element(tag, {}, cell)));
      const rows = [...results].map(([name, { writes, queries: { today, ada } }]) =>
        row("td", [name, formatShare(Math.max(...writes)), String(today.length), String(ada.length)]));
      const caption = element("caption", {}, texts.tried);
      table.replaceChildren(element("table", {}, caption, row("th", texts.columns), ...rows));
      table.hidden = results.size < 2;
      const firstParts = new Set([...results.keys()].map((name) => name.split(", ")[0]));
      conclusion.hidden = firstParts.size < parts.length;
    }

    function draw() {
      const result = tryKey(parts);
      key.replaceChildren(...parts.map((part) => buttons[part]));
      example.textContent = joinWords(texts.example(createKey(ORDERS.at(-1), parts)));
      machines.replaceChildren(...MACHINES.map((machine, index) =>
        drawMachine(machine, result.starts[index], result.writes[index])));
      queries.replaceChildren(...Object.entries(result.queries).map(([name, asked]) => drawQuery(name, asked)));
      status.textContent = joinWords(texts.results[parts[0]]);
      tried.set(nameOf(parts), result);
      drawTried(tried);
    }

    const heading = (text) => element("p", {}, element("b", {}, text));
    place.append(element("p", {}, texts.story), heading(texts.task), element("p", {}, texts.key), key, example,
      heading(texts.writes), machines, heading(texts.reads), queries, status, table, conclusion);
    draw();
    // On paper, an untouched figure compares three keys.
    const compared = [parts, ["date", "customer", "number"], ["customer", "date", "number"]];
    const compare = () => drawTried(new Map(compared.map((one) => [nameOf(one), tryKey(one)])));
    addEventListener("beforeprint", () => tried.size === 1 && compare());
    addEventListener("afterprint", () => drawTried(tried));
  };
})();
