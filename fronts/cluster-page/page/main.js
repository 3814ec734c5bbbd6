// The page for the running cluster: asks its node for a report once a second, and shows it.

import { openCharts } from "./charts.js";
import { Context } from "./context.js";
import { openControls } from "./controls.js";
import { button } from "./elements.js";
import { openFindings } from "./findings.js";
import { leaderOf, openNodes } from "./nodes.js";
import { openPanel } from "./panels.js";
import { openRecording } from "./recording.js";

const REPORT_INTERVAL_MS = 1000;
const byId = (id) => document.getElementById(id);
const context = new Context(byId("dialog"));
const showSilence = openFindings(byId("findings"), context);
let respondedAt = 0;

/** The state of the cluster in one sentence. */
function summary(report) {
  const { system, nodes, findings } = report;
  const responding = nodes.filter(({ status }) => status).length;
  const count = nodes.length === 1 ? "one node" : responding === nodes.length ? `${nodes.length} nodes`
    : `${responding} of ${nodes.length} nodes respond`;
  const leader = leaderOf(report);
  const hasTerms = nodes.some(({ status }) => status?.term !== undefined);
  const leadership = leader ? `${leader.name} leads term ${leader.status.term}` : hasTerms ? "no leader" : "";
  const problems = findings.filter(({ isWrong }) => isWrong).length;
  const state = problems === 0 ? "no problems found" : problems === 1 ? "one problem" : `${problems} problems`;
  return [`${system}: ${count}`, leadership, state].filter(Boolean).join(", ");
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
    document.title = `⚠ archipel ${context.report?.system ?? "cluster"}`;
    byId("summary").textContent = "This node does not respond";
    showSilence(context.report, Date.now() - respondedAt, error);
  }
  return setTimeout(refresh, REPORT_INTERVAL_MS);
}

context.onReport((report) => {
  const text = summary(report);
  if (byId("summary").textContent !== text) byId("summary").textContent = text;
  const isWrong = report.findings.some((finding) => finding.isWrong);
  document.title = `${isWrong ? "⚠ " : ""}archipel ${report.system}`;
});
const showInPicture = openNodes(byId("stage"), byId("logs"), context);
openCharts(byId("metrics"), context);
openControls(byId("controls"), byId("clients"), showInPicture, context);
openPanel(byId("panel"), byId("menu"), context);
openRecording(byId("menu"), context);
const logOut = button("", () => context.logOut(), { id: "log-out", hidden: true });
byId("menu").append(logOut);
context.onReport(() => {
  logOut.hidden = context.user === null;
  logOut.textContent = `Log out ${context.user}`;
});
refresh();
