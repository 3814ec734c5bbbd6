// A lab in its page: the editor, the saved program, and the check.

import { decodeText, downloadZip, openZip } from "./archive.js";
import { downloadAll, findBackup, listSolved, loadAll } from "./backup.js";
import { CheckView } from "./check-view.js";
import { reportToClass } from "./class.js";
import { handInButton } from "./class-hand-in.js";
import { Draft } from "./draft.js";
import { offerEarlierWork } from "./earlier-work.js";
import { languageOf, packFolder, unpackFolder, withoutLibrary } from "./folder.js";
import { LibraryView } from "./library-view.js";
import { UnreachableError, askMachine, machine, openMachine } from "./machine.js";
import { placeOfLab } from "./places.js";
import { hasSandbox, openSandbox } from "./sandbox.js";
import { compareWithSolution } from "./solution.js";
import { durable } from "./stored.js";
import { systemButton } from "./system.js";
import { button, create, createMenu, messageOf, texts, withCode } from "./texts.js";
import { listTodos } from "./todos.js";

/** How often the page tries again to open a program that it could not read. */
const RETRY_MS = 1000;
const ARCHIVE_BYTES_MAX = 16 << 20;

class Lab {
  /** @param {HTMLElement} section */
  constructor(section) {
    const { lab = "", up = "", continues = "", short } = section.dataset;
    this.section = section;
    this.name = lab;
    this.up = up;
    this.isShort = short !== undefined;
    this.earlierLabs = continues.split(" ").filter((name) => name);
    this.language = "";
    /** @type {Draft | null} */
    this.draft = null;
    /** @type {import("./sandbox.js").Session | null} */
    this.session = null;
    /** Ends when the program in the reader's language is open. */
    this.opening = Promise.resolve();
    /** The TODO that was shown last, and its place among all. */
    this.todo = { title: "", index: 0 };

    this.tabs = /** @type {HTMLElement} */ (section.querySelector(".tabs"));
    this.notice = create("div", { className: "notice", role: "status" });
    this.host = create("div", { className: "editor" });
    this.place = create("small", { className: "place" });
    this.library = new LibraryView(lab, this.host);
    this.runButton = button(texts.check, "button run main", () => this.check());
    this.runButton.dataset.keys = texts.checkKeys;
    this.stopButton = Object.assign(button(texts.stop, "button stop", () => this.session?.stop()), { disabled: true });
    this.checks = new CheckView({
      lab: section, stopButton: this.stopButton, showEditor: () => this.library.close(), drawBackup,
    });
    this.updateSolution = compareWithSolution(lab, () =>
      this.draft && { text: this.draft.editor.read(), language: this.language });
    const systemNotice = create("div", { className: "notice", role: "status" });
    const system = systemButton(() => this.save().then(() => this.program), systemNotice);
    system.classList.add("button");
    this.todoButton = button(texts.nextTodo, "button quiet next-todo", () => this.goToTodo(1));
    this.host.addEventListener("keydown", (event) => {
      if (event.key !== "F8") return;
      event.preventDefault();
      this.goToTodo(event.shiftKey ? -1 : 1);
    });
    const files = create("div", { className: "files" },
      create("div", { className: "programs" }, this.library.programTab), this.library.tab);
    const actions = create("div", { className: "actions" },
      this.todoButton, this.createFileMenu(), handInButton(this), system, this.runButton);
    section.querySelector(".bench")?.append(create("div", { className: "bar" }, files, this.place, actions),
      this.notice, systemNotice, this.host, this.library.host, this.checks.panel.element);
    this.host.addEventListener("focusin", () => reportToClass(this.name));

    this.tabs.addEventListener("change", () => this.open());
    this.open();
  }

  createFileMenu() {
    /** @type {(label: string, className: string, action: () => void, remark?: string) => HTMLElement} */
    const item = (label, className, action, remark) => {
      const created = button(label, className, () => {
        this.library.close();
        action();
      });
      if (remark) created.dataset.keys = remark;
      return created;
    };
    const chooser = /** @type {HTMLInputElement} */ (create("input", { type: "file", accept: ".py,.ts,.js,.zip" }));
    Object.assign(chooser, { hidden: true, onchange: () => this.report(this.load(chooser)) });
    const tools = create("div", { className: "tools" },
      item(texts.undo, "undo", () => this.draft?.editor.move("undo"), "Ctrl+Z"),
      item(texts.redo, "redo", () => this.draft?.editor.move("redo"), texts.redoKeys),
      item(texts.findAndReplace, "open-find", () => this.draft?.editor.openFindBar(), "Ctrl+F"),
      create("hr"),
      item(texts.download, "download", () => this.report(this.download())),
      item(texts.load, "load", () => chooser.click()), chooser,
      create("hr"),
      item(texts.reset, "reset", () => this.reset()));
    const menu = createMenu("file", [texts.file], tools);
    tools.addEventListener("click", () => menu.removeAttribute("open"));
    return menu;
  }

  get panel() {
    return /** @type {HTMLElement} */ (this.tabs.querySelector("[data-language]:not([hidden])"));
  }

  /** @returns {import("./places.js").LabProgram} */
  get program() {
    return { lab: this.name, language: this.language, isShort: this.isShort };
  }

  /** @param {string} text */
  tell(text) {
    if (this.draft) this.draft.tell(text);
    else this.notice.replaceChildren(...(text ? withCode(text) : []));
  }

  /** Says why an action has failed. @param {Promise<void>} action */
  report(action) {
    action.catch((error) => (this.draft?.hasConflict ? alert(messageOf(error)) : this.tell(messageOf(error))));
  }

  /** Opens the program in the reader's language. */
  open() {
    this.opening = this.opening.then(() => this.openDraft()).catch((error) => {
      this.place.replaceChildren(create("span", { className: "bad" }, ...withCode(messageOf(error))));
      setTimeout(() => this.open(), RETRY_MS);
    });
  }

  async openDraft() {
    const { language = "", starter = "" } = this.panel.dataset;
    if (this.draft && language === this.language) return;
    this.session?.stop();
    await this.draft?.close();
    [this.language, this.draft] = [language, null];
    this.tell("");
    const library = this.library.setLanguage(language);
    const view = { host: this.host, notice: this.notice, status: this.place };
    const [onRun, begin] = [() => this.check(), () => this.carryOver()];
    const onChange = () => {
      this.checks.noteChange();
      this.labelTodoButton();
      this.updateSolution();
    };
    const place = placeOfLab(this.program);
    this.draft = await Draft.open({ place, language, starter, view, onRun, onChange, begin, library });
    this.checks.setDraft(this.draft);
    this.updateSolution();
    this.showTodo(() => 0);
    await offerEarlierWork(this.draft, this.program, this.up);
  }

  async reset() {
    await this.draft?.replace("reset", { text: this.draft.starter, modules: {} });
    this.showTodo(() => 0);
  }

  /** Puts the cursor at the end of a TODO. @param {(titles: string[]) => number} choose */
  showTodo(choose) {
    if (!this.draft) return;
    const { editor, starter } = this.draft;
    const todos = listTodos(editor.read(), starter, this.language);
    if (todos.length > 0) {
      const index = (choose(todos.map(({ title }) => title)) + todos.length) % todos.length;
      this.todo = { title: todos[index].title, index };
      editor.moveCursor(todos[index].end);
    }
    this.labelTodoButton();
  }

  labelTodoButton() {
    if (!this.draft) return;
    const count = listTodos(this.draft.editor.read(), this.draft.starter, this.language).length;
    const position = create("small", {}, `${Math.min(this.todo.index + 1, count)}/${count}`);
    this.todoButton.replaceChildren(...(count === 0 ? [texts.noTodo] : [`${texts.nextTodo} `, position]));
  }

  /** @param {1 | -1} direction */
  goToTodo(direction) {
    const { title, index } = this.todo;
    this.library.close();
    this.draft?.editor.focus();
    this.showTodo((titles) => {
      const current = titles[index] === title ? index : titles.indexOf(title);
      // If the learner has deleted this TODO, the next one has taken its place.
      return current < 0 ? index + Math.min(0, direction) : current + direction;
    });
  }

  /** The learner's solution of an earlier lab, with what this one adds. */
  async carryOver() {
    const { lab, language, isShort } = this.program;
    if (language === "Python" && durable.read(`archipel-lab-${lab}`) !== null) this.tell(texts.oldProgram);
    for (const earlier of this.earlierLabs.filter((name) => listSolved().includes(name) && (machine || hasSandbox))) {
      const place = placeOfLab({ lab: earlier, language, isShort });
      const { text: program } = await place.read().catch(() => ({ text: null }));
      if (program === null) continue;
      let problem = "";
      const modules = await place.readModules().then((all) => withoutLibrary(all, language), (error) => {
        problem = ` ${texts.modulesNotCarried} ${messageOf(error)}`;
        return {};
      });
      const request = { ask: "carry-over", lab, earlier, program, language, short: isShort, lang: texts.lang };
      const session = machine ? openMachine() : openSandbox();
      const { text } = await session.ask(request).catch(() => ({})).finally(() => session.stop());
      if (text) this.tell(texts.carriedOver + problem);
      return text ? { text, modules } : undefined;
    }
  }

  /** Saves the program, and returns its draft. */
  async save() {
    await this.opening;
    const { draft } = this;
    await draft?.synchronize(true);
    if (draft?.hasConflict) throw new Error(texts.conflict);
    if (!draft || (machine && draft.isChanged)) throw new Error(`${this.place.textContent}`);
    return draft;
  }

  /** @param {string} [against] A later lab, whose harder check the program should pass too. */
  async check(against) {
    if (this.runButton.disabled) return;
    const { result } = this.checks;
    this.runButton.disabled = true;
    result.ariaBusy = "true";
    await this.opening;
    const { draft } = this;
    this.checks.begin();
    try {
      await this.runCheck(await this.save(), against);
    } catch (error) {
      // A change of the language stops the check, and the panel is then about another program.
      await this.opening;
      if (this.draft === draft) this.checks.showError(messageOf(error));
    }
    this.runButton.disabled = false;
    this.stopButton.disabled = true;
    result.ariaBusy = "false";
    // Below a tall editor, the result may begin outside the window.
    const { top, bottom } = this.host.getBoundingClientRect();
    const isInText = getComputedStyle(this.host.parentElement ?? this.host).position !== "fixed";
    if (top < innerHeight / 2 && bottom > innerHeight * 0.6 && isInText) {
      scrollBy(0, bottom - innerHeight * 0.6);
    }
  }

  /** @type {(draft: Draft, against?: string) => Promise<void>} */
  async runCheck(draft, against) {
    if (!machine && !hasSandbox) throw new Error(texts.cannotRun);
    const [{ editor }, { lab, language, isShort }] = [draft, this.program];
    const request = { ask: "check", lab, language, short: isShort, lang: texts.lang, program: editor.read() };
    const checkIn = async (/** @type {typeof openSandbox} */ open) => {
      // The machine reads the modules itself.
      const saved = open === openSandbox ? await draft.place.readModules() : {};
      const modules = withoutLibrary(draft.content(saved).modules, language);
      // The machine finds the program's folder by its own lab.
      const harder = open === openSandbox && against ? { lab: against, short: false } : { against };
      const session = open();
      this.session?.stop();
      [this.session, this.stopButton.disabled] = [session, false];
      const result = await session.ask({ ...request, ...harder, modules },
        (progress) => this.checks.showProgress(progress));
      return { session, result };
    };
    let { session, result } = await checkIn(machine ? openMachine : openSandbox);
    if (result.lacksInterpreter && hasSandbox) {
      ({ session, result } = await checkIn(openSandbox));
      if (result.isSolved && !against) await askMachine("solved", { lab: this.name });
    }
    if (result.error) throw new Error(result.error);
    if (!against) reportToClass(lab, result);
    // The tester for browsers is built separately, so it may be older than this page.
    const complete = { output: [], sceneCount: result.scenes.length, ...result, isHarder: Boolean(against) };
    if (this.draft === draft) this.checks.showResult(complete, request.program, session);
    if (result.isSolved && !against) {
      draft.keep("solved", { text: request.program, modules: {} });
      this.section.dispatchEvent(new CustomEvent("archipel-solved", { bubbles: true, detail: this.name }));
    } else if (result.isSolved) {
      document.dispatchEvent(new CustomEvent("archipel-solved", { detail: `${against}:harder` }));
    }
  }

  async download() {
    const { draft, program } = this;
    if (!draft) return;
    const saved = await draft.place.readModules().catch((error) => {
      if (!(error instanceof UnreachableError)) throw error;
      this.report(Promise.reject(new Error(`${texts.withoutModules} ${error.message}`)));
      return {};
    });
    downloadZip(`${this.name}.zip`, await packFolder(this.name, program, draft.content(saved)));
  }

  /** Loads a program, a lab's folder or a backup. @param {HTMLInputElement} chooser */
  async load(chooser) {
    const [file] = chooser.files ?? [];
    chooser.value = "";
    if (!/\.(py|ts|js|zip)$/i.test(file.name)) throw new Error(texts.noProgram);
    if (file.size > ARCHIVE_BYTES_MAX) throw new Error(texts.tooLarge);
    const bytes = await file.arrayBuffer();
    if (!/\.zip$/i.test(file.name)) return this.show(languageOf(file.name), { text: decodeText(bytes), modules: {} });
    try {
      const files = openZip(bytes);
      const backup = findBackup(files);
      if (backup === undefined) return await unpackFolder(files).then((found) => this.show(found.language, found));
      const { count, differing, problems } = await loadAll(files, backup);
      const question = differing.length > 0 ? `\n\n${texts.backupDiffers} ${differing.join(", ")}` : "";
      const leftOut = problems.length > 0 ? `\n\n${texts.leftOut}\n${problems.join("\n")}` : "";
      alert(`${texts.backupLoaded} ${count}${question}${leftOut}`);
      location.reload();
    } catch (error) {
      const isDamaged = [RangeError, SyntaxError, TypeError].some((kind) => error instanceof kind);
      throw isDamaged ? new Error(texts.noProgram) : error;
    }
  }

  /** @type {(language: string, content: import("./copies.js").Content) => Promise<void>} */
  async show(language, content) {
    [.../** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll("#code-language button"))]
      .find((choice) => choice.textContent === language)?.click();
    await this.opening;
    await this.draft?.replace("load", content);
  }
}

/** The end of the list of attempts, which offers all work as one file. */
function drawBackup() {
  const advice = create("p", { className: "soft" }, `${machine ? "" : texts.browserMayDelete} ${texts.backup}`);
  const warn = (/** @type {string} */ text) => advice.append(create("p", { className: "bad" }, ...withCode(text)));
  const download = button(texts.downloadAll, "button download-all", () => downloadAll().then(
    (problems) => problems.length > 0 && warn(`${texts.leftOut} ${problems.join(" ")}`),
    (error) => warn(messageOf(error)),
  ));
  return [create("div", { className: "backup" }, download, advice)];
}

/** @param {HTMLElement} section */
export const startLab = (section) => new Lab(section);
