// What is wrong with the cluster and what to do, in the words of `archipel doctor`.

import { accessFragment } from "./controls.js";
import { element } from "./elements.js";
import { duration } from "./nodes.js";

/** A link to the page of another node. Its address may be valid only for the nodes themselves. */
function pageLink({ name, address }) {
  // The token of the controls stays on this machine.
  const fragment = address.startsWith("127.0.0.1:") ? accessFragment() : "";
  return element("a", { href: `${location.protocol}//${address}/cluster/${fragment}` }, name);
}

/** A list in a sentence: "a, b and c". */
const list = (items) => items.flatMap((item, index) =>
  (index === 0 ? [item] : [index < items.length - 1 ? ", " : " and ", item]));

/** A text in which commands are between backticks. */
const withCommands = (text) =>
  text.split("`").map((part, index) => (index % 2 === 1 ? element("code", {}, part) : part));

const finding = ({ isWrong, says, advice }) => element("article", { class: isWrong ? "wrong" : "hint" },
  element("p", {}, element("strong", {}, ...withCommands(says))), element("p", {}, ...withCommands(advice)));

/** What the page does not know if its own node is separated from most others. */
function separation({ node, nodes }) {
  const others = nodes.filter(({ name }) => name !== node);
  const silent = others.filter(({ status }) => !status);
  if (silent.length === 0 || silent.length * 2 < nodes.length) return null;
  return element("article", { class: "wrong" },
    element("p", {}, element("strong", {}, `${node}, which serves this page, gets no response from `,
      ...list(silent.map(({ name }) => name)), ".")),
    element("p", {}, "Either they are down, or only the network between them and this node is. Then they may have a ",
      "leader and serve clients, and this page does not show it. Look at the page of ", ...list(silent.map(pageLink)),
      "."));
}

/** Why a request got no response. The texts of browsers are not for people. */
function reasonOf(error) {
  if (error.name === "TimeoutError") return "it takes too long";
  return error instanceof TypeError ? "there is no connection to it" : error.message;
}

/** Shows the findings in `section`. */
export function openFindings(section, context) {
  let shown = "";
  context.onReport((report) => {
    // Screen readers announce each change, so nothing is replaced by the same.
    const key = JSON.stringify([report.findings, report.nodes.map(({ name, status }) => [name, !status])]);
    if (key === shown) return;
    shown = key;
    const articles = [separation(report), ...report.findings.map(finding)].filter((article) => article !== null);
    section.replaceChildren(...articles);
  });

  /** Says that this page's own node does not respond. The rest of the page shows the last report. */
  return function showSilence(report, silentMs, error) {
    shown = "";
    const others = (report?.nodes ?? []).filter(({ name, address }) => name !== report.node && address);
    const own = report ? `${report.node}, which serves this page,` : "The node that serves this page";
    section.replaceChildren(element("article", { class: "wrong" },
      element("p", {}, element("strong", {}, `${own} does not respond: ${reasonOf(error)}.`)),
      element("p", {}, report ? `What is grey below is ${duration(silentMs)} old. ` : "",
        "The other nodes may well serve clients.",
        ...(others.length > 0 ? [" Look at the page of ", ...list(others.map(pageLink)), "."] : []))));
  };
}
