// The nodes with their roles and connections, and a table with their logs.

import { element } from "./elements.js";
import { headOf } from "./panel-parts.js";
import { Picture } from "./picture.js";

const ROLES = {
  leader: "leader", follower: "follower", candidate: "candidate", "pre-candidate": "pre-candidate",
  replica: "replica", starting: "starting", removed: "removed", "old-copy": "old copy",
};

/** What a node says about its own part in the cluster. */
const ownMember = ({ status }) => status.members.find(({ id }) => id === status.node.id);

/** The role in words. A follower without a vote is a learner. */
export function roleOf(node) {
  if (!node.status) return "no response";
  const { role, members, bootstrap, isolation } = node.status;
  if (bootstrap?.state === "fenced") return "fenced";
  if (isolation === "removed") return "not a member";
  if (isolation === "wrong-cluster") return "wrong cluster";
  const part = ownMember(node)?.part;
  if (role === "follower" && part === "learner") return "learner";
  if (!part && members.length > 0 && ["follower", "pre-candidate"].includes(role)) return "not a member";
  return ROLES[role] ?? role;
}

/** How long ago something happened, such as "12 s" or "3 min". */
export function duration(ms) {
  const seconds = Math.round(ms / 1000);
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 5400) return `${Math.round(seconds / 60)} min`;
  return seconds < 129600 ? `${Math.round(seconds / 3600)} h` : `${Math.round(seconds / 86400)} days`;
}

/** How long a node has not responded. */
export const silence = ({ silentMs }) =>
  (silentMs === null ? "no response yet" : `last heard from ${duration(silentMs)} ago`);

/** The leader of the latest term. An older one may not know yet that it has been replaced. */
export const leaderOf = ({ nodes }) => nodes.filter(({ status }) => status?.role === "leader")
  .reduce((latest, node) => (!latest || node.status.term > latest.status.term ? node : latest), null);

/** After so many milliseconds of silence, the connections of a node count as those of one that is down. */
const SILENCE_MIN_MS = 3000;
const isDown = ({ status, silentMs }) => !status && (silentMs === null || silentMs > SILENCE_MIN_MS);

/** Whether `from` exchanges messages with `to`, as far as it says: true, false, or null if it does not need to. */
function isConnected(from, to) {
  const member = from.status?.members.find(({ id }) => id === to.id);
  if (!member) return null;
  const hasLink = (member.link ?? "connected") === "connected";
  if (member.active === false || member.suspected === true || !hasLink) return false;
  if (member.active === true || member.silentMs < SILENCE_MIN_MS) return true;
  // A node that wants votes gets responses from all nodes that it reaches. Followers need not talk to each other.
  return ["candidate", "pre-candidate"].includes(from.status.role) ? false : null;
}

/** A link as its two nodes report it. */
function reportedLink(one, other) {
  if (isDown(one) || isDown(other)) return { kind: "missing", text: "a node does not respond" };
  const ends = [isConnected(one, other), isConnected(other, one)];
  if (!ends.includes(false)) return { kind: "", text: "works" };
  return ends.includes(true) ? { kind: "cut one-way", text: "not connected in one direction", sign: "✕" }
    : { kind: "cut", text: "not connected", sign: "✕" };
}

/** A link between two processes of `archipel up`, which has cut `cutLinks`. */
function controlledLink(one, other, cutLinks) {
  const isCut = (from, to) => cutLinks.some((link) => link.from === from.name && link.to === to.name);
  const [there, back] = [isCut(one, other), isCut(other, one)];
  if (there && back) return { kind: "cut", text: "cut", sign: "✕" };
  if (there || back) {
    const [from, to] = there ? [one, other] : [other, one];
    return { kind: "cut one-way directed", text: `cut from ${from.name} to ${to.name}`, sign: "→", isReversed: there };
  }
  return { kind: one.state === "running" && other.state === "running" ? "" : "missing", text: "works" };
}

/** A node as it reports itself. */
function reportedNode(node) {
  const role = roleOf(node);
  return { kind: node.status?.role ?? "down", role, term: node.status?.term,
    text: node.status ? role : `${role}, ${silence(node)}` };
}

/** A process of `archipel up`, for a node without a current report. */
function controlledNode({ state, role, term }) {
  if (state === "running") {
    const text = ROLES[role] ?? role;
    return { kind: role, role: text, term: term || undefined, text };
  }
  // `up` cannot tell a node that starts from one that hangs.
  const text = state === "starting" ? "no response" : state;
  return { kind: state === "paused" ? "paused" : "down", role: text, text };
}

/**
 * What the picture shows. `faults` is the state of `archipel up`, or null. It has the processes and the cut links, and
 * stays current when the node that serves this page is stopped.
 */
function sceneOf({ nodes }, isOutdated, faults) {
  const processOf = ({ name }) => faults?.nodes.find((process) => process.name === name);
  const node = (one) => {
    const process = processOf(one);
    const isReported = !process || (!isOutdated && one.status && ["running", "starting"].includes(process.state));
    return { name: one.name, canBeChosen: Boolean(process),
      ...(isReported ? reportedNode(one) : controlledNode(process)) };
  };
  const link = (oneIndex, otherIndex) => {
    const [one, other] = [nodes[oneIndex], nodes[otherIndex]];
    return processOf(one) && processOf(other) ? controlledLink(processOf(one), processOf(other), faults.cutLinks)
      : reportedLink(one, other);
  };
  return { nodes: nodes.map(node), link };
}

const count = (number) => number.toLocaleString("en");

/**
 * Where an index is on the bars, in percent. All bars end at the last entry of any log. The scale is finer near that
 * end, because a node that lacks a hundred of a million entries must be visible.
 */
function scale(nodes) {
  const last = Math.max(...nodes.map(({ status }) => status.log.last));
  const range = Math.max(1, last - Math.min(...nodes.map(({ status }) => status.log.base)));
  const step = Math.min(1000, Math.max(1, range / 50));
  return (index) => 100 * (1 - Math.asinh(Math.max(0, last - index) / step) / Math.asinh(range / step));
}

function logBar({ status: { log, applied, commit } }, position) {
  const part = (name, from, to, text) => element("i", {
    class: name, title: text, style: `left: ${position(from)}%; width: ${Math.max(0, position(to) - position(from))}%`,
  });
  const label = `applied up to ${applied}, committed up to ${commit}, last entry ${log.last}, `
    + `log begins after ${log.base}`;
  return element("div", { class: "log", role: "img", "aria-label": label, title: label },
    part("uncommitted", commit, log.last, label), part("committed", applied, commit, label),
    part("applied", log.base, applied, label));
}

const roleCell = (node) => element("td", {}, element("span", { class: `tag ${node.status.role}` }, roleOf(node)));

/** The table with the logs of all nodes. */
function logTable({ nodes }) {
  const responding = nodes.filter(({ status }) => status);
  // The nodes respond at different moments, so a follower may report a later commit index than its leader did.
  const term = Math.max(0, ...responding.map(({ status }) => status.term));
  const leader = responding.find(({ status }) => status.role === "leader" && status.term === term);
  const commit = leader?.status.commit ?? Math.max(0, ...responding.map(({ status }) => status.commit));
  const position = responding.length > 0 ? scale(responding) : null;
  const head = headOf("Node", "Role", "Log", "#Applied", "#Lag");
  const rows = nodes.map((node) => {
    const name = element("th", { scope: "row" }, node.name);
    if (!node.status) return element("tr", { class: "down" }, name, element("td", { colspan: 4 }, silence(node)));
    const behind = commit - node.status.applied;
    return element("tr", { class: node.status.role }, name, roleCell(node),
      element("td", {}, logBar(node, position)),
      element("td", { class: "number" }, count(node.status.applied)),
      element("td", { class: "number" }, count(Math.max(0, behind))));
  });
  const legend = [["applied", "applied"], ["committed", "committed"], ["uncommitted", "not committed yet"]];
  return [
    element("table", {}, element("thead", {}, element("tr", {}, ...head)), element("tbody", {}, ...rows)),
    element("p", { class: "legend" },
      ...legend.map(([name, text]) => element("span", {}, element("i", { class: name }), text)),
      element("span", {}, "The scale is finer near the end.")),
  ];
}

/** The table for a system without a leader, whose nodes have no common log. */
function replicaTable({ nodes }) {
  const head = headOf("Node", "Role", "#Operations", "#Hinted handoff");
  const rows = nodes.map((node) => {
    const name = element("th", { scope: "row" }, node.name);
    if (!node.status) return element("tr", { class: "down" }, name, element("td", { colspan: 3 }, silence(node)));
    const { operations, keptPartitions } = node.status;
    return element("tr", {}, name, roleCell(node),
      element("td", { class: "number", title: "Reads and changes in progress" }, count(operations)),
      element("td", { class: "number", title: "Partitions with hints for replicas that it cannot reach" },
        count(keptPartitions)));
  });
  return [element("table", {}, element("thead", {}, element("tr", {}, ...head)), element("tbody", {}, ...rows))];
}

/**
 * Shows the picture in `stage` and the table in `logs`. Returns a function with which the controls add the state of
 * `archipel up` to the picture: it takes `{ faults, selection, choose }`, or null if there is none.
 */
export function openNodes(stage, logs, context) {
  let controls = null;
  const picture = new Picture(stage, (names) => controls?.choose(names));
  const draw = () => {
    if (!context.report) return;
    stage.classList.toggle("current", controls !== null);
    picture.show(sceneOf(context.report, context.isOutdated, controls?.faults), controls?.selection ?? []);
  };
  context.onReport((report) => {
    draw();
    const hasLogs = report.nodes.some(({ status }) => status?.log);
    const hasStatus = report.nodes.some(({ status }) => status);
    logs.replaceChildren(element("h2", {}, "Nodes"),
      ...(hasLogs || !hasStatus ? logTable(report) : replicaTable(report)));
  });
  return (current) => {
    controls = current;
    draw();
  };
}
