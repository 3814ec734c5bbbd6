// Loads the editors of labs and programs, whose scripts are in `course/book/editor/`. It also takes the secret of
// `archipel learn` out of the address, so that it is not copied with a link.

(() => {
  const SECRET = "archipel-secret";

  /** Returns true if the address had a secret. */
  function takeSecret() {
    const [, secret] = /^#token=(\w+)$/.exec(location.hash) ?? [];
    if (!secret) return false;
    try {
      localStorage.setItem(SECRET, secret);
    } catch {
      sessionStorage.setItem(SECRET, secret); // The other storage is full.
    }
    history.replaceState(null, "", location.pathname + location.search);
    return true;
  }

  let hasSecret = false;
  try {
    takeSecret();
    hasSecret = localStorage.getItem(SECRET) !== null;
  } catch { /* The browser stores nothing. */ }
  addEventListener("hashchange", () => takeSecret() && location.reload());

  // With the secret, every page shows what was solved in a terminal.
  const site = hasSecret ? "/" : undefined;
  document.addEventListener("DOMContentLoaded", () => {
    const first = /** @type {HTMLElement | null} */ (document.querySelector(".lab, .program, .launcher"));
    const up = first?.dataset.up ?? site;
    if (up === undefined) return;
    import(new URL(`${up}play/editor/main.js`, location.href).href).catch(() => {
      for (const note of document.querySelectorAll(".lab .no-server")) note.removeAttribute("hidden");
    });
  });
})();
