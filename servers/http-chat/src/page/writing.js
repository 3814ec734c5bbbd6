// ---- Posting messages ----

// Messages that the cluster has not acknowledged, in the order in which they were written. One at a time is sent, so
// that their order stays and the page is never too fast for the node.
const outbox = [];
let sent = null;
// Each window numbers its own messages. A message keeps its session and serial, so it is posted once however often it
// is sent, even after the page was loaded again.
const session = randomId();
let serial = Date.now() * 1000 + Math.floor(Math.random() * 1000);
// The cluster recognises a repeated message for an hour.
const RECOGNISED_MS = 50 * 60000;
const BYTES_MAX = 4096;

const saveOutbox = () => {
  saveSetting("outbox:" + session, outbox.length ? outbox.map(({ message, at }) => ({ message, at })) : undefined);
};

// Takes over the messages that earlier windows could not send.
function restoreOutbox() {
  const names = Object.keys(localStorage).filter(name => name.startsWith("outbox:"));
  for (const { message, at } of names.flatMap(name => loadSetting(name, []))) {
    const isOld = Date.now() - at > RECOGNISED_MS;
    addToOutbox(openRoom(message.room, false), { message, at, error: isOld ? texts.failed : null });
  }
  names.forEach(name => saveSetting(name));
  saveOutbox();
}

function addToOutbox(room, waiting) {
  const { message } = waiting;
  if (message.type === "message") {
    waiting.node = element("li", undefined, "message own unsent");
    waiting.node.title = texts.pale;
    waiting.node.append(element("b", me.user ?? ""), " ", textElement(message.content));
    updateList(room, () => room.list.append(waiting.node));
  } else {
    room.list.querySelector(`[data-sequence="${message.sequence}"]`)?.classList.add("unsent");
  }
  outbox.push(waiting);
  room.waiting.set(message.serial, waiting);
  if (waiting.error) showRefusal(waiting);
}

function post(room, message) {
  serial += 1;
  addToOutbox(room, { message: { ...message, serial, session }, at: Date.now(), error: null });
  saveOutbox();
  sendNext();
}

function sendNext() {
  if (sent || !isOpen()) return;
  sent = outbox.find(it => !it.error && rooms.get(it.message.room)?.isJoined) ?? null;
  if (sent) send(sent.message);
}

function forget(waiting) {
  const { room, serial: of } = waiting.message;
  outbox.splice(outbox.indexOf(waiting), 1);
  rooms.get(room)?.waiting.delete(of);
  if (sent === waiting) sent = null;
  saveOutbox();
}

function handleAck({ serial: of, sequence }) {
  const waiting = outbox.find(it => it.message.serial === of);
  if (!waiting) return;
  const room = rooms.get(waiting.message.room);
  forget(waiting);
  if (waiting.node && sequence <= room.last) updateList(room, () => waiting.node.remove());
  else if (waiting.node) {
    waiting.node.classList.remove("unsent");
    room.acknowledged.set(sequence, waiting);
  }
  sendNext();
}

function handleRefusal(waiting, { code, status, message }) {
  if (sent === waiting) sent = null;
  // The node was asked too fast, or cannot reach the cluster for a moment. The outcome may be unknown, so the message
  // is sent again as it is.
  if (status >= 500 || code === "too_fast") return setTimeout(sendNext, code === "too_fast" ? 200 : 1000);
  waiting.error = message;
  showRefusal(waiting);
  announceMessage(texts.failed + " " + message);
  sendNext();
}

function showRefusal(waiting) {
  const { message, error } = waiting;
  const room = rooms.get(message.room);
  if (!waiting.node) {
    // An edit or a deletion that was refused changes nothing.
    forget(waiting);
    room.list.querySelector(`[data-sequence="${message.sequence}"]`)?.classList.remove("unsent");
    addNotice(room, error);
    return;
  }
  const why = element("em", ` ${error === texts.failed ? error : `${texts.failed} ${error}`} `);
  // The refusal is final for this serial. With a new one, the message goes to the end, where it will appear.
  const again = buttonElement(texts.again, () => {
    discard();
    const { type, room: name, content, kind, replyTo } = message;
    post(room, { type, room: name, content, kind, replyTo });
  });
  const discard = () => {
    forget(waiting);
    updateList(room, () => waiting.node.remove());
  };
  updateList(room, () => waiting.node.append(why, again, " ", buttonElement(texts.discard, discard)));
}

// ---- The input field ----

// Each room has its own draft, and its own message to which the draft replies or which it edits.
const saveDraft = (room, text) => {
  room.draft = text;
  saveSetting("draft:" + room.name, text || undefined);
};

function setQuoted(room, line, isFocused = true) {
  if (room.edited) stopEdit(room);
  room.quoted = line;
  showQuoted();
  if (isFocused) $("text").focus();
}

function startEdit(room, line) {
  if (room !== shown) return;
  const draft = room.edited ? room.draftBefore : $("text").value;
  Object.assign(room, { edited: line, quoted: null, draftBefore: draft });
  $("text").value = line.content;
  showQuoted();
  $("text").focus();
}

function stopEdit(room) {
  if (room === shown) $("text").value = room.draftBefore;
  saveDraft(room, room.draftBefore);
  room.edited = null;
  showQuoted();
}

function showQuoted() {
  const { quoted, edited } = shown;
  $("quoted").hidden = !quoted && !edited;
  const reply = quoted ? `↳ ${quoted.user}: ${quoted.content}` : "";
  $("quoted").textContent = edited ? texts.editing(edited.content) : reply;
}

function showHint(text = "") {
  $("hint").hidden = !text;
  $("hint").textContent = text;
}

const COMMANDS = {
  topic: text => ({ type: "topic", topic: text }),
  kick: text => { const [user, ...why] = text.split(" "); return { type: "kick", user, reason: why.join(" ") }; },
  ban: text => banned("ban", text),
  unban: text => banned("unban", text),
  bans: () => ({ type: "bans" }),
  member: user => ({ type: "role", user, role: "member" }),
  guest: user => ({ type: "role", user, role: "guest" }),
  operator: user => ({ type: "role", user, role: "operator" }),
  private: () => ({ type: "settings", private: true }),
  public: () => ({ type: "settings", private: false }),
  clear: text => ({ type: "clear", hidden: text !== "" }),
  giveup: () => ({ type: "give_up" }),
};

// A nickname begins with no digit and has no colon, but an address does. A mask of an IRC client can contain one.
function banned(type, text) {
  const [who, how] = text.split(/\s+/);
  return /^\d|^[^!]*:/.test(who) ? { type, range: who } : { type, user: who, address: how === "address" };
}

// Carries out what was typed. Returns false if the text must stay in the field.
function submitText(room, text) {
  if (new TextEncoder().encode(text).length > BYTES_MAX) {
    showHint(texts.long(new TextEncoder().encode(text).length));
    return false;
  }
  if (room.edited) {
    const { sequence, content } = room.edited;
    stopEdit(room);
    if (text !== content) post(room, { type: "edit", room: room.name, sequence, content: text });
    return true;
  }
  // A path such as /etc/hosts is no command. Two slashes send one.
  const [, command, rest = ""] = text.match(/^\/([a-z]+)(?:\s+([^]*))?$/i) ?? [];
  const name = command?.toLowerCase();
  if (name === "help" || name === "me" && !rest.trim()) {
    showHint(texts.help);
    return name === "help";
  }
  if (command && name !== "me") {
    const why = !COMMANDS[name] ? texts.unknown(`/${command}`) : isOpen() ? "" : texts.offline;
    showHint(why);
    if (!why) send({ ...COMMANDS[name](rest.trim()), room: room.name });
    return !why;
  }
  const content = command ? rest : text.replace(/^\/(\/[a-z]+(\s|$))/i, "$1");
  room.isAtEnd = true;
  post(room, { type: "message", room: room.name, content, kind: command ? "action" : undefined,
    replyTo: room.quoted?.sequence });
  setQuoted(room, null);
  return true;
}

$("write").onsubmit = event => {
  event.preventDefault();
  // Spaces at the beginning of the first line may be the indentation of a program.
  const text = $("text").value.replace(/^\s*\n/, "").trimEnd();
  if (!text.trim() || !shown) return;
  showHint();
  const [room, isEdit] = [shown, shown.edited];
  if (!submitText(room, text)) return;
  if (!isEdit) {
    $("text").value = "";
    saveDraft(room, "");
  }
  fitText();
  typingSentAt = 0;
};

// Browsers that do not know `field-sizing` get a row for each line.
const fitText = () => { $("text").rows = Math.min(8, $("text").value.split("\n").length); };

// Enter sends, and Shift+Enter begins a new line. While an input method is composing, Enter selects a suggestion.
$("text").addEventListener("keydown", event => {
  const isComposing = event.isComposing || event.keyCode === 229;
  if (event.key === "Enter" && !event.shiftKey && !isComposing) {
    event.preventDefault();
    $("write").requestSubmit();
  }
  if (event.key === "Escape") {
    showHint();
    setQuoted(shown, null);
  }
  if (event.key === "ArrowUp" && $("text").value === "" && shown) {
    [...shown.list.querySelectorAll(".answer")].at(-1)?.focus();
    event.preventDefault();
  }
});
// The arrow keys move between messages and between the buttons of a message, and from the last message to the input.
$("lines").addEventListener("keydown", event => {
  if (event.key === "Escape") $("text").focus();
  const current = document.activeElement;
  if (event.altKey || !current.closest(".actions")) return;
  const answers = [...(shown?.list.querySelectorAll(".answer") ?? [])];
  const at = answers.indexOf(current.closest(".actions").firstElementChild);
  const next = {
    ArrowUp: () => answers[Math.max(0, at - 1)],
    ArrowDown: () => answers[at + 1] ?? $("text"),
    ArrowLeft: () => current.previousElementSibling ?? current,
    ArrowRight: () => current.nextElementSibling ?? current,
  }[event.key]?.();
  if (!next) return;
  next.focus();
  event.preventDefault();
});

let typingSentAt = 0, typingTimer = null, draftTimer = null;
$("text").addEventListener("input", () => {
  if (!shown) return;
  const room = shown;
  fitText();
  showHint();
  clearTimeout(draftTimer);
  if (!room.edited) draftTimer = setTimeout(() => { if (room === shown) saveDraft(room, $("text").value); }, 200);
  if ($("text").value.startsWith("/")) return;
  const sendTyping = isTyping => send({ type: "typing", room: room.name, isTyping });
  if (Date.now() - typingSentAt > 3000) { typingSentAt = Date.now(); sendTyping(true); }
  clearTimeout(typingTimer);
  typingTimer = setTimeout(() => { if (typingSentAt) { typingSentAt = 0; sendTyping(false); } }, 2000);
});
addEventListener("pagehide", () => { if (shown && !shown.edited) saveDraft(shown, $("text").value); });

function handleTyping(room, { user, isTyping }) {
  // The notification of a short message may arrive after it.
  const wroteAt = room.wroteAt.get(user) ?? 0;
  if (isTyping && Date.now() - wroteAt > 1500) room.typing.set(user, Date.now()); else room.typing.delete(user);
  showTyping();
}
function showTyping() {
  const now = Date.now();
  const who = shown ? [...shown.typing].filter(([, at]) => now - at < 6000).map(([user]) => user) : [];
  const say = who.length === 1 ? texts.types : texts.type;
  $("typing").textContent = who.length === 0 ? "" : say(who.slice(0, 3).join(", "));
}
setInterval(showTyping, 1000);
