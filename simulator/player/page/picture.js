// The picture: nodes on a ring, messages between them, clients below. It shows a step of the cluster; between two steps
// only messages and election timeouts move. ring.js has the positions of the hash table's nodes, and replicas.js the
// parts of nodes in the leaderless store. One unit is one pixel, so labels have the same size on every screen.

import { element, onEnter, svgElement } from "./elements.js";
import { valueLengthMax } from "./names.js";
import { arrangePlaces, bordersOfRing, crackPath, drawCable, drawPlace, isSevered } from "./places.js";
import { describeStoreNode, drawPlacement, drawReplicas } from "./replicas.js";
import {
  currentLookup, distinctBits, drawBits, drawHashTable, markHalves, markTarget, ringPositions, visibleLinks,
} from "./ring.js";
import { texts } from "./texts.js";
import { viewTexts } from "./view-texts.js";

/** How far the caption of a client is below its middle. */
const CAPTION_Y = 27;
/** The least width of a node that shows its copy of a value. */
const COPY_WIDTH = 84;
/** The distance between the lines of a caption, and the mean width of a character. */
const LINE_HEIGHT = 15, CHARACTER_WIDTH = 7;
/** The longest election timeout in microseconds, unless the run has its own. */
const ELECTION_TIMEOUT_MAX = 300000;

/** The kinds of messages, by their colour. */
const MESSAGE_GROUPS = {
  PreVote: "votes", PreVoteReply: "votes", Vote: "votes", VoteReply: "votes", TimeoutNow: "votes",
  Append: "entries", AppendReply: "entries", Commit: "entries", Lost: "entries",
  Heartbeat: "heartbeats", HeartbeatReply: "heartbeats",
  SnapshotChunk: "snapshots", SnapshotAccepted: "snapshots", SnapshotRefused: "snapshots",
  Ping: "heartbeats", Yes: "heartbeats", FindNode: "votes", Get: "votes", GetPeers: "votes", Nodes: "entries",
  Value: "snapshots",
  Store: "entries", Stored: "entries", Gossip: "heartbeats", Offer: "snapshots", Lacking: "snapshots",
  Partitions: "votes", Leaves: "votes", Keys: "votes", Want: "votes", Review: "heartbeats", Reviewed: "heartbeats",
  Purge: "heartbeats", Pong: "heartbeats",
  request_vote: "votes", vote: "votes", append: "entries", appended: "entries",
};
export const messageGroup = (kind) => (Object.hasOwn(MESSAGE_GROUPS, kind) ? MESSAGE_GROUPS[kind] : "requests");

/** What a kind of message is called, for readers who know Raft or in plain words. */
export const messageName = (kind, isPlain) =>
  (isPlain && viewTexts().messageKinds[kind]) || texts().messageKinds[kind] || kind;

/** The faults of a link, one for each direction that has one. */
const linkFaults = (faultyLinks, one, other) => faultyLinks
  .filter(({ from, to }) => (from === one && to === other) || (from === other && to === one)).map(({ fault }) => fault);

export function linkClass(faultyLinks, one, other) {
  const faults = linkFaults(faultyLinks, one, other);
  return `link ${faults[0] ?? ""} ${faults.length === 1 ? "one-way" : ""}`;
}

/** The sign on a message that accepts or rejects something; empty for all others. */
function replySign({ kind, answer }) {
  if (kind === "Refusal" || answer === false) return "✕";
  return answer ? "✓" : "";
}

/** What a role is called. A figure without pre-votes has one of its own for a node whose timeout has expired. */
export const roleName = (role) => (role === "timed-out" ? viewTexts().timedOut : texts().roles[role]);

/** Breaks a text into lines between its words. The last line shows if something is left out. */
function wrap(text, lengthMax, linesMax) {
  if (linesMax === 0) return [];
  const lines = [];
  for (const word of text.split(/(?<!=) (?!=)/)) {
    const longerLine = `${lines.at(-1)} ${word}`;
    if (lines.length > 0 && longerLine.length <= lengthMax) lines[lines.length - 1] = longerLine;
    else lines.push(word);
  }
  return lines.length > linesMax ? [...lines.slice(0, linesMax - 1), `${lines[linesMax - 1]}…`] : lines;
}

const isHashTable = (nodes) => nodes.some((node) => node.look);
const isLeaderlessStore = (nodes) => nodes.some((node) => node.store);

export class Picture {
  /** `openActions` is called with what the reader selects: `["node", 1]`, `["link", 1, 2]`, `["message", message]`. */
  constructor(host, openActions, view = {}) {
    this.view = view;
    this.openActions = openActions;
    this.places = svgElement("g", { class: "boxes" });
    this.gaps = svgElement("g", { class: "gaps" });
    this.links = svgElement("g", { class: "links" });
    this.placement = svgElement("g", { class: "placement" });
    this.requests = svgElement("g", { class: "requests" });
    this.messages = svgElement("g", { class: "messages" });
    this.nodes = svgElement("g", { class: "nodes" });
    this.clients = svgElement("g", { class: "clients" });
    this.svg = svgElement("svg", { role: "group" },
      this.places, this.links, this.gaps, this.placement, this.requests, this.nodes, this.clients, this.messages);
    host.replaceChildren(this.svg);
    new ResizeObserver(() => requestAnimationFrame(() => {
      if (!this.layout) return;
      this.show(this.moment);
      this.move(this.at);
    })).observe(this.svg);
  }

  /** Prepares the picture for another cluster. */
  open({ clients, electionTimeoutMax = ELECTION_TIMEOUT_MAX }) {
    this.clientCount = clients;
    this.electionTimeoutMax = electionTimeoutMax;
    this.layout = "";
    this.chosenNode = null;
  }

  /** The attributes of a shape that opens the dialog of a target, if the figure offers anything for it. */
  opening(target, isFocusable = true) {
    if (this.view.opens?.(target) === false) return { role: "img" };
    const open = () => this.openActions(target);
    return { role: "button", tabindex: isFocusable ? 0 : null, onclick: open, onkeydown: onEnter(open) };
  }

  /** Places the clients in a row at the bottom, and returns the height that remains for the nodes. */
  placeClients(width, ringHeight) {
    const clients = this.clientCount;
    const distance = Math.min(220, width / Math.max(1, clients));
    this.clientWidth = Math.min(64, distance - 4);
    this.captionLengthMax = Math.floor(distance / CHARACTER_WIDTH);
    // What a client does and the result have a line each, or up to three if many clients share the width.
    const hasCaptions = !this.view.listsRequests && this.captionLengthMax >= 8;
    this.captionLinesMax = hasCaptions ? Math.min(3, Math.ceil(26 / this.captionLengthMax)) : 0;
    const rowHeight = clients === 0 ? 0 : 38 + 2 * this.captionLinesMax * LINE_HEIGHT;
    // The style sheet may give the picture another height than it asks for.
    this.wantedHeight = ringHeight + rowHeight;
    this.svg.setAttribute("height", this.wantedHeight);
    const top = this.svg.clientHeight - rowHeight;
    this.clientPoints = Array.from({ length: clients }, (_, i) =>
      [width / 2 + (i - (clients - 1) / 2) * distance, top + 20]);
    return top;
  }

  /** Puts the nodes and clients into the places of the figure. */
  placeInBoxes(width) {
    const { places } = this.view;
    this.nodeRadius = this.hasCopies || this.view.isPlain ? 22 : 30;
    this.clientWidth = 64;
    this.captionLinesMax = 1;
    const { boxes, borders, nodePoints, clientPoints, height } = arrangePlaces(places, width, {
      nodeWidth: this.hasCopies ? this.copyWidth : 2 * this.nodeRadius + 20, nodeHeight: 2 * this.nodeRadius + 6,
      clientHeight: CAPTION_Y + 2 * LINE_HEIGHT + 12 });
    Object.assign(this, { borders, nodePoints, wantedHeight: height, middle: [width / 2, height / 2] });
    this.clientPoints = Array.from({ length: this.clientCount }, (_, id) => clientPoints.get(id));
    this.captionLengthMax = Math.floor(boxes[0].width / Math.max(...places.map(({ clients }) => clients.length)) / 6);
    this.svg.setAttribute("height", height);
    this.places.replaceChildren(...places.map((place, index) => drawPlace(place, boxes[index])));
  }

  placeOnRing(nodes, width) {
    const [isDht, count] = [isHashTable(nodes), nodes.length];
    this.borders = null;
    this.places.replaceChildren();
    const besideBoard = count <= 2 ? 100 : (count === 3 ? 230 : 290) - (this.view.isPlain ? 30 : 0);
    const height = this.placeClients(width, this.view.drawBoard ? besideBoard : width < 500 || isDht ? 350 : 400);
    const radiusMax = isDht ? 20 : this.view.isPlain ? 22 : width < 500 || height < 300 ? 30 : 34;
    this.nodeRadius = Math.max(11, Math.min(radiusMax, Math.round((0.42 * (width + height)) / count)));
    const [side, above, below] =
      (isDht ? [4, 4, 4] : [24, count > 2 ? 26 : 9, 26]).map((margin) => margin + this.nodeRadius);
    // With an odd number of nodes, none is at the lowest point of the ring.
    const depth = isDht || count % 2 === 0 ? 1 : Math.cos(Math.PI / count);
    const radiusY = count <= 2 && !isDht ? 0 : (height - above - below) / (1 + depth);
    const radiusX = count === 1 ? 0 : Math.min(width / 2 - (this.hasCopies ? this.copyWidth / 2 + 3 : side),
      isDht ? 300 : 220);
    this.middle = [width / 2, radiusY === 0 ? (height + above - below) / 2 : above + radiusY];
    this.pointAt = (position) => {
      const angle = position * 2 * Math.PI - (radiusY === 0 ? Math.PI : Math.PI / 2);
      return [this.middle[0] + radiusX * Math.cos(angle), this.middle[1] + radiusY * Math.sin(angle)];
    };
    const positions = isDht ? ringPositions(nodes) : new Map(nodes.map(({ id }, index) => [id, index / count]));
    this.nodePoints = new Map([...positions].map(([id, position]) => [id, this.pointAt(position)]));
  }

  /** Places all nodes and clients, after nodes were added or removed, or the picture has changed its size. */
  placeAll(nodes) {
    const [isDht, width, places] = [isHashTable(nodes), this.svg.clientWidth, this.view.places ?? []];
    const hasPlaces = !isDht && nodes.every(({ id }) => places.some((place) => place.nodes.includes(id)))
      && places.flatMap(({ clients }) => clients).length >= this.clientCount && places.length > 0;
    this.hasCopies = Boolean(this.view.describeCopy) || (hasPlaces && isLeaderlessStore(nodes));
    this.copyWidth = Math.max(COPY_WIDTH, Math.min(124, valueLengthMax() * (CHARACTER_WIDTH + 1.5) + 14));
    this.bitsShown = !isDht || this.view.hidesIds ? 0 : width < 500 ? 4 : distinctBits(nodes);
    if (hasPlaces) this.placeInBoxes(width);
    else this.placeOnRing(nodes, width);
    this.drawnGaps = null;
    this.svg.setAttribute("class", isDht ? `hash-table ${this.nodeRadius < 13 ? "many-nodes" : ""}`
      : this.hasCopies ? "copies" : this.nodeRadius < 30 ? "small-nodes" : "");
    this.messageShapes = new Map();
    this.messages.replaceChildren();
    this.nodes.replaceChildren();
    this.nodeShapes = new Map([...this.nodePoints].map(([id, point]) => [id, this.drawNode(id, point, isDht)]));
    this.clients.replaceChildren();
    this.clientShapes = this.clientPoints.map((point, id) => this.drawClient(id, point));
    const ids = nodes.map(({ id }) => id);
    this.drawLinks(isDht ? [] : ids.flatMap((from) => ids.filter((to) => to > from).map((to) => [from, to])));
  }

  drawNode(id, [x, y], isDht) {
    const radius = this.nodeRadius;
    // The ids of the hash table are inside its ring, where no neighbour covers them.
    const inward = Math.atan2((this.middle[1] - y) / this.middle[1] ** 2, (this.middle[0] - x) / this.middle[0] ** 2);
    // Below the node at the top of a ring, messages would cover its label.
    const isOnTop = !this.borders && this.nodePoints.size > 2 && id === this.nodePoints.keys().next().value;
    const rolePoint = isDht ? { x: (radius + 9 + 4 * Math.max(3, this.bitsShown)) * Math.cos(inward),
      y: (radius + 11) * Math.sin(inward) + 4 }
      : { y: isOnTop ? -radius - (this.view.isPlain ? 6 : 12) : radius + (radius >= 30 ? 21 : 15) };
    const hasCopy = this.hasCopies;
    const shapes = {
      timeout: svgElement("circle", { class: "election-timeout", r: radius + 6, transform: "rotate(-90)" }),
      name: svgElement("text", { class: "name", y: hasCopy ? -5 : radius >= 30 ? -3 : 5 },
        hasCopy ? `${texts().node} ${id}` : `${id}`),
      term: svgElement("text", { class: "term", y: 12 }),
      role: svgElement("text", { class: "role", ...rolePoint }),
    };
    const box = { x: -this.copyWidth / 2, y: -radius, width: this.copyWidth, height: 2 * radius, rx: 9 };
    const body = svgElement(hasCopy ? "rect" : "circle", { class: "body", ...(hasCopy ? box : { r: radius }) });
    shapes.node = svgElement("g", { class: "node", transform: `translate(${x} ${y})`, tabindex: isDht ? 0 : null,
      ...this.opening(["node", id]), onfocus: () => this.chooseNode(id) },
    this.view.isPlain ? null : shapes.timeout, body, shapes.name, shapes.term, shapes.role);
    this.nodes.append(shapes.node);
    return shapes;
  }

  drawClient(id, [x, y]) {
    const caption = svgElement("text", { class: "caption" });
    const name = svgElement("text", { class: "name", y: 4 }, `c${id}`);
    const client = svgElement("g",
      { class: "client", transform: `translate(${x} ${y})`, ...this.opening(["client", id]) },
    svgElement("rect", { x: -this.clientWidth / 2, y: -13, width: this.clientWidth, height: 26, rx: 13 }),
    name, caption);
    this.clients.append(client);
    return { client, name, caption };
  }

  drawLinks(pairs) {
    this.links.replaceChildren();
    this.linkShapes = new Map();
    for (const [from, to] of pairs) {
      const [[x1, y1], [x2, y2]] = [this.nodePoints.get(from), this.nodePoints.get(to)];
      const line = svgElement("line", { x1, y1, x2, y2, class: "link" });
      const sign = svgElement("text", { class: "fault-sign", x: (x1 + x2) / 2, y: (y1 + y2) / 2 + 5 });
      // A wide invisible line takes the clicks, because the visible one is too thin to hit.
      const target = svgElement("line", { x1, y1, x2, y2, class: "click-target",
        "aria-label": `${texts().link} ${from} ↔ ${to}`,
        ...this.opening(["link", from, to], Boolean(this.view.opens)) });
      this.links.append(line, sign, target);
      this.linkShapes.set(`${from}-${to}`, { line, sign, target });
    }
  }

  /** Shows the routing table of a node, if the cluster is a hash table. */
  chooseNode(id) {
    this.chosenNode = id;
    if (this.moment && isHashTable(this.moment.nodes)) this.showLinks();
  }

  /** Shows a step. Spare nodes are drawn only once they are used. */
  show(moment) {
    const isDht = isHashTable(moment.nodes);
    const nodes = moment.nodes.filter((node) => (isDht ? node.look : node.state !== "unused"));
    const layout = () =>
      [this.svg.clientWidth, this.svg.clientHeight, ...nodes.map((node) => `${node.id}:${node.look?.place}`)].join();
    if (layout() !== this.layout) this.placeAll(nodes);
    this.layout = layout();
    const messages = moment.flights.filter(({ from, to }) => this.nodePoints.has(from) && this.nodePoints.has(to));
    this.moment = { ...moment, nodes, flights: messages };
    this.lookup = isDht ? currentLookup(nodes) : null;
    const isStore = isLeaderlessStore(nodes);
    for (const node of nodes) {
      if (node.look) this.showHashTableNode(node);
      else if (node.lab) this.showLabNode(node);
      else if (isStore) this.showStoreNode(node);
      else if (this.view.isPlain) this.showPlainNode(node);
      else this.showNode(node, nodes);
    }
    drawPlacement(this.placement, this.borders ? [] : nodes, this.nodePoints, this.middle);
    if (!isDht) this.keepRolesInside();
    this.showLinks();
    this.showClients(moment.clients.slice(0, this.clientPoints.length));
  }

  /** Moves a long label away from the edge of the picture. */
  keepRolesInside() {
    for (const [id, { role }] of this.nodeShapes) {
      const [[x], half] = [this.nodePoints.get(id), (role.textContent.length * (CHARACTER_WIDTH + 1)) / 2];
      role.setAttribute("x", Math.max(half, Math.min(2 * this.middle[0] - half, x)) - x);
    }
  }

  showLinks() {
    const { nodes, links: faultyLinks } = this.moment;
    const isDht = isHashTable(nodes);
    if (isDht) {
      this.drawLinks(visibleLinks(this.chosenNode ?? this.lookup?.by, nodes, faultyLinks));
      if (this.bitsShown > 0) markHalves(this.links, this);
      markTarget(this.links, this.lookup, this);
    }
    const borders = isDht ? [] : this.borders ?? bordersOfRing(this.nodePoints, faultyLinks);
    const gaps = borders.filter(({ pairs }) => pairs.every((pair) => isSevered(faultyLinks, ...pair)));
    this.showGaps(borders, gaps);
    for (const [key, { line, sign, target }] of this.linkShapes) {
      const [one, other] = key.split("-").map(Number);
      const [fault] = linkFaults(faultyLinks, one, other);
      // A gap stands for the links that it cuts, and a cable for the working links between two places.
      const isImplied = (fault ? gaps : borders).some(({ pairs }) => pairs.some((pair) => pair.join("-") === key));
      line.setAttribute("class", `${linkClass(faultyLinks, one, other)} ${isImplied ? "implied" : ""}`);
      target.classList.toggle("implied", isImplied && Boolean(fault));
      const ways = faultyLinks.filter(({ from, to }) => [from, to].includes(one) && [from, to].includes(other));
      const way = ways.length === 1 ? ` ${ways[0].from}→${ways[0].to}` : "";
      sign.textContent = isImplied || !fault ? "" : `${{ cut: "✕", slow: "…", lossy: "½" }[fault] ?? ""}${way}`;
    }
  }

  /** Gaps are drawn again only when they change, so that they keep the focus. */
  showGaps(borders, gaps) {
    const drawn = gaps.map(({ pairs }) => pairs.join()).join(";");
    if (drawn === this.drawnGaps) return;
    this.drawnGaps = drawn;
    const cables = borders.filter(({ cable }) => cable).map((one) => drawCable(one.cable, gaps.includes(one)));
    this.gaps.replaceChildren(...cables, ...gaps.map(({ pairs, line }) =>
      svgElement("g", { class: "gap", "aria-label": viewTexts().gap, ...this.opening(["gap", pairs]) },
        svgElement("path", { class: "halo", d: `M${line[0]}L${line[1]}` }),
        svgElement("path", { class: "crack", d: crackPath(line) }))));
  }

  showHashTableNode(node) {
    const shapes = this.nodeShapes.get(node.id);
    const { id, isHostile, knows, keeps } = node.look;
    const isUp = node.state === "up";
    const runsLookup = this.lookup?.by === node.id;
    const lookupState = this.lookup?.nodes.find((other) => other.id === node.id)?.state;
    const lookupClass = runsLookup ? "runs-lookup" : lookupState ?? "";
    const classes = isUp ? [lookupClass, keeps.length > 0 ? "has-values" : "", isHostile ? "hostile" : ""] : [];
    const role = isHostile ? texts().liar : id;
    shapes.node.setAttribute("class", ["node", node.state, ...classes].join(" "));
    shapes.role.replaceChildren(...(isUp && !isHostile ? drawBits(id, this.lookup, this.bitsShown)
      : [isUp ? role : texts().states.down]));
    const lookupText = runsLookup ? texts().runsLookup : texts().lookupStates[lookupState];
    const label = isUp ? [role, texts().contactCount(knows.length), keeps.join(" "), lookupText]
      : [texts().states.down];
    shapes.node.setAttribute("aria-label", `${texts().node} ${node.id}: ${label.filter(Boolean).join(", ")}`);
  }

  showStoreNode(node) {
    const shapes = this.nodeShapes.get(node.id);
    const { classes, values, part } = describeStoreNode(node);
    shapes.node.setAttribute("class", `node ${node.state} ${classes}`);
    shapes.term.textContent = this.hasCopies ? values : values && `= ${values}`;
    shapes.role.textContent = part;
    const label = [part, values].filter(Boolean).join(", ");
    shapes.node.setAttribute("aria-label", `${texts().node} ${node.id}: ${label}`);
  }

  /** A node of the lab has a role and a term only if it shows them. */
  showLabNode(node) {
    const shapes = this.nodeShapes.get(node.id);
    const role = node.state === "up" ? texts().roles[node.role] ?? "" : texts().states[node.state];
    const term = node.term === null ? "" : `${texts().term} ${node.term}`;
    shapes.node.setAttribute("class", `node ${node.state} ${node.role ?? ""}`);
    shapes.name.textContent = node.name;
    shapes.term.textContent = term;
    shapes.role.textContent = role;
    shapes.node.setAttribute("aria-label", [node.name, role, term].filter(Boolean).join(", "));
  }

  /** A node for readers who do not know Raft: whether it runs, whether it leads, and perhaps its copy of a value. */
  showPlainNode(node) {
    const shapes = this.nodeShapes.get(node.id);
    const copy = this.view.describeCopy?.(this.moment, node);
    const status = node.state !== "up" ? [texts().states[node.state]]
      : [node.role === "leader" && texts().roles.leader, node.role.endsWith("candidate") && viewTexts().hasNoLeader,
        copy?.isStale && viewTexts().stale].filter(Boolean);
    shapes.node.setAttribute("class", `node ${node.state} ${node.role} ${copy?.isStale ? "stale" : ""}`);
    shapes.term.textContent = copy?.text ?? "";
    shapes.role.textContent = status.join(", ");
    const label = [...status, copy?.text].filter(Boolean).join(", ") || texts().states.up;
    shapes.node.setAttribute("aria-label", `${texts().node} ${node.id}: ${label}`);
  }

  showNode(node, nodes) {
    const shapes = this.nodeShapes.get(node.id);
    const isUp = node.state === "up" || node.state === "paused";
    // What the others have heard shows whether a node without a recording leads.
    const latestTerm = Math.max(...nodes.map(({ term }) => term));
    const leads = node.state === "unrecorded"
      && nodes.some((other) => other.leader === node.id && other.term === latestTerm);
    const votes = nodes.filter((other) => other.vote === node.id && other.term === node.term).length;
    const role = node.state === "up" ? roleName(node.role)
      : leads ? `${texts().roles.leader}, ${texts().states.unrecorded}` : texts().states[node.state];
    const details = node.isInDoubt ? `, ${texts().logDamaged}`
      : node.role === "candidate" ? `: ${texts().votes(votes)}` : "";
    const label = `${texts().node} ${node.id}: ${role}${details}, ${texts().term} ${node.term}`;
    const classes = `${isUp ? node.role : leads ? "leader" : ""} ${node.isInDoubt ? "log-damaged" : ""}`;
    shapes.node.setAttribute("class", `node ${node.state} ${classes}`);
    shapes.term.textContent = isUp ? `${texts().term} ${node.term}` : "";
    shapes.role.textContent = role + details;
    shapes.node.setAttribute("aria-label", label);
  }

  showClients(clients) {
    const waits = (client) => client.wants && this.nodePoints.has(client.asks);
    this.requests.replaceChildren(...clients.filter(waits).map((client) => {
      const [[x1, y1], [x2, y2]] = [this.clientPoints[client.id], this.nodePoints.get(client.asks)];
      return svgElement("line", { x1, y1: y1 - 13, x2, y2 });
    }));
    for (const client of clients) {
      const shapes = this.clientShapes[client.id];
      const outcome = client.told?.outcome ?? "";
      const caption = client.caption ? [client.caption.call, client.caption.result] : [];
      if (client.name) shapes.name.textContent = client.name;
      const [call = [], result = []] = caption.map((part) => wrap(part, this.captionLengthMax, this.captionLinesMax));
      shapes.caption.replaceChildren(...[...call, ...result].map((line, index) => svgElement("tspan",
        { x: 0, y: CAPTION_Y + index * LINE_HEIGHT, class: index < call.length ? null : "result" }, line)));
      shapes.client.setAttribute("class", `client ${client.wants ? "waits" : outcome}`);
      shapes.client.setAttribute("aria-label", `${texts().client} ${client.name ?? client.id}: ${caption.join(", ")}`);
    }
  }

  /** Moves the messages and the election timeouts to a moment between this step and the next one. */
  move(at) {
    this.at = at;
    const circumference = 2 * Math.PI * (this.nodeRadius + 6);
    for (const node of this.moment.nodes) {
      const isWaiting = node.stands && node.state === "up";
      const timeLeft = isWaiting ? Math.max(0, Math.min(1, (node.stands - at) / this.electionTimeoutMax)) : 0;
      const { timeout } = this.nodeShapes.get(node.id);
      timeout.setAttribute("stroke-dasharray", `${(timeLeft * circumference).toFixed(1)} ${circumference}`);
      timeout.classList.toggle("running", timeLeft > 0);
    }
    const visible = new Set();
    for (const message of this.moment.flights) {
      const { id, from, to, sent, end, fate } = message;
      if (end !== null && at >= end) continue;
      visible.add(id);
      if (!this.messageShapes.has(id)) this.messageShapes.set(id, this.drawMessage(message));
      // A message whose arrival is not known yet slows down before its receiver.
      const progress = end === null ? 0.9 * (1 - Math.exp((sent - at) / 15000)) : (at - sent) / Math.max(1, end - sent);
      const range = fate === "arrives" ? 1 : fate === "cut" ? 0.35 : 0.6;
      const transform = this.messageTransform(from, to, Math.max(0, Math.min(1, progress)) * range);
      this.messageShapes.get(id).setAttribute("transform", transform);
    }
    for (const [id, shape] of this.messageShapes) {
      if (!visible.has(id)) { shape.remove(); this.messageShapes.delete(id); }
    }
  }

  /** A position between two nodes, from 0 to 1. Messages keep to the right, so that both directions can be seen. */
  messageTransform(from, to, position) {
    const [[x1, y1], [x2, y2]] = [this.nodePoints.get(from), this.nodePoints.get(to)];
    const distance = Math.hypot(x2 - x1, y2 - y1) || 1;
    const [dx, dy] = [(x2 - x1) / distance, (y2 - y1) / distance];
    const edge = Math.min(distance / 2.5, (this.lookup ? 24 : 9) + (this.hasCopies
      ? Math.min(this.copyWidth / 2 / Math.abs(dx), this.nodeRadius / Math.abs(dy)) : this.nodeRadius));
    const covered = edge + position * (distance - 2 * edge);
    const angle = (Math.atan2(dy, dx) * 180) / Math.PI;
    const [x, y] = [x1 + dx * covered - dy * 7, y1 + dy * covered + dx * 7];
    return `translate(${x.toFixed(1)} ${y.toFixed(1)}) rotate(${angle.toFixed(0)})`;
  }

  drawMessage(message) {
    const { from, to, kind, text, fate } = message;
    const { isPlain } = this.view;
    const sign = kind === "Vote" ? `${from}` : replySign(message);
    const size = messageGroup(kind) === "heartbeats" ? 3.5 : isHashTable(this.moment.nodes) ? 5 : 8;
    const [[x1, y1], [x2, y2]] = [this.nodePoints.get(from), this.nodePoints.get(to)];
    const upright = `rotate(${(-Math.atan2(y2 - y1, x2 - x1) * 180) / Math.PI})`;
    const label = `${from} → ${to}: ${messageName(kind, isPlain)}`;
    const shape = svgElement("g", { class: `message ${messageGroup(kind)} ${fate} ${sign === "✕" ? "rejection" : ""}`,
      "aria-label": label, ...this.opening(["message", message], Boolean(this.view.opens)) },
    svgElement("title", {}, this.view.opens ? label : `${label}\n${text}`),
    // An arrow that points to the receiver.
    svgElement("path", {
      d: `M ${-1.6 * size} ${-size} H ${0.6 * size} L ${1.9 * size} 0 L ${0.6 * size} ${size} H ${-1.6 * size} Z`,
    }),
    sign ? svgElement("text", { y: 4, transform: upright }, sign) : null);
    this.messages.append(shape);
    return shape;
  }
}

/** Draws the logs as a table with a row for each node and a column for each index. Systems without Raft have others. */
export function drawLogs(host, moment) {
  if (isHashTable(moment.nodes)) return drawHashTable(host, moment);
  if (isLeaderlessStore(moment.nodes)) return drawReplicas(host, moment.nodes);
  if (moment.nodes.every((node) => node.lab && node.role === null)) return host.replaceChildren();
  const last = Math.max(0, ...moment.nodes.flatMap((node) => node.log.map(({ index }) => index)));
  const columns = Math.max(4, Math.min(12, Math.floor(host.clientWidth / 105)));
  const first = Math.max(1, last - columns + 1);
  const indexes = Array.from({ length: Math.max(0, last - first + 1) }, (_, i) => first + i);
  const title = element("h2", {}, texts().logs);
  if (indexes.length === 0) return host.replaceChildren(title, element("p", { class: "soft" }, texts().emptyLogs));
  const isWide = host.clientWidth / indexes.length > 160;
  const cell = (node, index) => {
    const entry = node.log.find((one) => one.index === index);
    if (!entry) return element("td", {});
    const { term, text } = entry;
    const isCommitted = index <= node.commit, isApplied = index <= node.applied, isDurable = index <= node.durable;
    const description = [`${texts().entry} ${index}`, `${texts().term} ${term}`, isCommitted ? texts().committed : "",
      isApplied ? texts().applied : "", isDurable ? "" : texts().notDurable].filter(Boolean).join(", ");
    const classes = ["entry", `term-${term % 6}`, isCommitted ? "committed" : "", isApplied ? "applied" : "",
      isDurable ? "" : "not-durable"].join(" ");
    return element("td", {}, element("span", { class: classes, title: description },
      element("small", {}, isWide ? `${texts().term} ${term}` : `${term}`), ` ${text}`));
  };
  const head = element("tr", {}, element("th", { scope: "col" }, texts().node),
    ...indexes.map((index) => element("th", { scope: "col" }, `${index}`)));
  const rows = moment.nodes.filter((node) => node.state !== "unused").map((node) =>
    element("tr", { class: node.role === "leader" && node.state === "up" ? "leader" : "" },
      element("th", { scope: "row" }, `${node.name ?? node.id}`), ...indexes.map((index) => cell(node, index))));
  return host.replaceChildren(title, element("table", {}, element("thead", {}, head), element("tbody", {}, ...rows)));
}
