// The panels beside the picture: the current event with its rule and its code, the messages in flight, and the
// timeline.

import { button, element } from "./elements.js";
import { messageGroup } from "./picture.js";
import { texts } from "./texts.js";

const toMs = (us) => (us / 1000).toFixed(us % 1000 === 0 ? 0 : 1);

/** When the run began, in milliseconds since 1970; null for simulations, whose time is virtual. */
let began = null;
export const setBeginning = (ms) => { began = ms; };

/** A moment for readers: milliseconds of virtual time, or the time of day for a recording. */
export function formatTime(us, unit = " ms") {
  if (began === null) return `${toMs(us)}${unit}`;
  const date = new Date(began + us / 1000);
  return `${date.toTimeString().slice(0, 8)}.${`${date.getMilliseconds()}`.padStart(3, "0")}`;
}

/** Draws the current event. */
export function drawCurrentEvent(host, moment, request) {
  const explanations = moment.told.length > 0 ? moment.told : [{ says: moment.says, rule: null, code: "" }];
  const sentences = explanations.map((explanation) => drawExplanation(explanation, request));
  const trace = moment.lines.length === 0 ? "" : element("details", {}, element("summary", {}, texts().trace),
    element("pre", {}, moment.lines.join("\n")));
  const time = element("small", {}, `${formatTime(moment.at)} · #${moment.event}`);
  host.replaceChildren(element("h2", {}, texts().now, time), ...sentences, trace);
}

/** A sentence with buttons that show its rule and its code. */
function drawExplanation({ says, rule, code, weight }, request) {
  const details = element("div", {});
  const toggle = (content) => {
    const isShown = details.dataset.shown === content.dataset.shown;
    details.dataset.shown = isShown ? "" : content.dataset.shown;
    details.replaceChildren(...(isShown ? [] : [content]));
  };
  const toggleRule = () =>
    toggle(element("blockquote", { "data-shown": "rule" }, rule.says, element("cite", {}, rule.source)));
  const toggleCode = async () => {
    const { path, line, text } = await request("code", { item: code });
    toggle(element("figure", { "data-shown": "code" }, element("figcaption", {}, `${path}:${line}`),
      element("pre", { tabindex: 0 }, text)));
  };
  return element("div", { class: `sentence importance-${weight ?? 0}` }, element("p", {}, says),
    element("span", { class: "details-buttons" }, rule ? button(texts().why, toggleRule) : "",
      code ? button(texts().code, toggleCode) : ""), details);
}

/** Draws the messages in flight, heartbeats last and otherwise in the order in which they arrive. */
export function drawMessages(host, moment, openActions) {
  const isInFlight = ({ end, fate }) => fate === "arrives" && (end === null || end > moment.at);
  const messages = moment.flights.filter(isInFlight)
    .sort((one, other) => (one.end ?? Infinity) - (other.end ?? Infinity));
  const isHeartbeat = ({ kind }) => messageGroup(kind) === "heartbeats";
  const listed = [...messages.filter((message) => !isHeartbeat(message)), ...messages.filter(isHeartbeat)].slice(0, 8);
  host.replaceChildren(element("h2", {}, texts().messages, element("small", {}, `${messages.length}`)),
    element("ul", {}, ...listed.map((message) => {
      const { from, to, kind, text, end } = message;
      const timeLeft = end === null ? "" : `${((end - moment.at) / 1000).toFixed(1)} ms`;
      const label = `${from} → ${to}  ${texts().messageKinds[kind] || kind}`;
      return element("li", {}, button(label, () => openActions(["message", message]),
        { class: messageGroup(kind), title: text }), element("small", {}, timeLeft));
    })));
}

/** Draws the sentences of the steps around the current one, which stays visible. */
export function drawTimeline(host, { steps }, { step: currentStep, showsAllEvents, onStep, onAllEvents }) {
  const items = steps.map(({ step, at, weight, says }) => {
    const select = button("", () => onStep(step), { "aria-current": step === currentStep ? "step" : null });
    select.append(element("small", {}, formatTime(at, "")), ` ${says}`);
    return element("li", { class: `importance-${weight}` }, select);
  });
  const checkbox = element("input", { type: "checkbox", checked: showsAllEvents, onchange: onAllEvents });
  const list = element("ol", {}, ...items);
  host.replaceChildren(element("h2", {}, texts().timeline, element("label", {}, checkbox, texts().allEvents)), list);
  const current = list.querySelector("[aria-current]");
  if (current) list.scrollTop = current.offsetTop - list.clientHeight / 2 + current.offsetHeight / 2;
}
