// ---- Users and rooms ----

function handlePresence(room, { users, whole }) {
  if (whole) room.people.clear();
  for (const { user, status } of users) {
    if (status === "offline") room.people.delete(user); else room.people.set(user, status);
  }
  if (room === shown || (shown && isDirect(shown))) showPeople();
}

// Nodes report presence only in rooms. So the status of a partner is that in a shared room, and otherwise unknown.
function peopleOf(room) {
  if (!isDirect(room)) return [...room.people];
  const partner = room.name.slice(1), own = me.user ?? "";
  const found = [...rooms.values()].flatMap(it => [...it.people]).find(([user]) => user.toLowerCase() === partner);
  const others = partner === own.toLowerCase() ? [] : [found ?? [partner, "elsewhere"]];
  return isOpen() ? [[own, "online"], ...others] : others;
}

// Replaces the items of a list. The focus stays on the same button.
function replaceItems(list, items) {
  const buttons = () => [...list.querySelectorAll("button")];
  const at = buttons().indexOf(document.activeElement);
  const name = document.activeElement?.dataset.name;
  list.replaceChildren(...items);
  if (at >= 0) (buttons().find(it => it.dataset.name === name) ?? buttons()[at] ?? $("text")).focus();
}

function showPeople() {
  const sorted = (shown ? peopleOf(shown) : []).sort(([a], [b]) => a.localeCompare(b)).slice(0, 500);
  replaceItems($("people"), sorted.map(([user, status]) => {
    const item = element("li", undefined, status);
    const button = buttonElement(undefined, () => { enter("@" + user); showPanel(); });
    button.append(element("bdi", user),
      status === "elsewhere" ? element("small", ` (${texts[status]})`)
        : element("span", ` (${texts[status]})`, "visually-hidden"));
    button.dataset.name = user;
    button.title = texts.talk(user);
    item.append(element("span", undefined, "dot"), button);
    return item;
  }));
}

function countElement(number) {
  const count = element("span", number, "count");
  count.setAttribute("aria-hidden", true);
  return count;
}

function showRooms() {
  replaceItems($("rooms"), [...rooms.values()].map(room => {
    const item = element("li");
    const button = buttonElement(undefined, () => { show(room); showPanel(); $("text").focus(); });
    button.append(element("bdi", room.name));
    button.setAttribute("aria-current", room === shown);
    button.dataset.name = room.name;
    if (room.unread) {
      // An @ shows that a message names the user.
      const number = (room.called && !isDirect(room) ? "@ " : "") + room.unread;
      button.append(" ", countElement(number), element("span", texts.unseen(room.unread), "visually-hidden"));
    }
    const close = buttonElement("×", () => { closeRoom(room); $("text").focus(); }, "close");
    close.setAttribute("aria-label", `${texts.leave} ${room.name}`);
    close.dataset.name = "× " + room.name;
    item.append(button, close);
    return item;
  }));
  const unread = [...rooms.values()].reduce((sum, room) => sum + room.unread, 0);
  document.title = `${unread ? `(${unread}) ` : ""}${shown?.name ?? ""} · archipel`;
  $("all-unread").hidden = unread === 0;
  $("all-unread").textContent = unread;
}

// The rooms and conversations that are not open, with a text for each.
const otherRooms = new Map();

function showOthers() {
  const others = [...otherRooms].filter(([name]) => !rooms.has(name)).slice(0, 500);
  replaceItems($("others"), others.map(([name, text]) => {
    const item = element("li");
    const button = buttonElement(undefined, () => { enter(name); showPanel(); });
    button.append(element("bdi", text));
    button.dataset.name = name;
    item.append(button);
    return item;
  }));
}

function handleRooms({ rooms: found, more }) {
  for (const { room, people } of found) otherRooms.set(room, people ? `${room} (${people})` : room);
  if (more && otherRooms.size < 500) send({ type: "rooms", after: found.at(-1).room });
  showOthers();
}

// Conversations with unread messages are opened, so that messages that arrived between two visits are not overlooked.
function handlePartners({ users, conversations = [] }) {
  // A node of an earlier version sends only the names.
  users.forEach(user => otherRooms.set("@" + user, "@" + user));
  for (const { room, sequence, seen } of conversations) {
    const read = Math.max(seen, loadSetting("read:" + room, 0));
    if (!rooms.has(room) && read !== sequence) openRoom(room, false);
  }
  showOthers();
}

function showTopic() {
  $("title").textContent = shown?.name ?? "";
  $("to").textContent = texts.to(shown?.name ?? "");
  $("topic").textContent = (shown?.isPrivate && !isDirect(shown) ? "🔒 " : "") + (shown?.topic ?? "");
  $("topic").title = shown?.topic ?? "";
}

function show(room) {
  const isOther = shown !== room;
  if (shown && isOther) {
    if (shown.edited) stopEdit(shown);
    saveDraft(shown, $("text").value);
    shown.list.hidden = true;
    shown.mark?.remove();
    shown.mark = null;
    shown.at = $("lines").scrollTop;
    showSearch(false);
  }
  shown = room;
  room.list.hidden = false;
  if (isOther) {
    $("text").value = room.draft;
    fitText();
    showHint();
    $("lines").scrollTop = room.isAtEnd ? $("lines").scrollHeight : room.at ?? 0;
  }
  saveSetting("shown", room.name);
  [showTopic, showQuoted, showPeople, markRead, showRooms, showTyping, showUnread].forEach(it => it());
}

// On a small screen, a list or the settings cover the messages. Without a name, nothing does.
function showPanel(name = "") {
  const panel = document.body.dataset.panel === name ? "" : name;
  document.body.dataset.panel = panel;
  for (const it of ["rooms", "people", "settings"]) $(it + "-toggle").setAttribute("aria-expanded", it === panel);
}
for (const it of ["rooms", "people", "settings"]) $(it + "-toggle").onclick = () => showPanel(it);

// ---- Notifications ----

// Private messages and messages that name the user are shown by the system while the page is not visible.
let wantsNotifications = loadSetting("notify", false);
const notifyState = () => {
  if (!("Notification" in window) || Notification.permission === "denied") return 2;
  return wantsNotifications && Notification.permission === "granted" ? 1 : 0;
};
const showNotify = () => { $("notify").textContent = texts.notify[notifyState()]; };

$("notify").onclick = async () => {
  if (notifyState() === 0) wantsNotifications = await Notification.requestPermission() === "granted";
  else if (notifyState() === 1) wantsNotifications = false;
  if (notifyState() === 2 && shown) addNotice(shown, texts.blocked);
  saveSetting("notify", wantsNotifications);
  showNotify();
};

function notify(room, line) {
  const isVisible = !document.hidden && document.hasFocus() && room === shown;
  if (isVisible || notifyState() !== 1 || !isForMe(room, line)) return;
  try {
    // A later message of the same room replaces the notification.
    const notification = new Notification(isDirect(room) ? line.user : `${line.user} · ${room.name}`,
      { body: line.content, tag: room.name, renotify: true });
    notification.onclick = () => { window.focus(); show(room); notification.close(); };
  } catch { /* some phones only allow notifications of a service worker */ }
}

// ---- Search ----

let search = { room: null, text: "", before: null };

function showSearch(isShown) {
  $("search").hidden = !isShown;
  $("found").hidden = true;
  $("found").replaceChildren();
  $("find").setAttribute("aria-expanded", isShown);
  if (isShown) $("query").focus();
}
$("find").onclick = () => showSearch($("search").hidden);
$("search").onsubmit = event => {
  event.preventDefault();
  const text = $("query").value.trim();
  if (!text || !shown) return;
  search = { room: shown.name, text, before: null };
  $("found").replaceChildren(element("li", texts.searching, "note"));
  $("found").hidden = false;
  send({ type: "search", room: shown.name, text });
};
$("search").onkeydown = event => { if (event.key === "Escape") { showSearch(false); $("text").focus(); } };

function handleFound(room, { text, messages, before }) {
  if (room !== shown || text !== search.text || $("search").hidden) return;
  const list = $("found");
  list.querySelectorAll(".note").forEach(it => it.remove());
  for (const line of messages) {
    const item = element("li");
    const button = buttonElement(undefined, () => jumpTo(room, line.sequence));
    const when = element("time", formatTime(new Date(line.timestamp), "short"));
    const content = element("span", `${line.user}: ${line.content}`);
    content.dir = "auto";
    button.append(when, " ", content);
    item.append(button);
    list.append(item);
  }
  const next = () => send({ type: "search", room: room.name, text, before });
  if (before && list.children.length === 0) {
    // A search reads a part of the room. It goes on until there is something to show.
    list.append(element("li", texts.searching, "note"));
    return next();
  }
  const note = element("li", list.children.length === 0 ? texts.none : undefined, "note");
  if (before) note.append(buttonElement(texts.more, next));
  if (before || list.children.length === 0) list.append(note);
}

// Shows a message, and loads the ones before it first if necessary.
function jumpTo(room, sequence) {
  room.jump = sequence;
  continueJump(room);
}

function continueJump(room) {
  if (!room.jump) return;
  const item = room.list.querySelector(`[data-sequence="${room.jump}"]`);
  if (!item && room.first > room.jump && requestEarlier(room, Math.min(1000, room.first - room.jump + 20))) return;
  room.jump = null;
  if (!item || room !== shown) return;
  room.isAtEnd = false;
  document.querySelectorAll(".sought").forEach(it => it.classList.remove("sought"));
  item.classList.add("sought");
  item.scrollIntoView({ block: "center" });
}
