// Draws the diagrams of diagrams/*.toml, whose lines README.md describes. A `sequence` has a lane for each part, and
// time runs downwards; all its steps are visible at once. `boxes` shows one step at a time. One unit is one pixel.

(() => {
  /** @typedef {[x: number, y: number]} Point */
  /** @typedef {{ joins: boolean, ids: string[], verb: string, words: string[], label: string }} Line */
  /** @typedef {{ head: SVGElement | null, panels: SVGElement[], used: Map<string, string> }} Drawing */
  /** @typedef {{ x: number, y: number, width: number, height: number, label: string, isRound: boolean }} Box */

  const texts = document.documentElement.lang.startsWith("fr") ? {
    begin: "Pas à pas", next: "Suivant", back: "Étape précédente", all: "Tout voir", again: "Recommencer",
    key: { message: "message", request: "requête", response: "réponse", push: "message non sollicité",
      lost: "message perdu", underway: "en route", down: "en panne", good: "succès", bad: "problème",
      on: "ce qui change", lane: "le temps va vers le bas" },
  } : {
    begin: "Step by step", next: "Next", back: "Previous step", all: "Show all", again: "Start again",
    key: { message: "message", request: "request", response: "response", push: "message that nobody asked for",
      lost: "lost message", underway: "on its way", down: "down", good: "success", bad: "problem",
      on: "what changes", lane: "time runs downwards" },
  };

  /** @type {Record<string, string>} */
  const ARROWS = { "->": "message", "-->": "response", "=>": "push", "-x": "lost", "..>": "underway" };
  const TONES = ["good", "bad", "on", "down"];
  const LINE_HEIGHT = 15, SLOPE = 9, ROW_GAP = 9;
  /** The width of a drawing that has its sentences beside it, and the least width of the two together. */
  const WIDTH = 440, BESIDE_WIDTH = 640;
  /** The width of an illustration beside the text of a slide, and of one above it. */
  const COLUMN_WIDTH = 320, STRIP_WIDTH = 700;
  /** A lane continues below its step's drawing, which is shorter if the sentence beside it is long. */
  const FAR = 2000;

  const ruler = document.createElement("canvas").getContext("2d");
  const fontFamily = getComputedStyle(document.documentElement).getPropertyValue("--sans") || "sans-serif";
  if (ruler) ruler.font = `600 13px ${fontFamily}`;
  /** @param {string} text */
  const measure = (text) => ruler?.measureText(text).width ?? 0;

  /** @type {(tag: string, attributes?: object, ...children: (Node | string)[]) => SVGElement} */
  function shape(tag, attributes = {}, ...children) {
    const created = document.createElementNS("http://www.w3.org/2000/svg", tag);
    for (const [name, value] of Object.entries(attributes)) created.setAttribute(name, `${value}`);
    created.append(...children);
    return created;
  }

  /** @type {(tag: string, properties: object, ...children: (Node | string)[]) => HTMLElement} */
  function element(tag, properties, ...children) {
    const created = Object.assign(document.createElement(tag), properties);
    created.append(...children);
    return created;
  }

  /** @type {(text: string | undefined) => Line[]} */
  const parse = (text) => (text ? text.split("\n") : []).map((line) => {
    // In French, the space before a label such as "?" has become a no-break space.
    const [command, ...label] = line.replace(/^& /, "").split(/:\s/);
    const [ids, verb = "", ...words] = command.split(" ");
    return { joins: line.startsWith("& "), ids: ids.split(","), verb, words, label: label.join(": ") };
  });

  /** @type {(text: string, width: number) => string[]} */
  function wrap(text, width) {
    /** @type {string[]} */
    const lines = [];
    for (const word of text.split(/(?<![«=]) (?![:;!?»=€]|\d+$)/).filter(Boolean)) {
      const longer = `${lines.at(-1)} ${word}`;
      if (lines.length > 0 && measure(longer) <= width) lines[lines.length - 1] = longer;
      else lines.push(word);
    }
    return lines;
  }

  /** @param {string[]} lines */
  const widthOf = (lines) => Math.max(0, ...lines.map(measure));

  /** @type {(lines: string[], x: number, top: number, className?: string) => SVGElement} */
  const write = (lines, x, top, className = "") => shape("text", { class: className },
    ...lines.map((line, index) => shape("tspan", { x, y: top + 12 + index * LINE_HEIGHT }, `${line} `)));

  /** @type {(x: number, half: number, width: number) => number} */
  const keepInside = (x, half, width) => Math.max(half + 1, Math.min(width - half - 1, x));

  /** @type {(one: Point, other: Point, share: number) => Point} */
  const between = ([x1, y1], [x2, y2], share) => [x1 + (x2 - x1) * share, y1 + (y2 - y1) * share];

  /**
   * An arrow along a path that arrives from the direction of `before`. A lost one ends in a cross.
   * @type {(kind: string, d: string, before: Point, tip: Point) => SVGElement}
   */
  function drawArrow(kind, d, [x1, y1], [x, y]) {
    const angle = Math.atan2(y - y1, x - x1);
    const barbs = [angle - 0.42, angle + 0.42].map((to) => `${x - 9 * Math.cos(to)} ${y - 9 * Math.sin(to)}`);
    const head = kind === "lost" ? `M${x - 5} ${y - 5}l10 10m0-10l-10 10` : `M${barbs[0]}L${x} ${y}L${barbs[1]}`;
    return shape("g", { class: `arrow ${kind}` }, shape("path", { class: "shaft", d }), shape("path", { d: head }));
  }

  /** @type {(kind: string, start: Point, end: Point) => SVGElement} */
  function drawStraight(kind, start, end) {
    const tip = kind === "lost" || kind === "underway" ? between(start, end, 0.62) : end;
    return drawArrow(kind, `M${start}L${tip}`, start, tip);
  }

  /** The lanes of a sequence, and what lasts on them from one step to the next. */
  class Sequence {
    /**
     * @param {Line[]} parts
     * @param {number} width
     */
    constructor(parts, width) {
      this.parts = parts;
      this.width = width;
      this.laneWidth = width / parts.length;
      /** The bars and the crashes that have not ended, with the height at which they begin in the current step. */
      this.open = /** @type {Map<string, { ids: string[], className: string, y: number }>} */ (new Map());
      this.used = new Map([["lane", ""]]);
    }

    /** @param {string} id */
    x(id) {
      const index = this.parts.findIndex(({ ids }) => ids[0] === id);
      if (index < 0) throw new Error(`the diagram has no part "${id}"`);
      return (index + 0.5) * this.laneWidth;
    }

    drawHead() {
      const names = this.parts.map(({ label }) => wrap(label, this.laneWidth - 12));
      const height = Math.max(...names.map(({ length }) => length)) * LINE_HEIGHT + 12;
      return shape("svg", { width: this.width, height: height + 1 }, ...this.parts.map(({ ids: [id] }, index) => {
        const half = Math.min(this.laneWidth / 2 - 2, Math.max(30, widthOf(names[index]) / 2 + 10));
        return shape("g", { class: "part" },
          shape("rect", { x: this.x(id) - half, y: 1, width: 2 * half, height, rx: 8 }),
          write(names[index], this.x(id), 1 + (height - names[index].length * LINE_HEIGHT) / 2));
      }));
    }

    /**
     * The lines of a label, and the height of the row that it needs.
     * @param {Line} line
     */
    fit({ ids, verb, words, label }) {
      if (verb === "begins" || verb === "ends" || verb === "returns") return { lines: [], height: 0 };
      const targets = verb in ARROWS ? words[0].split(",") : [];
      const xs = ids[0] === "..." ? [0, this.width * 0.8] : [...ids, ...targets].map((id) => this.x(id));
      const span = Math.max(...xs) - Math.min(...xs);
      const lines = wrap(label, verb in ARROWS ? Math.max(span - 14, 104) : Math.max(span + this.laneWidth - 18, 92));
      const fan = Math.max(ids.length, targets.length);
      return { lines, height: lines.length * LINE_HEIGHT + ROW_GAP
        + (verb in ARROWS ? 4 + SLOPE * fan : verb === "crashes" ? 20 : 10) };
    }

    /**
     * The arrows of a line, and their label. `+2` lets them arrive two rows later.
     * @type {(line: Line, lines: string[], tops: number[], rowLines: number) => SVGElement[]}
     */
    drawArrows({ ids, verb, words }, lines, tops, rowLines) {
      const [kind, y] = [ARROWS[verb], tops[0] + rowLines * LINE_HEIGHT + 4];
      const late = Number(words[1] ?? 0);
      const ways = ids.flatMap((from) => words[0].split(",").map((to) => [this.x(from), this.x(to)]));
      /** @type {(way: number[]) => number} */
      const length = ([from, to]) => Math.abs(to - from);
      const longest = ways.reduce((best, way) => (length(way) > length(best) ? way : best));
      // Arrows that begin or end on one lane fan out, so that none covers another.
      const arrows = ways.map(([from, to]) => {
        const side = ways.filter((way) => way[0] < way[1] === from < to);
        const rank = side.filter((way) => length(way) > length([from, to])).length;
        const end = late ? tops[Math.min(late + 1, tops.length - 1)] - ROW_GAP : y + SLOPE * (rank + 1);
        return drawStraight(kind, [from, ids.length > 1 ? y + SLOPE * rank : y], [to, end]);
      });
      this.used.set(kind, "");
      const x = keepInside((longest[0] + longest[1]) / 2, widthOf(lines) / 2, this.width);
      return [...arrows, write(lines, x, y - 3 - lines.length * LINE_HEIGHT, `label ${kind}`)];
    }

    /** @type {(line: Line, lines: string[], y: number) => SVGElement[]} */
    drawNote({ ids, verb }, lines, y) {
      const xs = ids[0] === "..." ? [this.width / 2] : ids.map((id) => this.x(id));
      const half = Math.max(widthOf(lines) / 2 + 7, (Math.max(...xs) - Math.min(...xs)) / 2 + 14);
      const x = keepInside((Math.max(...xs) + Math.min(...xs)) / 2, half, this.width);
      const height = lines.length * LINE_HEIGHT + 8;
      if (verb === "crashes") {
        return [...xs.map((at) => shape("path", { class: "crash", d: `M${at - 7} ${y + 2}l14 14m0-14l-14 14` })),
          write(lines, x, y + 18, "label lost")];
      }
      if (TONES.includes(verb)) this.used.set(verb, "");
      const box = ids[0] === "..." ? { x: 0, width: this.width } : { x: x - half, width: 2 * half, rx: 6 };
      return [shape("g", { class: ids[0] === "..." ? "pause" : `remark ${verb}` }, shape("rect", { ...box, y, height }),
        write(lines, x, y + 4))];
    }

    /** @type {(stretch: { ids: string[], className: string, y: number }, end: number) => SVGElement} */
    drawStretch({ ids, className, y }, end) {
      const xs = ids.map((id) => this.x(id));
      const [left, right] = [Math.min(...xs), Math.max(...xs)];
      if (className === "down") {
        return shape("g", {},
          ...["cover", "down"].map((name) => shape("path", { class: name, d: `M${left} ${y}V${end}` })));
      }
      const margin = ids.length > 1 ? 0 : 5;
      return shape("rect", { class: className, x: left - margin, y,
        width: right - left + 2 * margin, height: end - y });
    }

    /**
     * Begins or ends a bar or a crash. Returns what has ended.
     * @type {(line: Line, y: number) => SVGElement[]}
     */
    change({ ids, verb, label }, y) {
      const name = `${ids} ${verb === "crashes" || verb === "returns" ? "down" : "bar"}`;
      if (verb === "crashes") {
        this.open.set(name, { ids, className: "down", y: y + 9 });
        this.used.set("down", "");
      } else if (verb === "begins") {
        const bars = [...this.used].filter(([style]) => style.startsWith("bar"));
        const className = bars.find(([, text]) => text === label)?.[0]
          ?? `bar bar-${bars.length} ${ids.length > 1 ? "wide" : ""}`;
        this.open.set(name, { ids, className, y: Math.max(0, y - ROW_GAP) });
        this.used.set(className, label);
      }
      const ended = verb === "ends" || verb === "returns" ? this.open.get(name) : undefined;
      if (ended) this.open.delete(name);
      return ended ? [this.drawStretch(ended, Math.max(ended.y, y - ROW_GAP + 2))] : [];
    }

    /** @param {Line[]} step */
    drawStep(step) {
      /** @type {{ line: Line, lines: string[], height: number }[][]} */
      const rows = [];
      for (const line of step) {
        if (!line.joins || rows.length === 0) rows.push([]);
        rows[rows.length - 1].push({ line, ...this.fit(line) });
      }
      const tops = [ROW_GAP];
      for (const row of rows) tops.push(tops[tops.length - 1] + Math.max(...row.map(({ height }) => height)));
      const [behind, front] = /** @type {SVGElement[][]} */ ([[], []]);
      for (const [index, row] of rows.entries()) {
        const rowLines = Math.max(...row.map(({ line, lines }) => (line.verb in ARROWS ? lines.length : 0)));
        for (const { line, lines, height } of row) {
          behind.push(...this.change(line, tops[index]));
          if (line.verb in ARROWS) front.push(...this.drawArrows(line, lines, tops.slice(index), rowLines));
          else if (height > 0) front.push(...this.drawNote(line, lines, tops[index]));
        }
      }
      for (const stretch of this.open.values()) {
        behind.push(this.drawStretch(stretch, FAR));
        stretch.y = 0;
      }
      const lanes = shape("path",
        { class: "lane", d: this.parts.map(({ ids }) => `M${this.x(ids[0])} 0V${FAR}`).join("") });
      // Labels come last, so that no arrow covers them.
      front.sort((one, other) => Number(one.tagName === "text") - Number(other.tagName === "text"));
      return shape("svg", { width: this.width, height: tops[tops.length - 1] }, lanes,
        shape("g", { class: "events" }, ...behind, ...front));
    }
  }

  /** @type {(parts: Line[], steps: Line[][], width: number) => Drawing} */
  function drawSequence(parts, steps, width) {
    const sequence = new Sequence(parts, width);
    return { head: sequence.drawHead(), panels: steps.map((step) => sequence.drawStep(step)), used: sequence.used };
  }

  /**
   * The point at which a line from the middle of a box towards another point leaves the box.
   * @type {(box: Box, towards: Point) => Point}
   */
  function edge({ x, y, width, height, isRound }, towards) {
    const [across, down] = [Math.abs(towards[0] - x) / (width / 2 + 3), Math.abs(towards[1] - y) / (height / 2 + 3)];
    return between([x, y], towards, 1 / (isRound ? Math.hypot(across, down) : Math.max(across, down)));
  }

  /**
   * An arrow between two boxes, with its label. `bend` moves its middle so many pixels to its left.
   * @type {(kind: string, from: Box, to: Box, bend: number, label: string, width: number) => SVGElement[]}
   */
  function drawEdge(kind, from, to, bend, label, width) {
    const lines = wrap(label, Math.max(84, width / 4));
    /** @type {(point: Point) => SVGElement} */
    const labelAt = ([x, y]) => {
      const [half, height] = [widthOf(lines) / 2 + 3, lines.length * LINE_HEIGHT];
      const middle = keepInside(x, half, width);
      return shape("g", { class: "sign" }, label ? shape("rect", { x: middle - half, y: y - height / 2, width: 2 * half,
        height, rx: 5 }) : "", write(lines, middle, y - height / 2, `label ${kind}`));
    };
    if (from === to) {
      const top = from.y - from.height / 2;
      const d = `M${from.x - 16} ${top}C${from.x - 44} ${top - 42} ${from.x + 44} ${top - 42} ${from.x + 16} ${top}`;
      return [drawArrow(kind, d, [from.x + 44, top - 42], [from.x + 16, top]),
        labelAt([from.x, top - 35 - (lines.length * LINE_HEIGHT) / 2])];
    }
    const aside = (2 * bend) / Math.hypot(to.x - from.x, to.y - from.y);
    /** @type {Point} */
    const control = [(from.x + to.x) / 2 + (to.y - from.y) * aside, (from.y + to.y) / 2 - (to.x - from.x) * aside];
    const [start, end] = [edge(from, bend ? control : [to.x, to.y]), edge(to, bend ? control : [from.x, from.y])];
    const middle = between(start, end, 0.5);
    if (!bend) return [drawStraight(kind, start, end), labelAt(kind === "lost" ? between(start, end, 0.3) : middle)];
    return [drawArrow(kind, `M${start}Q${control} ${end}`, control, end), labelAt(between(middle, control, 0.5))];
  }

  /**
   * A box with its name, the items that it holds, and a remark. An item that begins with + is new, with ! wrong.
   * @type {(box: Box, items: string[], lines: Line[], used: Map<string, string>) => SVGElement}
   */
  function drawBox({ x, y, width, height, label, isRound }, items, lines, used) {
    const tone = lines.find(({ verb }) => TONES.includes(verb))?.verb ?? "";
    const [name, remark] = [label, lines.find(({ verb }) => verb === "" || verb === tone)?.label ?? ""]
      .map((text) => wrap(text, width - 8));
    const chips = items.map((item) =>
      ({ text: item.replace(/^[+!]/, ""), tone: { "+": "on", "!": "bad" }[item[0]] ?? "" }))
      .map((chip) => ({ ...chip, width: measure(chip.text) + 10 }));
    /** @type {(row: { width: number }[]) => number} */
    const rowWidth = (row) => row.reduce((sum, chip) => sum + chip.width + 3, -3);
    /** @type {(typeof chips)[]} */
    const rows = [];
    for (const chip of chips) {
      if (rows.length === 0 || rowWidth([...rows[rows.length - 1], chip]) > width - 8) rows.push([]);
      rows[rows.length - 1].push(chip);
    }
    for (const one of [tone, ...chips.map((chip) => chip.tone)].filter(Boolean)) used.set(one, "");
    const top = height > 50 && !isRound ? y - height / 2 + 5 : y - ((name.length + remark.length) * LINE_HEIGHT) / 2;
    const rowsTop = top + name.length * LINE_HEIGHT + (rows.length > 0 ? 4 : 0);
    const drawn = rows.flatMap((row, index) => row.map((chip, rank) => {
      const left = x - rowWidth(row) / 2 + rowWidth(row.slice(0, rank)) + 3;
      return shape("g", { class: `remark ${chip.tone}` },
        shape("rect", { x: left, y: rowsTop + index * 24, width: chip.width, height: 21, rx: 4 }),
        write([chip.text], left + chip.width / 2, rowsTop + index * 24 + 3));
    }));
    const outline = isRound ? shape("ellipse", { cx: x, cy: y, rx: width / 2, ry: height / 2 })
      : shape("rect", { x: x - width / 2, y: y - height / 2, width, height, rx: 8 });
    return shape("g", {}, shape("g", { class: `part ${tone}` }, outline, write(name, x, top)), ...drawn,
      write(remark, x, rowsTop + rows.length * 24));
  }

  /** A point such as `50,120`: across in percent, and down in pixels. @type {(text: string, width: number) => Point} */
  function parsePoint(text, width) {
    const [percent, y] = text.split(",").map(Number);
    return [(percent * width) / 100, y];
  }

  /**
   * A line behind the boxes: a `lane` between two points, or a `ring` with its middle and its radius.
   * @type {(line: Line, width: number) => { path: string, bottom: number }}
   */
  function traceGuide({ ids, verb, words }, width) {
    const [x, y] = parsePoint(verb, width);
    if (ids[0] === "lane") {
      const end = parsePoint(words[0], width);
      return { path: `M${x} ${y}L${end}`, bottom: Math.max(y, end[1]) };
    }
    const radius = Number(words[0]);
    const halfTo = (/** @type {number} */ down) => `A${radius} ${radius} 0 0 1 ${x} ${down}`;
    return { path: `M${x} ${y - radius}${halfTo(y + radius)}${halfTo(y - radius)}`, bottom: y + radius };
  }

  /**
   * A network partition: a zigzag between two points, with its label below the second.
   * @type {(line: Line, width: number) => SVGElement}
   */
  function drawPartition({ verb, words, label }, width) {
    const [start, end] = [verb, words[0]].map((point) => parsePoint(point, width));
    const count = Math.ceil(Math.hypot(end[0] - start[0], end[1] - start[1]) / 12);
    const corners = Array.from({ length: count + 1 }, (_, index) => {
      const [x, y] = between(start, end, index / count);
      return [x + (index % 2 === 0 ? -4 : 4), y];
    });
    return shape("g", {}, shape("path", { class: "partition", d: `M${corners.join("L")}` }),
      write([label], end[0], end[1] + 2, "label lost"));
  }

  /** @type {(declared: Line[], steps: Line[][], width: number) => Drawing} */
  function drawBoxes(declared, steps, width) {
    const partitions = declared.filter(({ ids }) => ids[0] === "partition");
    const guideLines = declared.filter(({ ids }) => ids[0] === "lane" || ids[0] === "ring");
    const guides = guideLines.map((line) => traceGuide(line, width));
    const parts = declared.filter((line) => !partitions.includes(line) && !guideLines.includes(line));
    /** @type {Map<string, Box>} */
    const boxes = new Map(parts.filter(({ verb }) => !(verb in ARROWS)).map(({ ids, verb, words, label }) => {
      const [x, y, across, height] = [...verb.split(","), ...words[0].split("x")].map(Number);
      return [ids[0],
        { x: (x * width) / 100, y, width: (across * width) / 100, height, label, isRound: words.length > 1 }];
    }));
    /** @param {string} id */
    const find = (id) => {
      const box = boxes.get(id);
      if (!box) throw new Error(`the diagram has no part "${id}"`);
      return box;
    };
    const bottoms = [...boxes.values()].map((box) => box.y + box.height / 2);
    const height = Math.max(...bottoms, ...guides.map(({ bottom }) => bottom)) + 14;
    const lasting = parts.filter(({ verb }) => verb in ARROWS);
    const [used, items] = [new Map(), new Map()];
    const panels = steps.map((step) => {
      /** @type {(one: Line, other: Line) => boolean} */
      const isSame = (one, other) =>
        one.verb === other.verb && `${one.ids} ${one.words[0]}` === `${other.ids} ${other.words[0]}`;
      const own = step.filter((line) => line.verb in ARROWS && !lasting.some((other) => isSame(line, other)));
      const edges = [...lasting, ...own].flatMap((line) => {
        const isTaken = lasting.includes(line) && step.some((other) => isSame(line, other));
        const kind = isTaken ? "push" : ARROWS[line.verb];
        used.set(kind, "");
        return line.ids.flatMap((from) => line.words[0].split(",").map((to) =>
          drawEdge(kind, find(from), find(to), Number(line.words[1] ?? 0), line.label, width)));
      });
      const drawn = [...boxes].map(([id, box]) => {
        const lines = step.filter(({ ids }) => ids.includes(id));
        const held = lines.find(({ verb }) => verb === "holds")?.label.split(", ").filter(Boolean)
          ?? items.get(id) ?? [];
        items.set(id, held.map((/** @type {string} */ item) => item.replace(/^\+/, "")));
        return drawBox(box, held, lines, used);
      });
      return shape("svg", { width, height }, ...guides.map(({ path }) => shape("path", { class: "lane", d: path })),
        shape("g", { class: "events" }, ...edges.map(([arrow]) => arrow)),
        ...partitions.map((line) => drawPartition(line, width)), ...drawn, ...edges.map(([, label]) => label));
    });
    return { head: null, panels, used };
  }

  /**
   * The legend: a sample of each style that a drawing uses. Parts such as `key push: …` replace the usual texts.
   * @type {(used: Map<string, string>, own: Line[]) => HTMLElement}
   */
  function drawKey(used, own) {
    /** @param {string} name */
    const sample = (name) => {
      if (Object.values(ARROWS).includes(name)) return drawStraight(name, [0, 9], [name === "lost" ? 32 : 26, 9]);
      if (name === "lane") return shape("path", { class: "lane", d: "M13 0V17m-4-5l4 5l4-5" });
      if (name === "down") return shape("path", { class: "down", d: "M0 9H26" });
      const box = { x: 3, y: 3, width: 20, height: 12, rx: 3 };
      return name.startsWith("bar") ? shape("rect", { class: name, ...box })
        : shape("g", { class: `remark ${name}` }, shape("rect", box));
    };
    /** @type {Record<string, string>} */
    const usual = { ...texts.key, message: used.has("response") ? texts.key.request : texts.key.message };
    return element("ul", { className: "diagram-key" }, ...[...used].map(([name, text]) => element("li", {},
      shape("svg", { width: 28, height: 18, "aria-hidden": "true" }, sample(name)),
      own.find(({ verb }) => verb === name)?.label ?? (text || usual[name]))));
  }

  /**
   * The buttons that go through the steps. A sequence begins with all of them, which is the step -1.
   * @type {(place: HTMLElement, steps: HTMLElement[], first: number) => HTMLElement}
   */
  function drawControls(place, steps, first) {
    let current = first;
    const count = element("span", { ariaLive: "polite" });
    const back = element("button", { type: "button", ariaLabel: texts.back, onclick: () => go(current - 1) }, "◀");
    const next = element("button", { type: "button", className: "forward", onclick: () => go(current + 1) });
    function show() {
      for (const [index, step] of steps.entries()) {
        step.className = current < 0 ? "" : index < current ? "past" : index > current ? "future" : "current";
      }
      const isLast = current === steps.length - 1;
      next.textContent = current < 0 ? `${texts.begin} ▶`
        : !isLast ? `${texts.next} ▶` : first < 0 ? texts.all : texts.again;
      back.hidden = current < 0;
      count.replaceChildren(current < 0 ? "" : `${current + 1} / ${steps.length}`,
        element("i", { className: "spoken" }, current < 0 ? "" : steps[current].querySelector("p")?.textContent ?? ""));
    }
    /** @param {number} step */
    function go(step) {
      current = step < first || step >= steps.length ? first : step;
      show();
      if (current < 0) next.focus({ preventScroll: true });
      else steps[current].scrollIntoView({ block: "nearest" });
    }
    place.addEventListener("keydown", (event) => {
      const by = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
      if (!by || event.altKey || event.metaKey) return;
      event.preventDefault();
      event.stopPropagation();
      go(current + by);
    });
    show();
    return element("div", { className: "diagram-controls" }, back, next, count);
  }

  /** @param {HTMLElement} place */
  function start(place) {
    const [lines, isSequence] = [parse(place.dataset.parts), place.dataset.kind === "sequence"];
    const [own, parts] = [true, false].map((isKey) => lines.filter(({ ids }) => (ids[0] === "key") === isKey));
    const steps = [...place.querySelectorAll("li")];
    const holders = steps.map((step) => step.appendChild(element("div", { ariaHidden: "true" })));
    const [names, key] = [element("div", { ariaHidden: "true" }), element("div", {})];
    place.prepend(element("div", { className: "diagram-head" }, names,
      drawControls(place, steps, isSequence ? -1 : 0)));
    place.append(key);
    place.classList.toggle("lasting", parts.some(({ verb }) => verb in ARROWS));
    let drawnFor = 0;
    const draw = () => {
      const room = place.querySelector("ol")?.clientWidth ?? 0;
      if (room === 0 || room === drawnFor || matchMedia("print").matches) return;
      drawnFor = room;
      const width = Math.min(room, WIDTH);
      place.classList.toggle("beside", room >= BESIDE_WIDTH);
      place.style.setProperty("--width", `${width}px`);
      const { head, panels, used } =
        (isSequence ? drawSequence : drawBoxes)(parts, steps.map((step) => parse(step.dataset.draw)), width);
      names.replaceChildren(head ?? "");
      for (const [index, panel] of panels.entries()) {
        holders[index].style.minHeight = `${panel.getAttribute("height")}px`;
        holders[index].replaceChildren(panel);
      }
      key.replaceChildren(drawKey(used, own));
    };
    draw();
    new ResizeObserver(() => requestAnimationFrame(draw)).observe(place);
  }

  /** How each widget's latest sequence is drawn for a new width. @type {WeakMap<HTMLElement, () => void>} */
  const redrawings = new WeakMap();

  /**
   * For widgets: draws a sequence without sentences and buttons into a place.
   * @type {(place: HTMLElement, parts: string[], lines: string[]) => void}
   */
  function drawInto(place, parts, lines) {
    const width = Math.min(place.clientWidth || WIDTH, WIDTH);
    const { head, panels, used } = drawSequence(parse(parts.join("\n")), [parse(lines.join("\n"))], width);
    panels[0].setAttribute("height", `${Math.max(120, Number(panels[0].getAttribute("height")))}`);
    place.replaceChildren(head ?? "", ...panels, drawKey(used, []));
    if (!redrawings.has(place)) addEventListener("resize", () => redrawings.get(place)?.());
    redrawings.set(place, () => drawInto(place, parts, lines));
  }
  Object.assign(window, { archipelSequence: drawInto });

  /** For slides and problems: draws one step without sentence, buttons and legend. @param {HTMLElement} place */
  function drawIllustration(place) {
    const draw = place.dataset.kind === "sequence" ? drawSequence : drawBoxes;
    const width = place.matches(".above") ? STRIP_WIDTH : COLUMN_WIDTH;
    const { head, panels } = draw(parse(place.dataset.parts), [parse(place.dataset.draw)], width);
    place.replaceChildren(head ?? "", ...panels);
    // With a view box, the drawing grows to the width that the slide gives it.
    for (const svg of place.children) svg.setAttribute("viewBox", `0 0 ${width} ${svg.getAttribute("height")}`);
  }
  Object.assign(window, { archipelIllustration: drawIllustration });

  document.addEventListener("DOMContentLoaded", () => {
    for (const place of document.querySelectorAll(".illustration")) {
      drawIllustration(/** @type {HTMLElement} */ (place));
    }
    for (const place of document.querySelectorAll("[data-diagram]")) start(/** @type {HTMLElement} */ (place));
  });
})();
