// A printed page is a handout: it has the whole starter of each lab, and none of the reader's own answers.

(() => {
  /** @param {Element} lab @returns {HTMLElement} */
  function addStarter(lab) {
    const starter = lab.querySelector("[data-starter]:not([hidden])")?.getAttribute("data-starter") ?? "";
    const listing = Object.assign(document.createElement("ol"), { className: "printed-starter" });
    const lines = starter.trimEnd().split("\n");
    listing.append(...lines.map((textContent) => Object.assign(document.createElement("li"), { textContent })));
    lab.querySelector(".bench")?.after(listing);
    return listing;
  }

  /** What restores the page after printing. @type {(() => void)[]} */
  const restorers = [];

  function restore() {
    for (const restorer of restorers.splice(0)) restorer();
  }

  addEventListener("beforeprint", () => {
    restore();
    for (const listing of [...document.querySelectorAll(".lab")].map(addStarter)) {
      restorers.push(() => listing.remove());
    }
    for (const input of document.querySelectorAll("input")) {
      if (!input.closest(".question")) continue;
      const { checked, value } = input;
      Object.assign(input, { checked: false, value: input.defaultValue });
      restorers.push(() => Object.assign(input, { checked, value }));
    }
  });
  addEventListener("afterprint", restore);
})();
