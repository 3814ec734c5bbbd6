// The view `messages`: a space-time diagram. Each client and node has a lane, time runs to the right, and a message is
// an arrow from the moment at which it leaves to the moment at which it arrives. One unit is one pixel.

import { element, onEnter, svgElement } from "./elements.js";
import { findRetry, members } from "./moment.js";
import { linkClass, messageGroup, messageName } from "./picture.js";
import { texts } from "./texts.js";
import { viewTexts } from "./view-texts.js";

/** @import { Message, Moment } from "./moment.js" */
/** @typedef {[x: number, y: number]} Point */
/** @typedef {[kind: string, ...ids: (number | Message)[]]} Target */

/** How many of the latest messages are drawn. */
export const MESSAGES_DRAWN = 400;
const HEAD_X = 40, LEFT = 66, RIGHT_MARGIN = 10, CLIENT_LANE = 54, NODE_LANE = 58;
/** How much of its way a lost message is drawn. */
const LOST_SHARE = 0.4;
/** The least time that a scrolling diagram shows, in microseconds: enough for a fault and the election after it. */
const SCROLLING_PERIOD = 800000;

const ruler = document.createElement("canvas").getContext("2d");
const fontFamily = getComputedStyle(document.documentElement).getPropertyValue("--sans") || "sans-serif";
if (ruler) ruler.font = `600 13px ${fontFamily}`;
/** @param {string} text */
const labelWidth = (text) => ruler?.measureText(text).width ?? 0;

/**
 * The path of an arrow.
 * @param {Point} start
 * @param {Point} tip
 */
function arrow([x1, y1], [x2, y2]) {
  const angle = Math.atan2(y2 - y1, x2 - x1);
  const [one, other] = [angle - 0.4, angle + 0.4].map((to) => `${x2 - 7 * Math.cos(to)} ${y2 - 7 * Math.sin(to)}`);
  return `M${x1} ${y1}L${x2} ${y2}M${one}L${x2} ${y2}L${other}`;
}

/** @type {(message: Message, now: number) => boolean} */
const isInFlight = ({ end }, now) => end === null || end > now;

export class SpaceTime {
  /**
   * @param {HTMLElement} host
   * @param {(target: Target) => void} openActions
   * @param {[from: number, to: number]} period What the diagram shows until the run leaves it.
   */
  constructor(host, openActions, period) {
    this.openActions = openActions;
    /** True if the dialog of a target has anything to offer. */
    this.opens = /** @type {(target: Target) => boolean} */ (() => true);
    this.period = period;
    this.from = period[0];
    this.to = period[1];
    /** @type {Moment | null} */
    this.moment = null;
    /** What can be clicked outlives a step: a click needs the same element from its beginning to its end. */
    this.shapes = /** @type {Map<string, SVGElement>} */ (new Map());
    /** The left and right ends and the baselines of the labels that are drawn. */
    this.labels = /** @type {number[][]} */ ([]);
    /** Where the messages in flight are. */
    this.dots = /** @type {Point[]} */ ([]);
    this.width = 0;
    this.clientCount = 0;
    this.electionTimeoutMax = 1;
    this.plot = svgElement("g", { class: "plot" });
    this.svg = svgElement("svg", { class: "space-time", role: "group", "aria-label": viewTexts().diagram }, this.plot);
    const legend = Object.entries(viewTexts().arrows).map(([group, text]) =>
      element("span", {}, element("b", { class: `arrow ${group}` }, group === "lost" ? "✕" : "→"), text));
    host.replaceChildren(this.svg, element("p", { class: "key" }, ...legend));
  }

  /** @param {{ clients: number, electionTimeoutMax: number }} about */
  open({ clients, electionTimeoutMax }) {
    this.clientCount = clients;
    this.electionTimeoutMax = electionTimeoutMax;
    this.shapes.clear();
    this.svg.replaceChildren(this.plot);
  }

  /** @param {number} client */
  clientY(client) {
    return 24 + client * CLIENT_LANE;
  }

  /** @param {number} node */
  nodeY(node) {
    return this.clientY(this.clientCount) + 6 + (node - 1) * NODE_LANE;
  }

  /** @param {number} at */
  x(at) {
    return LEFT + (Math.max(0, at - this.from) / (this.to - this.from)) * (this.width - LEFT - RIGHT_MARGIN);
  }

  /**
   * Updates the shape that opens the dialog of a target, after drawing it if it is new.
   * @param {string} key
   * @param {Target} target
   * @param {Record<string, string>} attributes
   * @param {() => SVGElement[]} draw
   */
  showTarget(key, target, attributes, draw) {
    const open = () => this.openActions(target);
    const opening = this.opens(target) ? { tabindex: 0, role: "button", onclick: open, onkeydown: onEnter(open) }
      : { role: "img" };
    const shape = this.shapes.get(key) ?? this.svg.appendChild(svgElement("g", opening, ...draw()));
    this.shapes.set(key, shape);
    for (const [name, value] of Object.entries(attributes)) shape.setAttribute(name, value);
    return shape;
  }

  /** @param {Moment} moment */
  show(moment) {
    const nodes = members(moment);
    if (!this.moment) {
      // A request without a response when the figure begins is part of its story.
      const open = moment.history.requests.filter(({ end }) => end?.outcome !== "done" || end.at > this.from);
      this.period[0] = Math.min(this.from, ...open.map(({ at }) => at - (this.to - at) / 30));
    }
    this.moment = moment;
    this.width = this.svg.clientWidth;
    this.svg.setAttribute("height", this.nodeY(nodes[nodes.length - 1].id) + 46);
    for (const { id: from } of nodes) {
      for (const { id: to } of nodes.filter(({ id }) => id > from)) this.showLink(from, to, moment);
    }
    for (const { id, state, role } of nodes) {
      const status = state === "up" && role === "leader" ? texts().roles.leader : texts().states[state];
      this.showTarget(`node ${id}`, ["node", id], { class: `node ${state} ${role}`,
        transform: `translate(${HEAD_X} ${this.nodeY(id)})`, "aria-label": `${texts().node} ${id}: ${status}` }, () => [
        svgElement("circle", { class: "election-timeout", r: 18, pathLength: 1, transform: "rotate(-90)" }),
        svgElement("circle", { class: "body", r: 15 }), svgElement("text", { class: "name", y: 5 }, `${id}`)]);
    }
    for (const { id, name } of moment.clients) {
      this.showTarget(`client ${id}`, ["client", id], { class: "client",
        "aria-label": `${texts().client} ${name ?? id}`,
        transform: `translate(${HEAD_X} ${this.clientY(id)})` }, () => [
        svgElement("rect", { x: -23, y: -14, width: 46, height: 28, rx: 14 }),
        svgElement("text", { y: 5 }, name ?? `c${id}`)]);
    }
  }

  /**
   * @param {number} from
   * @param {number} to
   * @param {Moment} moment
   */
  showLink(from, to, { links }) {
    const [top, bottom] = [this.nodeY(from), this.nodeY(to)];
    const bend = to - from === 1 ? HEAD_X : Math.max(-10, 16 - 7 * (to - from));
    const d = `M${HEAD_X} ${top}C${bend} ${top} ${bend} ${bottom} ${HEAD_X} ${bottom}`;
    const attributes = { class: linkClass(links, from, to), "aria-label": `${texts().link} ${from} ↔ ${to}` };
    this.showTarget(`link ${from} ${to}`, ["link", from, to], attributes, () =>
      [svgElement("path", { d }), svgElement("path", { d, class: "click-target" })]);
  }

  /**
   * Draws everything up to a moment. Beyond its period, the diagram first shrinks, and then scrolls.
   * @param {number} now
   */
  move(now) {
    const { moment, period: [from, to] } = this;
    if (!moment) return;
    const { messages } = moment.history;
    this.to = now < from ? now + to - from : Math.max(to, now);
    const firstKnown = messages.length < MESSAGES_DRAWN ? 0 : messages[0].sent;
    this.from = Math.max(Math.min(from, now), this.to - Math.max(SCROLLING_PERIOD, 2 * (to - from)), firstKnown);
    this.labels = [];
    this.dots = messages.filter((message) => isInFlight(message, now)).map((message) => this.pointOf(message, now));
    const shapes = [...this.drawAxis(now), ...this.drawLanes(moment, now), ...this.drawMessages(moment, now),
      ...this.drawRequests(moment, now)].filter(Boolean);
    // Labels come last, so that no arrow covers them.
    this.plot.replaceChildren(...shapes.sort((a, b) => Number(a.tagName === "text") - Number(b.tagName === "text")));
    for (const { id, state, stands } of members(moment)) {
      const left = state === "up" && stands ? Math.max(0, stands - now) / this.electionTimeoutMax : 0;
      const timeout = this.shapes.get(`node ${id}`)?.firstElementChild;
      timeout?.setAttribute("stroke-dasharray", `${left} 1`);
      timeout?.classList.toggle("running", left > 0);
    }
  }

  /**
   * A label that begins at a point, or as near to it as the edge and the dots allow; null if it would cover another.
   * @param {string} text
   * @param {Point} point
   */
  label(text, [wantedX, y], className = "") {
    const width = labelWidth(text);
    let x = Math.max(LEFT, Math.min(wantedX, this.width - width));
    const dot = this.dots.find(([dotX, dotY]) => Math.abs(dotY + 4 - y) < 13 && x - 9 < dotX && dotX < x + width + 9);
    if (dot) x = dot[0] + 12 + width < this.width ? dot[0] + 12 : Math.max(0, dot[0] - 12 - width);
    const covers = this.labels.some(([left, right, line]) => Math.abs(line - y) < 13 && x < right && left < x + width);
    if (covers) return null;
    this.labels.push([x, x + width, y]);
    return svgElement("text", { x, y, class: className }, text);
  }

  /** @param {number} now */
  drawAxis(now) {
    const bottom = Number(this.svg.getAttribute("height")) - 4;
    const least = ((this.to - this.from) * 70) / Math.max(70, this.width - LEFT);
    const unit = 10 ** Math.floor(Math.log10(least));
    const distance = unit * ([1, 2, 5].find((factor) => factor * unit >= least) ?? 10);
    const shapes = [svgElement("path", { class: "now", d: `M${this.x(now)} 0V${bottom - 14}` })];
    for (let at = Math.ceil(this.from / distance) * distance; at <= this.to; at += distance) {
      shapes.push(svgElement("path", { class: "tick", d: `M${this.x(at)} 0V${bottom - 14}` }),
        this.label(`${at / 1000} ms`, [this.x(at) - 24, bottom], "soft"));
    }
    return shapes;
  }

  /**
   * The lanes, with a band wherever a node leads, is paused or is down.
   * @param {Moment} moment
   * @param {number} now
   */
  drawLanes(moment, now) {
    const ys = [...moment.clients.map(({ id }) => this.clientY(id)),
      ...members(moment).map(({ id }) => this.nodeY(id))];
    const bands = members(moment).flatMap(({ id }) => {
      const phases = moment.history.changes.filter(({ node }) => node === id)
        .map(({ at, state, role }) => ({ at, name: state === "up" && role === "leader" ? role : state }))
        .filter(({ name }, index, all) => name !== all[index - 1]?.name)
        .map((phase, index, all) => ({ ...phase, end: all[index + 1]?.at ?? now }));
      const visible = phases.filter(({ name, end }) => name !== "up" && end >= this.from);
      return visible.reverse().flatMap(({ at, end, name }) =>
        [svgElement("path", { class: `band ${name}`, d: `M${this.x(at)} ${this.nodeY(id)}H${this.x(end) + 2}` }),
          this.label(texts().states[name] ?? texts().roles[name],
            [this.x(at) + 3, this.nodeY(id) + (name === "down" ? 19 : -9)], name)]);
    });
    return [svgElement("path", { class: "lane", d: ys.map((y) => `M${LEFT} ${y}H${this.width}`).join("") }), ...bands];
  }

  /**
   * Where a message is at a moment.
   * @param {Message} message
   * @param {number} at
   * @returns {Point}
   */
  pointOf({ from, to, sent, end, fate }, at) {
    const share = end === null ? 0.5 * (1 - Math.exp((sent - at) / 100000)) : (at - sent) / Math.max(1, end - sent);
    const way = (this.nodeY(to) - this.nodeY(from)) * (fate === "arrives" ? 1 : LOST_SHARE);
    return [this.x(at), this.nodeY(from) + share * way];
  }

  /**
   * The messages between nodes. Those in flight end in a dot with the number of their sender, which can be clicked.
   * @param {Moment} moment
   * @param {number} now
   */
  drawMessages({ history }, now) {
    /** @type {Record<string, string>} */
    const paths = {};
    const [labels, inFlight] = [/** @type {SVGElement[]} */ ([]), new Set()];
    for (const message of history.messages.filter(({ end }) => end === null || end > this.from)) {
      const { id, from, to, kind, sent, end, fate } = message;
      const [start, tip] = [Math.max(sent, this.from), Math.min(now, end ?? now)]
        .map((at) => this.pointOf(message, at));
      const [group, hasEnded] = [messageGroup(kind), !isInFlight(message, now)];
      paths[group] = (paths[group] ?? "") + (hasEnded && fate === "arrives" ? arrow(start, tip) : `M${start}L${tip}`);
      if (hasEnded && fate !== "arrives") paths.lost = `${paths.lost ?? ""}M${tip}m-3-3l6 6m0-6l-6 6`;
      if (hasEnded) continue;
      const name = messageName(kind, true);
      inFlight.add(this.showTarget(`message ${id}`, ["message", message], { class: `message arrow ${group}`,
        transform: `translate(${tip})`, "aria-label": `${from} → ${to}: ${name}` }, () =>
        (group === "heartbeats" ? [svgElement("circle", { r: 3.5 })]
          : [svgElement("circle", { r: 8 }), svgElement("text", { y: 4 }, `${from}`)])));
      if (group !== "heartbeats") labels.push(this.label(name, [tip[0], tip[1] + 4]));
    }
    for (const [key, shape] of this.shapes) {
      if (!key.startsWith("message") || inFlight.has(shape)) continue;
      shape.remove();
      this.shapes.delete(key);
    }
    const arrows = Object.entries(paths).map(([group, d]) => svgElement("path", { class: `arrow ${group}`, d }));
    return [...arrows, ...labels];
  }

  /**
   * A bar for each request that lasts as long as its client waits, with the call above it and the result below it.
   * @param {Moment} moment
   * @param {number} now
   */
  drawRequests({ history: { requests } }, now) {
    return requests.toReversed().flatMap((request) => {
      const { at, client, node, call, end } = request;
      const retry = findRetry(request, requests);
      const until = (end ?? retry)?.at ?? now;
      if (until < this.from) return [];
      const [left, y] = [this.x(at), this.clientY(client)];
      const right = Math.max(left + 5, this.x(until));
      const outcome = end?.outcome ?? "pending";
      const there = node && at >= this.from ? arrow([left, y], [left, this.nodeY(node)]) : "";
      const back = node && outcome === "done" ? arrow([right, this.nodeY(node)], [right, y + 5]) : "";
      const result = end?.result ?? (retry ? viewTexts().noResponse : viewTexts().waiting);
      return [svgElement("path", { class: "arrow requests", d: there + back }),
        svgElement("path", { class: `band ${outcome}`, d: `M${left} ${y}H${right}` }),
        this.label(call, [left, y - 10]), this.label(result, [(end ? right : left) + 6, y + 19], outcome)];
    });
  }
}
