// The key/value store: its keys, the value and the history of a key, and its changes as they happen.

import {
  PagedTable, accessTo, button, changeButton, count, detailHead, detailPane, editForm, element, facts, headOf, keyIn,
  keyLink, keyQuery, labelled, messageLine, problemOf, searchField, searchFor, shortValue, showForm, size, textEditor,
  toolbar, twoColumns, valueView,
} from "./panel-parts.js";
import { Prefixes, prefixOf } from "./prefixes.js";
import { hrefOf, navigate, onSelection } from "./route.js";

const PAGE_KEYS = 50;
/** How many keys a request reads to find prefixes, and how many such requests are sent. */
const [SAMPLE_KEYS, SAMPLE_REQUESTS_MAX] = [100, 12];
/** How long a request waits for a change, in seconds. */
const WAIT_S = 3;
/** How many changes are shown. */
const CHANGES_SHOWN = 50;

export async function open(section, context) {
  let prefix = "";
  const detail = detailPane("Select a key to see its value and its history.");
  const reload = () => Promise.all([keys.reload(), prefixes.show(prefix)]);
  const prefixes = new Prefixes((parent) => sampleKeys(context, parent), (chosen) => searchFor(search, chosen));
  const keys = new PagedTable({
    columns: ["Key", "#Size", "#Version", "#Revision"],
    empty: "No key begins with this.",
    load: async (after) => {
      const parameters = new URLSearchParams({ prefix, limit: PAGE_KEYS });
      if (after) parameters.set(...after);
      const page = await context.request("GET", `/keys?${parameters}`).catch((error) => {
        if (error.status !== 403) throw error;
        const advice = "Type the beginning of keys that you may read.";
        throw Object.assign(new Error(`${problemOf(error)} ${advice}`), { status: error.status });
      });
      const next = page.afterBase64 ? ["afterBase64", page.afterBase64] : ["after", page.after];
      return { items: page.items, after: page.after === null ? null : next };
    },
    row: (item) => [keyLink(item), size(item.valueBytes), count(item.version), count(item.revision)],
  });
  const search = searchField("Keys that begin with", "Prefix, such as users/", (text) => {
    prefix = text;
    reload();
    changes.restart();
  });
  const changes = new Changes(context, () => prefix);
  const controls = toolbar("Keys", button("Refresh", reload));
  section.replaceChildren(twoColumns([controls, search, prefixes.element, changes.element, keys.element], detail));
  onSelection(detail, (parameters) => {
    const item = keyIn(parameters);
    detail.replaceChildren();
    if (item) showKey(detail, context, item, reload);
  });
  await reload();
  if ((await accessTo(context)).write) {
    controls.append(button("New key", () => editKey(detail, context, null, reload), { class: "main" }));
  }
}

/** Keys for the list of prefixes. They come in order, so the rest of a prefix that fills a page is skipped. */
async function sampleKeys(context, parent) {
  const [keys, partial] = [[], []];
  let after = {};
  for (let requests = 0; after !== null && requests < SAMPLE_REQUESTS_MAX; requests += 1) {
    const parameters = new URLSearchParams({ prefix: parent, limit: SAMPLE_KEYS, ...after });
    const page = await context.request("GET", `/keys?${parameters}`, undefined, { quiet: true });
    const names = page.items.filter(({ keyBase64 }) => keyBase64 === undefined).map(({ key }) => key);
    keys.push(...names);
    const first = prefixOf(names[0] ?? "", parent);
    const isSkipped = page.after !== null && !page.afterBase64 && first !== null && page.after.startsWith(first);
    if (isSkipped) partial.push(first);
    after = page.after === null ? null : page.afterBase64 ? { afterBase64: page.afterBase64 }
      : { after: isSkipped ? `${first}\u{10FFFF}` : page.after };
  }
  return { keys, partial, isComplete: after === null };
}

async function showKey(detail, context, item, changed) {
  const { key } = item;
  const message = messageLine();
  const content = element("div");
  const again = () => {
    changed();
    return showKey(detail, context, item, changed);
  };
  const controls = detailHead(key, {}, button("Refresh", again));
  detail.replaceChildren(controls, message, content);
  let latest;
  const history = new PagedTable({
    columns: ["Revision", "Change", "Value"],
    empty: "This key has never been written, or its changes were compacted.",
    load: async (before) => {
      const query = before === null ? "" : `&before=${before}`;
      const page = await context.request("GET", `/history?${keyQuery(item)}${query}`);
      if (before === null) latest = page.changes[0] ?? { type: "delete" };
      return { items: page.changes, after: page.before };
    },
    row: (change) => [count(change.revision), change.type === "put" ? `write ${change.version}` : "deleted",
      change.type === "put" ? shortValue(change.value, change.valueBase64) : ""],
    details: (change) => change.type === "put" ? valueView(change.value, change.valueBase64)
      : element("p", { class: "note" }, "The key was deleted."),
  });
  await history.reload();
  if (!latest) {
    content.replaceChildren(history.element);
    return;
  }
  const exists = latest.type === "put";
  content.replaceChildren(
    facts([["Revision", latest.revision && count(latest.revision)], ["Version", latest.version],
      ["Lease", latest.ttlSeconds && `ends ${count(latest.ttlSeconds)} s after its last renewal`]]),
    exists ? valueView(latest.value, latest.valueBase64) : element("p", {}, "This key does not exist now."),
    element("h3", {}, "History"), history.element);
  if (!(await accessTo(context, key)).write || item.keyBase64 !== undefined) return;
  if (latest.valueBase64 === undefined) {
    const edit = () => editKey(detail, context, { key, ...latest }, changed);
    controls.append(button(exists ? "Edit" : "Write again", edit));
  }
  if (exists) {
    controls.append(changeButton(context, "Delete", {
      question: () => `Delete the key ${JSON.stringify(key)}? Its history stays until it is compacted.`,
      send: () => {
        const body = { expect: { revision: latest.revision } };
        return context.request("DELETE", `/kv/${encodeURIComponent(key)}`, body);
      },
      message, done: again, isDestructive: true,
    }));
  }
}

/** A form for a value. `pair` is the key with its present value, or null for a new key. */
function editKey(detail, context, pair, changed) {
  const exists = pair?.type === "put";
  const key = element("input", { name: "key", required: true, maxlength: 4096, autocomplete: "off" });
  const value = textEditor(pair?.value ?? "", 8);
  const seconds = element("input", { name: "seconds", type: "number", min: 1, placeholder: "none" });
  if (pair?.ttlSeconds) seconds.value = pair.ttlSeconds;
  const name = () => pair?.key ?? key.value;
  // A program may keep the lease alive or revoke it, so the key stays on it unless the user changes the time.
  const hasLease = pair?.ttlSeconds !== undefined;
  const keepsLease = () => hasLease && Number(seconds.value) === pair.ttlSeconds;
  const warning = " It leaves its lease, because you have changed the time to live.";
  const send = () => {
    const body = { key: name(), value: value.read(), expect: exists ? { revision: pair.revision } : null };
    if (keepsLease()) body.keepLease = true;
    else if (seconds.value) body.ttlSeconds = Number(seconds.value);
    return context.request("POST", "/kv", body).catch((error) => {
      const why = exists ? "Somebody has changed this key meanwhile." : "This key exists already.";
      throw error.status === 409 ? new Error(`${why} Open it again to see its value.`) : error;
    });
  };
  const fields = [pair ? null : labelled("Key", key), labelled("Value", value.field), value.note,
    labelled("Time to live in seconds", seconds)];
  showForm(detail, pair ? pair.key : "New key", editForm(context, "Write", fields, {
    question: () => `Write the key ${JSON.stringify(name())}?${hasLease && !keepsLease() ? warning : ""}`,
    send,
    done: () => {
      changed();
      navigate(hrefOf("data", { key: name() }));
    },
  }));
}

/** The changes of the keys that the list shows, as they happen. */
class Changes {
  #context;
  #prefix;
  #rows = element("tbody");
  #table;
  #message = messageLine();
  #run = 0;

  constructor(context, prefix) {
    [this.#context, this.#prefix] = [context, prefix];
    const heads = headOf("Revision", "Key", "Change");
    this.#table = element("table", { hidden: true }, element("thead", {}, element("tr", {}, ...heads)), this.#rows);
    const details = element("details", { class: "changes", ontoggle: () => {
      if (details.open) this.#watch();
      else this.#run += 1;
    } }, element("summary", {}, "Changes as they happen"), this.#message, this.#table);
    this.element = details;
  }

  restart() {
    this.#rows.replaceChildren();
    this.#table.hidden = true;
    if (this.element.open) this.#watch();
  }

  async #watch() {
    this.#run += 1;
    const run = this.#run;
    let after = null;
    while (run === this.#run && this.element.isConnected) {
      this.#message.className = "note";
      if (this.#rows.childElementCount === 0) this.#message.textContent = "Waiting for the next change …";
      const parameters = new URLSearchParams({ prefix: this.#prefix(), wait: WAIT_S });
      if (after !== null) parameters.set("after", after);
      try {
        const page = await this.#context.request("GET", `/watch?${parameters}`);
        if (run !== this.#run) return;
        this.#add(page.events);
        // A store that is written faster than a person reads is sampled.
        after = page.events.length > CHANGES_SHOWN ? null : page.after;
        if (page.events.length > 0) await new Promise((done) => setTimeout(done, 500));
      } catch (error) {
        this.#message.className = "bad";
        this.#message.textContent = problemOf(error);
        if (error.status === 401 || error.status === 403) return;
        after = null;
        await new Promise((done) => setTimeout(done, 2000));
      }
    }
  }

  #add(events) {
    if (events.length === 0) return;
    this.#table.hidden = false;
    this.#message.textContent = events.length > CHANGES_SHOWN
      ? `The last ${CHANGES_SHOWN} of many changes. Some are left out.` : "";
    const row = (event) => element("tr", {}, element("td", {}, count(event.revision)),
      element("td", {}, keyLink(event)),
      element("td", {}, event.type === "put" ? shortValue(event.value, event.valueBase64) : "deleted"));
    this.#rows.prepend(...events.slice(-CHANGES_SHOWN).reverse().map(row));
    while (this.#rows.childElementCount > CHANGES_SHOWN) this.#rows.lastElementChild.remove();
  }
}
