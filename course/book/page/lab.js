// The editor of the labs that run in the page. The learner's program runs in lab-worker.js, and
// course/labs/src/session.rs judges it.

/**
 * @typedef {{ name: string, summary: string, passed: boolean }} EndedScene
 * @typedef {{ passed: boolean, story?: string, page?: string }} LabResult
 * @typedef {{ scenes: EndedScene[], runs: number, result?: LabResult, start: unknown, turn: unknown }} LabStep
 * @typedef {(name: string, fields: object) => Promise<LabStep & { library: string }>} Judge
 */

(() => {
  const language = document.documentElement.lang.startsWith("fr") ? "fr" : "en";
  const texts = {
    en: {
      running: "Checking …", runs: "Random runs that have passed:", why: "Read why",
      passed: "You have solved this lab: all scenes and random runs have passed.",
      stopped: "You have stopped the check.", reset: "Replace your code by the starter?",
      hangs: "Your program has not ended its turn within 5 seconds, so it was stopped. Look for an endless loop.",
      broken: "The check cannot run. This page needs a web server, such as `archipel learn`.",
    },
    fr: {
      running: "Vérification …", runs: "Exécutions aléatoires réussies :", why: "Comprendre pourquoi",
      passed: "Vous avez réussi ce TP : toutes les scènes et toutes les exécutions aléatoires sont passées.",
      stopped: "Vous avez arrêté la vérification.", reset: "Remplacer votre code par le programme de départ ?",
      hangs: "Votre programme n'a pas fini son tour en 5 secondes : il a été arrêté. Cherchez une boucle infinie.",
      broken: "La vérification ne peut pas tourner. Cette page a besoin d'un serveur web, comme `archipel learn`.",
    },
  }[language];
  const TURN_MS_MAX = 5000;

  /** The frame has an origin of its own, and its policy forbids every connection, also for the worker. */
  const FRAME = `<meta http-equiv="Content-Security-Policy"
    content="default-src 'none'; script-src 'unsafe-inline' 'unsafe-eval' blob:; worker-src blob:">
    <script>addEventListener("message", ({ data, ports }) => {
      const script = URL.createObjectURL(new Blob([data.worker], { type: "text/javascript" }));
      const worker = new Worker(script);
      worker.postMessage(data, [ports[0]]);
      ports[1].onmessage = () => { worker.terminate(); ports[1].postMessage(null); };
    }, { once: true });</scr${""}ipt>`;

  /**
   * @param {string} tag
   * @param {string} className
   * @param {(string | Node)[]} children
   */
  function create(tag, className, ...children) {
    const created = Object.assign(document.createElement(tag), { className });
    created.append(...children);
    return created;
  }

  /**
   * Starts a program in a sandbox. `turn` rejects with the text of the reason if `signal` aborts or the program hangs.
   * @param {string} library
   * @param {string} program
   * @param {AbortSignal} signal
   */
  async function startSandbox(library, program, signal) {
    const frame = Object.assign(document.createElement("iframe"), { hidden: true, srcdoc: FRAME });
    frame.setAttribute("sandbox", "allow-scripts");
    await new Promise((resolve) => document.body.append(Object.assign(frame, { onload: resolve })));
    const [turns, control] = [new MessageChannel(), new MessageChannel()];
    const worker = `(${Reflect.get(window, "archipelLabWorker")})()`;
    frame.contentWindow?.postMessage({ worker, library, program }, "*", [turns.port2, control.port2]);
    control.port1.onmessage = () => frame.remove();
    return {
      stop: () => control.port1.postMessage(null),
      /** @returns {Promise<object>} */
      turn: (/** @type {LabStep} */ { start, turn }) => new Promise((resolve, reject) => {
        if (signal.aborted) return reject(texts.stopped);
        const timeout = setTimeout(() => reject(texts.hangs), TURN_MS_MAX);
        signal.onabort = () => reject(texts.stopped);
        turns.port1.onmessage = ({ data }) => {
          clearTimeout(timeout);
          resolve(data);
        };
        turns.port1.postMessage({ start, turn });
      }),
    };
  }

  /** @type {Promise<Judge> | undefined} */
  let judge;

  /**
   * Checks a program, and lists the scenes as they end.
   * @param {HTMLElement} lab
   * @param {string} program
   * @param {AbortSignal} signal
   * @returns {Promise<LabResult>}
   */
  async function check(lab, program, signal) {
    const [list, verdict] = [part(lab, ".scenes"), part(lab, ".verdict")];
    const module = new URL(`${lab.dataset.up}play/cluster.js`, location.href).href;
    judge ??= import(module).then(({ openCourse }) => openCourse());
    const ask = await judge;
    let step = await ask("lab-check", { lab: lab.dataset.lab, lang: language });
    const sandbox = await startSandbox(step.library, program, signal);
    try {
      for (;;) {
        for (const { name, summary, passed } of step.scenes) {
          list.append(create("li", passed ? "good" : "bad", create("code", "", name), ` ${summary}`));
        }
        if (step.result) return step.result;
        const progress = step.runs > 0 ? `${texts.runs} ${step.runs}` : texts.running;
        if (verdict.textContent !== progress) verdict.replaceChildren(progress);
        const { lines, log, wake, error } = /** @type {Record<string, unknown>} */ (await sandbox.turn(step));
        step = await ask("lab-output", { lines, log, wake, error });
      }
    } finally {
      sandbox.stop();
    }
  }

  /**
   * @param {HTMLElement} lab
   * @param {string} selector
   */
  const part = (lab, selector) => /** @type {HTMLTextAreaElement} */ (lab.querySelector(selector));

  /**
   * @param {HTMLElement} lab
   * @param {LabResult} result
   */
  function showResult(lab, { passed, story = "", page }) {
    const verdict = part(lab, ".verdict");
    verdict.className = `verdict ${passed ? "good" : "bad"}`;
    verdict.replaceChildren(passed ? texts.passed : create("pre", "", story));
    if (page && !location.pathname.endsWith(`${page}.html`)) {
      const href = `${lab.dataset.up}${language}/${page}.html`;
      verdict.append(Object.assign(create("a", "", texts.why), { href, target: "_blank" }));
    }
    if (passed) lab.dispatchEvent(new CustomEvent("archipel-solved", { bubbles: true, detail: lab.dataset.lab }));
  }

  /**
   * Tab indents and Enter keeps the indentation. After Escape, Tab leaves the editor.
   * @param {HTMLTextAreaElement} editor
   * @param {() => void} run
   */
  function addKeys(editor, run) {
    let isLeaving = false;
    editor.addEventListener("keydown", (event) => {
      const line = editor.value.slice(0, editor.selectionStart).split("\n").at(-1) ?? "";
      const indentation = `${/^ */.exec(line)}${line.trimEnd().endsWith("{") ? "  " : ""}`;
      const typed = { Tab: "  ", Enter: `\n${indentation}` }[event.key];
      if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) run();
      // Unlike a change of the value, this command can be undone.
      else if (typed && !event.shiftKey && !isLeaving && document.execCommand("insertText", false, typed)) {
        event.preventDefault();
      }
      isLeaving = event.key === "Escape";
    });
  }

  /**
   * Restores the learner's code, and keeps it and the numbers of its lines up to date.
   * @param {HTMLElement} lab
   */
  function startEditor(lab) {
    const [editor, numbers, key] = [part(lab, "textarea"), part(lab, ".numbers"), `archipel-lab-${lab.dataset.lab}`];
    const number = () => {
      editor.rows = editor.value.split("\n").length + 1;
      numbers.textContent = Array.from({ length: editor.rows - 1 }, (_, index) => index + 1).join("\n");
    };
    try {
      editor.value = localStorage.getItem(key) ?? editor.value;
    } catch { /* The browser stores nothing. */ }
    number();
    editor.addEventListener("input", () => {
      number();
      try {
        localStorage.setItem(key, editor.value);
      } catch { /* The code stays in the page. */ }
    });
    part(lab, ".reset").addEventListener("click", () => {
      if (!confirm(texts.reset)) return;
      editor.value = editor.defaultValue;
      editor.dispatchEvent(new Event("input"));
    });
    return editor;
  }

  /** @param {HTMLElement} lab */
  function startLab(lab) {
    const [editor, button, stop] = [startEditor(lab), part(lab, ".run"), part(lab, ".stop")];
    const run = async () => {
      if (button.disabled) return;
      const controller = new AbortController();
      [button.disabled, stop.disabled, stop.onclick] = [true, false, () => controller.abort()];
      part(lab, ".scenes").replaceChildren();
      Object.assign(part(lab, ".verdict"), { className: "verdict", textContent: texts.running });
      const explain = (/** @type {unknown} */ reason) => {
        if (typeof reason !== "string") judge = undefined;
        return { passed: false, story: typeof reason === "string" ? reason : `${texts.broken}\n${reason}` };
      };
      showResult(lab, await check(lab, editor.value, controller.signal).catch(explain));
      [button.disabled, stop.disabled] = [false, true];
    };
    button.addEventListener("click", run);
    addKeys(editor, run);
  }

  document.addEventListener("DOMContentLoaded", () => {
    for (const lab of document.querySelectorAll(".lab[data-lab]")) startLab(/** @type {HTMLElement} */ (lab));
  });
})();
