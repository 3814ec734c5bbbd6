// The overview of a deck. The style sheet shrinks the slides into a grid, and this script puts a button on each.

(() => {
  /**
   * Returns the buttons, and how many of them are in a row.
   * @param {HTMLElement} deck
   * @param {(position: number) => void} onChoose
   */
  function archipelOverview(deck, onChoose) {
    const slides = /** @type {HTMLElement[]} */ ([...deck.querySelectorAll(".slide")]);
    // A square grid of slides has the shape of one slide, so it fills the screen without scrolling.
    const columns = Math.ceil(Math.sqrt(slides.length));
    deck.style.setProperty("--columns", `${columns}`);
    const buttons = slides.map((slide, position) => {
      slide.style.setProperty("--column", `${position % columns}`);
      slide.style.setProperty("--row", `${Math.floor(position / columns)}`);
      const title = `${position + 1}. ${slide.querySelector("h1, h2")?.textContent}`;
      const button = Object.assign(document.createElement("button"),
        { type: "button", title, onclick: () => onChoose(position) });
      button.append(Object.assign(document.createElement("span"), { textContent: title }));
      return button;
    });
    const grid = Object.assign(document.createElement("nav"), { className: "thumbnails" });
    grid.append(...buttons);
    deck.append(grid);
    return { buttons, columns };
  }

  Object.assign(window, { archipelOverview });
})();
