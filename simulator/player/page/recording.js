// The panel for recordings of a running cluster: its last turning points, and how far back each node's recording goes.

import { button, element } from "./elements.js";
import { formatTime } from "./events.js";
import { texts } from "./texts.js";

/** True if the page shows a recording. `archipel play --cluster` opens it with a hash, and nodes have a path for it. */
export const showsRecording = ({ hash, pathname }) =>
  hash.startsWith("#recording") || pathname.endsWith("/cluster/replay/");

const formatDuration = (us) => {
  const seconds = us / 1e6;
  return seconds < 120 ? `${seconds.toFixed(1)} s` : `${Math.round(seconds / 60)} min`;
};

function drawMember({ id, name, reach, missing }, { end }) {
  const label = name === "" || name === `node${id}` ? `${texts().node} ${id}` : `${id}: ${name}`;
  const details = reach ? texts().recordedFor(formatDuration(end - reach.begins), reach.inputs)
    : `${texts().notRecorded} ${missing ?? ""}`;
  return element("li", { class: reach ? "" : "missing" }, element("b", {}, label), ` ${details}`);
}

/** Draws the panel. `onStep` is called with the number of the step that the reader chooses. */
export function drawRecording(host, { about, turningPoints }, onStep) {
  const points = turningPoints.map(({ step, at, says }) => {
    const select = button("", () => onStep(step), { "data-step": step });
    const time = `${formatTime(at)} · ${texts().ago(formatDuration(about.end - at))}`;
    select.append(element("small", {}, time), ` ${says}`);
    return element("li", {}, select);
  });
  host.hidden = false;
  host.replaceChildren(element("h2", {}, texts().whatHappened),
    points.length === 0 ? element("p", { class: "soft" }, texts().nothingHappened) : element("ol", {}, ...points),
    element("details", { open: about.recording.members.some(({ reach }) => !reach) },
      element("summary", {}, texts().recordedNodes(formatDuration(about.end - about.recording.begins))),
      element("ul", {}, ...about.recording.members.map((member) => drawMember(member, about)))));
}
