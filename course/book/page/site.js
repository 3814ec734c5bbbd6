// The frame of the pages of `archipel learn`: the theme, the table of contents on small screens, and colours for code.
"use strict";

(() => {
  const THEME = "archipel-theme";
  const root = document.documentElement;
  const storedTheme = () => { try { return localStorage.getItem(THEME); } catch { return null; } };
  if (storedTheme()) root.dataset.theme = storedTheme();

  function toggleTheme() {
    const isDark = root.dataset.theme ? root.dataset.theme === "dark"
      : matchMedia("(prefers-color-scheme: dark)").matches;
    root.dataset.theme = isDark ? "light" : "dark";
    try { localStorage.setItem(THEME, root.dataset.theme); } catch { /* The browser stores nothing. */ }
  }

  // Comments, texts and keywords of Rust, Python, TypeScript and Go.
  const tokens = (comment, text, moreKeywords = "") => new RegExp([
    `(?<comment>${comment})`,
    String.raw`(?<text>b?"(?:\\.|[^"\\])*"|\`(?:\\.|[^\`\\])*\`|${text})`,
    String.raw`(?<keyword>\b(?:as|async|await|break|class|const|continue|def|elif|else|enum|except|export|fn|for|from`
      + String.raw`|function|if|impl|import|in|let|loop|match|mut|new|not|or|pub|return|self|static|struct|try|use`
      + String.raw`|while|with|yield${moreKeywords})\b)`,
  ].join("|"), "gm");

  // In Rust, an apostrophe can also begin a lifetime, such as 'static.
  const RUST_TOKENS = tokens("//.*", String.raw`'(?:\\.|[^'\\\n])'`);
  const QUOTED = String.raw`'(?:\\.|[^'\\\n])+'`;
  const TOKENS = {
    "language-rust": RUST_TOKENS,
    "language-python": tokens('#.*|"""[^]*?"""', QUOTED),
    "language-typescript": tokens(String.raw`//.*|/\*[^]*?\*/`, QUOTED),
    "language-go": tokens("//.*", QUOTED, "|case|chan|defer|func|go|package|range|switch|type|var"),
  };

  function colour(code) {
    const regex = TOKENS[code.className];
    const source = code.textContent;
    const lines = source.split(/(?<=\n)/).map((text) => {
      const line = Object.assign(document.createElement("span"), { className: "line" });
      line.style.setProperty("--hang", `${text.replaceAll("\t", "    ").search(/[^ ]/) + 4}ch`);
      return line;
    });
    let current = 0;
    const append = (text, className) => {
      for (const textContent of text.match(/[^\n]*\n|[^\n]+/g) ?? []) {
        lines[current].append(Object.assign(document.createElement("span"), { className, textContent }));
        if (textContent.endsWith("\n")) current += 1;
      }
    };
    let end = 0;
    for (const match of source.matchAll(regex)) {
      const [kind] = Object.entries(match.groups).find(([, text]) => text !== undefined);
      append(source.slice(end, match.index), "");
      append(match[0], kind);
      end = match.index + match[0].length;
    }
    append(source.slice(end), "");
    code.replaceChildren(...lines);
  }

  document.addEventListener("DOMContentLoaded", () => {
    document.getElementById("theme").addEventListener("click", toggleTheme);
    const button = document.getElementById("contents-button");
    const contents = document.getElementById("contents");
    // Only the table of contents scrolls to the current page, not the page itself.
    const centre = () => {
      const current = contents.querySelector("[aria-current]");
      if (current) contents.scrollTop = current.offsetTop - contents.clientHeight / 2;
    };
    const setOpen = (isOpen) => {
      document.body.classList.toggle("contents-open", isOpen);
      button.setAttribute("aria-expanded", isOpen);
      if (isOpen) centre();
    };
    button.addEventListener("click", () => setOpen(!document.body.classList.contains("contents-open")));
    contents.addEventListener("click", ({ target }) => { if (target.closest("a")) setOpen(false); });
    document.getElementById("search").addEventListener("input", () => setOpen(false));
    addEventListener("keydown", ({ key }) => { if (key === "Escape") setOpen(false); });
    centre();
    document.querySelectorAll(Object.keys(TOKENS).map((name) => `code.${name}`).join()).forEach(colour);
  });
})();
