// The layout of the player for a lab's run. It opens with the sequence diagram alone. Everything else is in two
// panels, of which at most one is open: the details of the current step, and the picture of the cluster.

import { button, element } from "./elements.js";
import { texts } from "./texts.js";

/** @param {string} id */
const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

export class LabPanels {
  /** @param {(event: Event) => void} onAllEvents Called when the checkbox "All events" changes. */
  constructor(onAllEvents) {
    this.faultHint = element("p", { id: "add-fault", class: "soft" });
    this.checkboxLabel = element("span", {});
    const contents = {
      details: [byId("now"), byId("contents")],
      cluster: [this.faultHint, byId("stage"), byId("logs"), byId("messages")],
    };
    this.panels = Object.entries(contents).map(([name, sections]) => {
      const panel = element("section", { id: `${name}-panel` }, ...sections);
      const toggle = button("", () => this.open(panel.matches(".closed") ? name : null),
        { id: `show-${name}`, "aria-controls": panel.id });
      return { name, panel, toggle };
    });
    const checkbox = element("input", { type: "checkbox", onchange: onAllEvents });
    const buttons = element("div", { id: "panel-buttons" }, element("label", {}, checkbox, this.checkboxLabel),
      ...this.panels.map(({ toggle }) => toggle));
    byId("side").append(...this.panels.map(({ panel }) => panel));
    byId("view").after(byId("transport"), element("div", { id: "lab-tools" }, byId("faults"), buttons));
    byId("sequence").hidden = false;
    document.body.classList.add("with-panels");
    this.drawLabels();
    this.open(null);
  }

  /** Opens a panel and closes the other, or closes both. @param {string | null} wanted */
  open(wanted) {
    for (const { name, panel, toggle } of this.panels) {
      panel.classList.toggle("closed", name !== wanted);
      toggle.setAttribute("aria-expanded", `${name === wanted}`);
      // On a phone, the panels are below the controls.
      if (name === wanted) panel.scrollIntoView({ block: "nearest" });
    }
  }

  /** Writes the labels in the current language. */
  drawLabels() {
    this.faultHint.textContent = texts().addFault;
    this.checkboxLabel.textContent = texts().allEvents;
    for (const { name, toggle } of this.panels) toggle.textContent = texts().labPanels[name];
  }
}
