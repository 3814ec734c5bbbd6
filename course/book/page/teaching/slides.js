// Shows one slide at a time, scaled to the window, and tells the window with the speaker's notes which one.

(() => {
  const texts = document.documentElement.lang.startsWith("fr")
    ? { back: "Précédent", forward: "Suivant", notes: "Notes (N)", legend: "Légende (L)", full: "Plein écran (F)",
      leave: "Quitter" }
    : { back: "Previous", forward: "Next", notes: "Notes (N)", legend: "Legend (L)", full: "Full screen (F)",
      leave: "Leave" };
  /** How long the buttons stay after the pointer has stopped, in milliseconds. */
  const BUTTONS_TIME = 3000;
  const FIGURE_STYLE = new URL("figure.css", /** @type {HTMLScriptElement} */ (document.currentScript).src).href;

  const deck = /** @type {HTMLElement} */ (document.querySelector("article"));
  const slides = /** @type {HTMLElement[]} */ ([...deck.querySelectorAll(".slide")]);
  /** @type {(slide: Element) => (() => void)[]} */
  const phasesOf = Reflect.get(window, "archipelPhases");
  const { id = Math.random().toString(36).slice(2), lastPosition = 0 } = recall();
  const channel = new BroadcastChannel(`archipel-slides-${id}`);
  let [position, phase] = [0, 0];

  /**
   * A tab keeps its place and the id that pairs it with its notes, since the speaker leaves it for the editor.
   * @returns {{ id?: string, lastPosition?: number }}
   */
  function recall() {
    try {
      return JSON.parse(sessionStorage.getItem(location.pathname) ?? "{}");
    } catch {
      return {}; // The browser stores nothing.
    }
  }

  function remember() {
    const address = `?slide=${position + 1}${partHash()}`;
    if (location.search + location.hash !== address) history.replaceState(null, "", address);
    try {
      sessionStorage.setItem(location.pathname, JSON.stringify({ id, lastPosition: position }));
    } catch { /* The browser stores nothing. */ }
  }

  /** The address of another page of this session. @param {string} ending @returns {string} */
  const sibling = (ending) => location.pathname.replace(/-slides(\.html)?$/, `${ending}.html`);
  const partHash = () => (slides[position].dataset.part ? `#${slides[position].dataset.part}` : "");
  const tellNotes = () => channel.postMessage({ position, dots: slides[position].dataset.dots });

  /** @param {number} wanted @param {number} [wantedPhase] */
  function show(wanted, wantedPhase = 0) {
    position = Math.max(0, Math.min(wanted, slides.length - 1));
    for (const [index, slide] of slides.entries()) slide.classList.toggle("shown", index === position);
    const phases = phasesOf(slides[position]);
    phase = Math.min(wantedPhase, phases.length - 1);
    phases[phase]();
    slides[position].dataset.dots = phases.length > 1 ? "●".repeat(phase + 1).padEnd(phases.length, "○") : "";
    // A hidden figure must not keep the keyboard.
    if (!document.activeElement?.closest(".remote")) deck.focus({ preventScroll: true });
    tellNotes();
    remember();
  }

  /** @param {1 | -1} by */
  function turn(by) {
    if (phasesOf(slides[position])[phase + by]) show(position, phase + by);
    else if (slides[position + by]) show(position + by, by > 0 ? 0 : Infinity);
  }

  /** Slides can be renumbered, so the part in a link counts for more than its number. */
  function followAddress() {
    const number = Number.parseInt(new URLSearchParams(location.search).get("slide") ?? "", 10);
    const wanted = number > 0 ? number - 1 : location.hash ? lastPosition : 0;
    /** @param {HTMLElement | undefined} slide */
    const isInPart = (slide) => `#${slide?.dataset.part}` === location.hash;
    show(isInPart(slides[wanted]) || !slides.some(isInPart) ? wanted : slides.findIndex(isInPart));
  }

  const openNotes = () => open(`${sibling("-notes")}?deck=${id}`, `notes-${id}`, "popup,width=820,height=720");
  const leave = () => location.assign(sibling("") + partHash());
  const toggleLegend = () =>
    slides[position].querySelector("iframe")?.contentDocument?.body.classList.toggle("with-legend");
  const toggleFullScreen = () =>
    (document.fullscreenElement ? document.exitFullscreen() : document.documentElement.requestFullscreen());

  /** A presenter's remote control sends Page Up and Page Down. @type {Record<string, (() => unknown) | undefined>} */
  const KEYS = {
    arrowright: () => turn(1), pagedown: () => turn(1), " ": () => turn(1),
    arrowleft: () => turn(-1), pageup: () => turn(-1),
    arrowdown: () => show(position + 1), arrowup: () => show(position - 1),
    home: () => show(0), end: () => show(slides.length),
    n: openNotes, l: toggleLegend, f: toggleFullScreen,
    escape: () => (document.fullscreenElement ? toggleFullScreen() : leave()),
  };

  /** @param {KeyboardEvent} event */
  function onKey(event) {
    const [key, focused] = [event.key.toLowerCase(), /** @type {Element} */ (event.target)];
    if (!KEYS[key] || event.altKey || event.ctrlKey || event.metaKey || focused.closest("dialog[open]")) return;
    if (/^(arrow|home|end)/.test(key) && focused.closest("input:not([type=checkbox]), select")) return;
    if (key === " " && focused.closest("button, input, select, [role=button]")) return;
    event.preventDefault();
    event.stopPropagation();
    KEYS[key]();
  }

  function addButtons() {
    /** @type {(textContent: string, onclick: () => unknown, ariaLabel?: string) => HTMLElement} */
    const button = (textContent, onclick, ariaLabel = textContent) =>
      Object.assign(document.createElement("button"), { type: "button", textContent, onclick, ariaLabel });
    const remote = Object.assign(document.createElement("nav"), { className: "remote" });
    remote.append(
      button("←", () => turn(-1), texts.back),
      button("→", () => turn(1), texts.forward),
      ...document.querySelectorAll(".switch, #theme"),
      button(texts.notes, openNotes),
      Object.assign(button(texts.legend, toggleLegend), { className: "legend" }),
      document.fullscreenEnabled ? button(texts.full, toggleFullScreen) : "",
      button(texts.leave, leave),
    );
    // After a click, the space bar still turns the slides.
    remote.addEventListener("mousedown", (event) => event.preventDefault());
    document.body.append(remote);
    let timer = 0;
    const wake = () => {
      remote.classList.remove("idle");
      clearTimeout(timer);
      timer = setTimeout(() => remote.classList.add("idle"), BUTTONS_TIME);
    };
    addEventListener("pointermove", wake);
    wake();
  }

  function fit() {
    const { clientWidth, clientHeight } = document.documentElement;
    deck.style.setProperty("--scale", `${Math.min(clientWidth / deck.offsetWidth, clientHeight / deck.offsetHeight)}`);
  }

  for (const frame of deck.querySelectorAll("iframe")) {
    frame.addEventListener("load", () => {
      const style = Object.assign(document.createElement("link"), { rel: "stylesheet", href: FIGURE_STYLE });
      style.addEventListener("load", () => frame.contentWindow?.dispatchEvent(new Event("resize")));
      frame.contentDocument?.head.append(style);
      frame.contentDocument?.addEventListener("keydown", onKey, true);
    });
  }
  for (const choice of deck.querySelectorAll("[data-right]")) {
    choice.addEventListener("click", () =>
      (choice.matches("[data-right=true]") ? turn(1) : choice.classList.toggle("wrong")));
  }

  document.addEventListener("DOMContentLoaded", () => {
    document.body.classList.add("projecting");
    deck.tabIndex = -1;
    addButtons();
    fit();
    followAddress();
    addEventListener("resize", fit);
    addEventListener("afterprint", fit);
    addEventListener("hashchange", followAddress);
    addEventListener("keydown", onKey, true);
    channel.addEventListener("message", ({ data }) => {
      if (data.by) turn(data.by);
      else if (data.isNew) tellNotes();
    });
  });
})();
