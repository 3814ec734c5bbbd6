// A table that is too wide for its page, as on a phone, shows each row as a block. Nothing is then hidden at the side.

(() => {
  /** A table with more columns has rows of numbers, which are easier to read by scrolling. */
  const COLUMNS_MAX = 7;

  /** @param {HTMLTableElement} table */
  function labelCells(table) {
    const heads = [...(table.tHead?.rows[0].cells ?? [])].map(({ textContent }) => textContent ?? "");
    for (const cell of table.querySelectorAll("td")) cell.dataset.label = heads[cell.cellIndex] ?? "";
  }

  /** @param {HTMLTableElement} table */
  function fit(table) {
    table.classList.remove("stacked");
    const hasFewColumns = table.rows[0].cells.length <= COLUMNS_MAX;
    table.classList.toggle("stacked", hasFewColumns && table.scrollWidth > table.clientWidth);
  }

  document.addEventListener("DOMContentLoaded", () => {
    const tables = [...document.querySelectorAll("table")].filter((table) => !table.closest(".widget"));
    tables.forEach(labelCells);
    const fitAll = () => tables.forEach(fit);
    fitAll();
    addEventListener("resize", fitAll);
    // A folded table has no width yet.
    document.addEventListener("toggle", fitAll, true);
    // Nor has that of the other programming language.
    new MutationObserver(fitAll).observe(document.documentElement, { attributeFilter: ["data-code"] });
  });
})();
