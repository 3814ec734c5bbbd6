// A client for any program: it sends the request that the user types, and proposes those of the lab's manifest.

import { settings } from "./connection.js";
import { button, element } from "./elements.js";
import { ask, noteExchange } from "./exchanges.js";
import { form, say, toBody } from "./parts.js";
import { chooseNode } from "./system.js";

/** @typedef {import("./connection.js").ProposedRequest} ProposedRequest */

/** @param {string[]} values */
function send([type, fields]) {
  try {
    ask(type, toBody(JSON.parse(fields)));
  } catch (error) {
    const text = say(`Not sent: the fields are not JSON. ${error}`, `Non envoyée : ce n'est pas du JSON. ${error}`);
    noteExchange({ type }, { error: text });
  }
}

/**
 * A row of buttons, each of which fills in the form.
 * @type {(proposals: ProposedRequest[], requestForm: HTMLFormElement) => HTMLElement}
 */
function listProposals(proposals, requestForm) {
  const [typeInput, fieldsInput] = requestForm.querySelectorAll("input");
  const buttons = proposals.map(({ type, fields, node }) => button(node ? `${type} → ${node}` : type, () => {
    typeInput.value = type;
    fieldsInput.value = fields;
    if (node) chooseNode(node);
  }));
  const label = element("span", { class: "soft" }, say("Examples, in order:", "Exemples, dans l'ordre :"));
  return element("div", { id: "proposals", class: "row" }, label, ...buttons);
}

/** @returns {import("./parts.js").Client} */
export function requests() {
  const proposals = settings.requests ?? [];
  const { type = "", fields = "{}" } = proposals[0] ?? {};
  const inputs = [["type", "Type", type], ["fields", say("Fields, in JSON", "Champs, en JSON"), fields]];
  const requestForm = form("request", inputs, say("Send", "Envoyer"), send);
  const heading = element("h2", {}, say("Any request", "Requête libre"));
  const advice = element("p", { class: "soft" }, say("Type a request that your program handles.",
    "Saisissez une requête que votre programme sait traiter."));
  return { content: [heading, proposals.length > 0 ? listProposals(proposals, requestForm) : advice, requestForm] };
}

/**
 * Takes the place of the client in a lab whose program handles no requests yet.
 * @returns {import("./parts.js").Client}
 */
export function noClients() {
  const heading = element("h2", {}, say("No clients yet", "Pas encore de clients"));
  const advice = element("p", { id: "no-clients" }, say(
    "In this lab, the nodes talk only to each other. Kill one of them, and watch how the others react.",
    "Dans ce TP, les nœuds ne parlent qu'entre eux. Tuez-en un, et observez la réaction des autres."));
  return { content: [heading, advice] };
}
