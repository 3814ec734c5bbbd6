// ---- How a message looks ----

// Formatters are made once: making one takes longer than formatting a hundred times.
const formatters = new Map();
function formatTime(at, style) {
  const key = language + style;
  if (!formatters.has(key)) {
    const options = { time: { hour: "2-digit", minute: "2-digit" }, whole: { dateStyle: "full", timeStyle: "medium" },
      day: { weekday: "long", day: "numeric", month: "long", year: "numeric" },
      short: { dateStyle: "short", timeStyle: "short" } }[style];
    formatters.set(key, new Intl.DateTimeFormat(language, options));
  }
  return formatters.get(key).format(at);
}

const dayOf = at => `${at.getFullYear()}-${at.getMonth() + 1}-${at.getDate()}`;
function dayElement(day) {
  const [year, month, date] = day.split("-").map(Number);
  const item = element("li", formatTime(new Date(year, month - 1, date), "day"), "day");
  item.dataset.day = day;
  return item;
}

function plainText({ kind, user, subject, content }) {
  if (kind === "topic") return texts.topic(user, content);
  if (kind === "kick") return texts.kick(user, subject, content);
  if (kind === "edit") return texts.editedBy(user, content);
  if (kind === "delete") return texts.deleted;
  return kind === "action" ? `${user} ${content}` : `${user}: ${content}`;
}

// Finds the user's name as a whole word, and addresses of web pages.
const LINK = /https?:\/\/[^\s<>"]+/giu;
let nameFinder = [null, null];
function findName() {
  if (nameFinder[0] !== me.user) {
    const escaped = me.user.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
    nameFinder = [me.user, new RegExp(`(?<![\\p{L}\\p{N}_])@?${escaped}(?![\\p{L}\\p{N}_])`, "giu")];
  }
  return nameFinder[1];
}
const mentionsMe = text => Boolean(me.user) && text.search(findName()) >= 0;
const isForMe = (room, line) => !isMe(line.user) && !line.edits && (isDirect(room) || mentionsMe(line.content));

// Punctuation after an address belongs to the sentence, and so does a closing bracket without an opening one.
function trimLink(link) {
  for (;;) {
    const last = link.at(-1);
    const opening = { ")": "(", "]": "[", "}": "{" }[last];
    const isUnmatched = opening && link.split(opening).length < link.split(last).length;
    if (!isUnmatched && !/[.,;:!?'’»”]/u.test(last)) return link;
    link = link.slice(0, -1);
  }
}

function appendText(parent, text) {
  let from = 0;
  for (const found of me.user ? text.matchAll(findName()) : []) {
    parent.append(text.slice(from, found.index), element("mark", found[0]));
    from = found.index + found[0].length;
  }
  parent.append(text.slice(from));
}

// The text of a message, in which links can be clicked and the user's own name stands out.
function textElement(content) {
  const item = element("span", undefined, "text");
  // A text that is written from right to left, or has several lines, is a paragraph of its own.
  if (content.includes("\n") || /^[^\p{L}]*[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc]/u.test(content)) {
    item.classList.add("block");
  }
  item.dir = "auto";
  let from = 0;
  for (const found of content.matchAll(LINK)) {
    const address = trimLink(found[0]);
    if (!URL.canParse(address)) continue;
    appendText(item, content.slice(from, found.index));
    const link = element("a", address);
    Object.assign(link, { href: address, target: "_blank", rel: "noopener noreferrer nofollow" });
    item.append(link);
    from = found.index + address.length;
  }
  appendText(item, content.slice(from));
  return item;
}

function messageElement(room, line) {
  const at = new Date(line.timestamp);
  const when = element("time", formatTime(at, "time"));
  when.dateTime = at.toISOString();
  // The whole date is only needed under the mouse.
  when.onmouseenter = () => { when.title = formatTime(at, "whole"); };
  const item = element("li", undefined, "message");
  item.dataset.sequence = line.sequence;
  item.dataset.day = dayOf(at);
  if (line.kind === "topic" || line.kind === "kick") {
    item.className = "note";
    item.append(when, " ", plainText(line));
    return item;
  }
  fillMessage(room, item, { line, when });
  return item;
}

const lineOf = new WeakMap();

function fillMessage(room, item, { line, when }) {
  lineOf.set(item, { line, when });
  item.classList.toggle("own", isMe(line.user));
  item.classList.toggle("called", !isDirect(room) && isForMe(room, line));
  const who = element("b");
  who.append(line.kind === "action" ? "* " : "", element("bdi", line.user));
  if (line.deleted) {
    item.replaceChildren(when, " ", who, " ", element("span", texts.deleted, "deleted"));
    return;
  }
  // Spaces between the parts also separate them in a text that is copied.
  const parts = [when, " ", who, " ", textElement(line.content)];
  if (line.edited) parts.push(" ", element("small", texts.edited));
  if (line.replyTo) {
    const quote = element("q");
    quote.dataset.of = line.replyTo;
    quote.dir = "auto";
    const asked = room.list.querySelector(`[data-sequence="${line.replyTo}"]`);
    quote.textContent = quotedText(asked && lineOf.get(asked)?.line);
    parts.unshift(quote);
  }
  item.replaceChildren(...parts, actionsElement(room, line));
}

// Shows dates, times and buttons in the chosen language.
function translateMessages(room) {
  room.list.querySelectorAll(".day").forEach(it => it.replaceWith(dayElement(it.dataset.day)));
  for (const item of room.list.querySelectorAll(".message")) {
    const known = lineOf.get(item);
    if (!known) continue;
    known.when.textContent = formatTime(new Date(known.line.timestamp), "time");
    fillMessage(room, item, known);
  }
}

const quotedText = line => !line ? texts.earlier : line.deleted ? texts.deleted : `${line.user}: ${line.content}`;

// There are many of these buttons, so Tab skips them. The arrow keys move between them.
function actionsElement(room, line) {
  const actions = element("span", undefined, "actions");
  const add = (text, className, onclick) => {
    const button = buttonElement(text, onclick, className);
    button.setAttribute("aria-label", `${text}: ${line.user}`);
    button.tabIndex = -1;
    actions.append(button);
    return button;
  };
  add(texts.answer, "answer", () => setQuoted(room, line));
  const isOwn = isMe(line.user);
  if (isOwn) add(texts.edit, "edit", () => startEdit(room, line));
  if (isOwn || ["operator", "owner"].includes(room.role)) {
    const button = add(texts.remove, "remove", () => {
      // The second click deletes.
      if (button.textContent === texts.sure) {
        return post(room, { type: "delete", room: room.name, sequence: line.sequence });
      }
      button.textContent = texts.sure;
      setTimeout(() => { button.textContent = texts.remove; }, 4000);
    });
  }
  return actions;
}

// On a touch screen, a tap on a message shows its buttons.
$("lines").addEventListener("click", event => {
  const message = event.target.closest(".message");
  const isSelected = message?.matches(".selected");
  document.querySelectorAll(".selected").forEach(it => it.classList.remove("selected"));
  if (message && !event.target.closest("a, button")) message.classList.toggle("selected", !isSelected);
});

// Somebody has edited or deleted a message. Its number stays, and so does its place.
function changeMessage(room, { edits, kind, content, timestamp }) {
  const item = room.list.querySelector(`[data-sequence="${edits}"]`);
  const known = item && lineOf.get(item);
  if (!known) return;
  // The text of an edit is empty if the message was deleted meanwhile.
  const isDeleted = kind === "delete" || content === "";
  const line = { ...known.line, content, edited: timestamp, deleted: isDeleted };
  item.classList.remove("unsent");
  fillMessage(room, item, { line, when: known.when });
  room.list.querySelectorAll(`q[data-of="${edits}"]`).forEach(it => { it.textContent = quotedText(line); });
  if (room.quoted?.sequence === edits) setQuoted(room, isDeleted ? null : line, false);
}
