// The connection of the page to the cluster. All parts of the page share one context: it sends their requests, logs the
// user in when the cluster asks for that, asks before something is changed, and passes on each new report.

import { button, element } from "./elements.js";
import { visible } from "./marks.js";

/** How long a node may take to respond, in milliseconds. */
const TIMEOUT_MS = 5000;
const TOKEN_KEY = "archipel-token";

/** How a token of JSON changes the depth of nesting. */
export const DEPTH_CHANGES = new Map([["{", 1], ["[", 1], ["}", -1], ["]", -1]]);

/** A request that a node has refused. `code` is a stable name, and the message is for people. */
export class RefusedRequest extends Error {
  constructor(status, { error, code } = {}) {
    super(error ?? `The node responded with status ${status}.`);
    this.status = status;
    this.code = code;
  }
}

/** The strings, literals and punctuation of valid JSON, exactly as they are written. */
export const jsonTokens = (text) => text.match(/"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s{}[\],:"]+/g) ?? [];

/**
 * Parses JSON. The values of the fields in `verbatim` stay JSON text unless they are strings or null, because parsing
 * rounds large numbers, turns 10.00 into 10, and drops or reorders fields.
 */
function parseJson(text, verbatim) {
  if (verbatim.length === 0) return JSON.parse(text);
  const [tokens, parts] = [jsonTokens(text), []];
  for (let at = 0; at < tokens.length;) {
    const isField = tokens[at - 1] === ":" && verbatim.includes(tokens[at - 2].slice(1, -1));
    const isVerbatim = isField && !tokens[at].startsWith("\"") && tokens[at] !== "null";
    let [source, depth] = ["", 0];
    do {
      depth += DEPTH_CHANGES.get(tokens[at]) ?? 0;
      source += tokens[at];
      at += 1;
    } while (isVerbatim && depth > 0 && at < tokens.length);
    parts.push(isVerbatim ? JSON.stringify(source) : source);
  }
  return JSON.parse(parts.join(""));
}

const basicAuthorization = (user, password) => {
  const bytes = new TextEncoder().encode(`${user}:${password}`);
  return `Basic ${btoa(String.fromCharCode(...bytes))}`;
};

/**
 * Sends a request that may be refused for a missing or wrong password. The browser then shows a login of its own,
 * unless it may not send credentials. The Fetch standard counts a client certificate among those, so if the connection
 * fails, the request is sent again with them.
 */
function sendWithoutPrompt(path, options) {
  const send = (credentials) => fetch(path, { ...options, credentials, signal: AbortSignal.timeout(TIMEOUT_MS) });
  return send("omit").catch((error) => (error instanceof TypeError ? send("same-origin") : Promise.reject(error)));
}

export class Context {
  /** The latest report, or null. main.js sets it. */
  report = null;
  /** True while the node does not respond, so that the latest report is old. */
  isOutdated = false;
  #listeners = new Set();
  #dialog;
  #login = null;

  constructor(dialog) {
    this.#dialog = dialog;
  }

  /** The user who has logged in, or null. */
  get user() {
    return JSON.parse(sessionStorage.getItem(TOKEN_KEY))?.user ?? null;
  }

  /** The header with which requests are sent for this user; empty without a login. */
  get authorization() {
    const token = JSON.parse(sessionStorage.getItem(TOKEN_KEY))?.token;
    return token ? { Authorization: `Bearer ${token}` } : {};
  }

  logOut() {
    sessionStorage.removeItem(TOKEN_KEY);
    location.reload();
  }

  /** Calls `listener` with each new report. Returns a function that ends this. */
  onReport(listener) {
    this.#listeners.add(listener);
    if (this.report) listener(this.report);
    return () => this.#listeners.delete(listener);
  }

  publish(report) {
    [this.report, this.isOutdated] = [report, false];
    for (const listener of this.#listeners) listener(report);
  }

  /**
   * Sends a request to the node that serves this page, such as `request("GET", "/status")`. Returns the JSON of the
   * response. Asks for a login if the node requires one. Throws a `RefusedRequest`, or another error if the node does
   * not respond. `body` is an object or JSON text. `verbatim` names the fields that hold data of users: see
   * `parseJson`.
   */
  async request(method, path, body, { quiet = false, verbatim = [] } = {}) {
    const response = await this.#send(method, path, body);
    if (response.status === 401 && !quiet && await this.logIn()) return this.request(method, path, body, { verbatim });
    const text = await response.text();
    const isJson = (response.headers.get("content-type") ?? "").startsWith("application/json");
    const content = isJson ? parseJson(text, verbatim) : text;
    if (!response.ok) throw new RefusedRequest(response.status, isJson ? content : { error: text });
    return content;
  }

  #send(method, path, body) {
    const headers = this.authorization;
    if (body !== undefined) headers["Content-Type"] = "application/json";
    // A browser removes the names . and .. from a path, so they are sent in a header.
    const [, before, dots, after] = /^([^?]*\/)(\.\.?)((?:[/?].*)?)$/s.exec(path) ?? [];
    if (dots) headers["X-Path-Parameter"] = dots;
    return fetch(dots ? before + after : path, { method, headers,
      body: typeof body === "object" ? JSON.stringify(body) : body, signal: AbortSignal.timeout(TIMEOUT_MS) });
  }

  /** True if the node refuses requests until the user logs in. */
  async needsLogin() {
    return (await sendWithoutPrompt("/access", { headers: this.authorization })).status === 401;
  }

  /** Asks for name and password, and gives `reason` for it. True once the user has logged in. */
  logIn(reason = "") {
    this.#login ??= this.#askForLogin(reason).finally(() => { this.#login = null; });
    return this.#login;
  }

  #askForLogin(reason) {
    const problem = element("p", { class: "bad", role: "alert" });
    const form = element("form", {},
      element("h2", {}, "Sign in"), reason ? element("p", {}, reason) : null,
      element("label", {}, "User ", element("input", { name: "user", autocomplete: "username", required: true })), " ",
      element("label", {}, "Password ", element("input", { name: "password", type: "password",
        autocomplete: "current-password", required: true })),
      problem, element("button", { class: "main" }, "Sign in"), " ");
    return this.#ask(form, async () => {
      const { user, password } = Object.fromEntries(new FormData(form));
      const headers = { Authorization: basicAuthorization(user, password) };
      const response = await sendWithoutPrompt("/token", { method: "POST", headers }).catch(() => null);
      const content = await response?.json() ?? { error: "The node does not respond. Try again." };
      if (response?.ok) {
        sessionStorage.setItem(TOKEN_KEY, JSON.stringify(content));
        return true;
      }
      problem.textContent = content.error;
      return false;
    });
  }

  /** Asks once before something is changed. True if the user agrees. `label` names the action: "Delete the key". */
  confirm(question, label, isDestructive = false) {
    const form = element("form", {}, element("p", {}, visible(question)),
      element("button", { class: isDestructive ? "main danger" : "main" }, label), " ");
    return this.#ask(form, async () => true);
  }

  /** Shows a form. True once `submit` returns true, and false if the user closes it. */
  #ask(form, submit) {
    return new Promise((resolve) => {
      const dialog = this.#dialog;
      form.addEventListener("submit", async (event) => {
        event.preventDefault();
        if (!await submit()) return;
        resolve(true);
        dialog.close();
      });
      form.append(button("Cancel", () => dialog.close()));
      dialog.replaceChildren(form);
      // The event of a dialog that was closed just before arrives when this one is open already.
      dialog.onclose = () => { if (!dialog.open) resolve(false); };
      dialog.showModal();
    });
  }
}
