// The page for the running cluster: asks its node for a report once a second, and shows it.

import { openCharts } from "./charts.js";
import { Context } from "./context.js";
import { openControls } from "./controls.js";
import { button } from "./elements.js";
import { openFindings } from "./findings.js";
import { leaderOf, openNodes } from "./nodes.js";
import { openPanel } from "./panels.js";
import { openRecording } from "./recording.js";
import { onRoute } from "./route.js";
import { showTiles } from "./tiles.js";

const REPORT_INTERVAL_MS = 1000;
/** The names under which users know the systems, where the nodes report another. */
const SYSTEM_NAMES = { store: "redis" };
const nameOf = ({ system }) => SYSTEM_NAMES[system] ?? system;
const byId = (id) => document.getElementById(id);
const context = new Context(byId("dialog"));
const showSilence = openFindings(byId("findings"), context);
let respondedAt = 0;

/** The state of the cluster in one sentence. */
function summary(report) {
  const { nodes, findings } = report;
  const responding = nodes.filter(({ status }) => status).length;
  const count = nodes.length === 1 ? "one node" : responding === nodes.length ? `${nodes.length} nodes`
    : `${responding} of ${nodes.length} nodes respond`;
  const leader = leaderOf(report);
  const hasTerms = nodes.some(({ status }) => status?.term !== undefined);
  const leadership = leader ? `${leader.name} leads term ${leader.status.term}` : hasTerms ? "no leader" : "";
  const problems = findings.filter(({ isWrong }) => isWrong).length;
  const state = problems === 0 ? "no problems found" : problems === 1 ? "one problem" : `${problems} problems`;
  return [`${nameOf(report)}: ${count}`, leadership, state].filter(Boolean).join(", ");
}

async function refresh() {
  // Nobody sees a page in the background, so it asks nothing.
  if (document.hidden) return document.addEventListener("visibilitychange", refresh, { once: true });
  try {
    const report = await context.request("GET", "/cluster/report", undefined, { quiet: true });
    respondedAt = Date.now();
    document.body.classList.remove("outdated");
    context.publish(report);
  } catch (error) {
    context.isOutdated = true;
    document.body.classList.add("outdated");
    document.title = `⚠ archipel ${context.report ? nameOf(context.report) : "cluster"}`;
    byId("summary").className = "wrong";
    byId("summary").textContent = "This node does not respond";
    showSilence(context.report, Date.now() - respondedAt, error);
  }
  return setTimeout(refresh, REPORT_INTERVAL_MS);
}

context.onReport((report) => {
  const text = summary(report);
  if (byId("summary").textContent !== text) byId("summary").textContent = text;
  const isWrong = report.findings.some((finding) => finding.isWrong);
  document.title = `${isWrong ? "⚠ " : ""}archipel ${nameOf(report)}`;
  byId("summary").className = isWrong ? "wrong" : "healthy";
  showTiles(byId("tiles"), report);
});
onRoute(({ view }) => {
  document.body.dataset.view = view;
  for (const part of document.querySelectorAll("[data-views]")) part.hidden = !part.dataset.views.includes(view);
  for (const tab of byId("views").children) tab.ariaCurrent = tab.hash === `#${view}` ? "page" : null;
});
const showInPicture = openNodes(byId("stage"), byId("logs"), context);
openCharts(byId("charts"), context);
openControls(byId("controls"), byId("clients"), showInPicture, context);
openPanel(byId("panel"), context);
openRecording(byId("menu"), context);
const logOut = button("", () => context.logOut(), { id: "log-out", hidden: true });
byId("menu").append(logOut);
context.onReport(() => {
  logOut.hidden = context.user === null;
  logOut.textContent = `Sign out ${context.user}`;
});
refresh();
