// The verdict on a run that has broken a guarantee, as soon as the reader has watched it happen.

import { element } from "./elements.js";
import { texts } from "./texts.js";

/** Shows the broken guarantee, which may be null. Its first line is a summary, the others list what clients saw. */
export function drawVerdict(host, guarantee) {
  const drawn = guarantee === null ? "" : `${texts().brokenGuarantee}\n${guarantee}`;
  if (host.dataset.drawn === drawn) return;
  host.dataset.drawn = drawn;
  if (guarantee === null) {
    host.replaceChildren();
    return;
  }
  const [summary, ...details] = guarantee.split("\n");
  host.replaceChildren(element("p", {}, `${texts().brokenGuarantee} ${summary.replace(/:$/, "")}`),
    details.length === 0 ? "" : element("pre", {}, details.join("\n")));
}
