// ---- Rooms and their messages ----

const isDirect = room => room.name.startsWith("@");

function openRoom(name, isShown = true) {
  name = name.startsWith("@") ? "@" + name.slice(1).toLowerCase() : name.replace(/^#/, "").toLowerCase();
  let room = rooms.get(name);
  if (!room) {
    const list = element("ol");
    list.hidden = true;
    $("lines").append(list);
    room = { name, list, epoch: null, last: 0, first: 0, topic: "", role: "guest", people: new Map(), typing: new Map(),
      wroteAt: new Map(),
      waiting: new Map(), acknowledged: new Map(), draft: loadSetting("draft:" + name, ""), quoted: null, edited: null,
      isAtEnd: true, unread: 0, called: false,
      key: loadSetting("key:" + name, undefined), read: loadSetting("read:" + name, 0), mark: null, isRemoved: false };
    rooms.set(name, room);
    saveRooms();
    showOthers();
    if (isOpen()) joinRoom(room);
  }
  if (isShown) show(room); else showRooms();
  return room;
}

// A room from which the user was removed is not joined again with the next visit.
const saveRooms = () => {
  saveSetting("rooms", [...rooms.values()].filter(room => !room.isRemoved).map(room => room.name));
};

// Opens a room, ready for typing.
function enter(name) {
  openRoom(name);
  $("text").focus();
}

function closeRoom(room) {
  send({ type: "leave", room: room.name });
  room.waiting.forEach(forget);
  saveDraft(room, "");
  saveSetting("key:" + room.name);
  rooms.delete(room.name);
  room.list.remove();
  saveRooms();
  if (shown === room) show(rooms.values().next().value ?? openRoom("general"));
  showRooms();
  showOthers();
}

function joinRoom(room) {
  room.isJoined = false;
  if (room.isRemoved) return;
  send({ type: "join", room: room.name, since: room.epoch ? room.last : undefined, epoch: room.epoch ?? undefined,
    sinceTimestamp: room.lastAt, key: room.key });
}

function handleJoined(room, data) {
  const isFirst = room.epoch === null;
  if (!isFirst && (room.epoch !== data.epoch || !data.recovered) && room.last > 0) {
    // Unless deleted messages explain the gap, it is another room, even if a new cluster has given it the same epoch.
    const isSameRoom = room.epoch === data.epoch && data.first > room.last + 1;
    if (isSameRoom) hideBefore(room, data.first); else forgetMessages(room);
    addNotice(room, texts.gone);
  }
  Object.assign(room, { isJoined: true, epoch: data.epoch, isRemoved: false });
  room.read = Math.max(room.read, data.seen);
  if (room.read > data.sequence) room.read = 0;
  // Somebody who joins a room for the first time has missed nothing there.
  if (isFirst && room.read === 0 && !isDirect(room)) room.read = data.sequence;
  handleSettings(room, data);
  sendNext();
}

function handleSettings(room, data) {
  Object.assign(room, { topic: data.topic, role: data.role, isPrivate: data.private, firstStored: data.first });
  if (hideBefore(room, data.first)) addNotice(room, texts.cleared);
  showTopic();
}

// The room is another one of the same name: its messages have the numbers of earlier ones.
function forgetMessages(room) {
  updateList(room, () => room.list.querySelectorAll(".message:not(.unsent), .note, .day").forEach(it => it.remove()));
  Object.assign(room, { last: 0, lastAt: undefined, first: 0, mark: null, read: 0, unread: 0, called: false });
  saveSetting("read:" + room.name);
  room.acknowledged.forEach(it => it.node?.remove());
  room.acknowledged.clear();
  setQuoted(room, null, false);
}

// Removes messages that the cluster has deleted. Returns true if there were any.
function hideBefore(room, first) {
  const old = [...room.list.querySelectorAll("[data-sequence]")].filter(it => Number(it.dataset.sequence) < first);
  if (old.length === 0) return false;
  updateList(room, () => {
    old.forEach(it => it.remove());
    room.mark?.remove();
    room.mark = null;
    separateFirst(room);
  });
  room.first = first;
  if (room.quoted?.sequence < first) setQuoted(room, null, false);
  if (room.last < first) [room.unread, room.called] = [0, false];
  showRooms();
  return true;
}

function handleRemoved(room, why, needsKey = false) {
  Object.assign(room, { isJoined: false, isRemoved: true });
  room.people.clear();
  saveRooms();
  const note = addNotice(room, why + " ");
  note.append(buttonElement(needsKey ? texts.giveKey : texts.rejoin, () => {
    if (needsKey) {
      const key = prompt(texts.key(room.name));
      if (!key) return;
      saveSetting("key:" + room.name, room.key = key);
    }
    note.remove();
    room.isRemoved = false;
    saveRooms();
    joinRoom(room);
    $("text").focus();
  }));
  if (room === shown) showPeople();
}

// All changes of the list go through this function. It keeps the scroll position: at the end if the list was there,
// otherwise at the same message. Many messages are added with one call, because it computes the layout.
function updateList(room, edit) {
  const view = $("lines");
  if (room !== shown) return edit();
  const top = view.getBoundingClientRect().top;
  const anchor = room.isAtEnd ? null : [...room.list.children].find(it => it.getBoundingClientRect().bottom > top);
  const before = anchor?.getBoundingClientRect().top;
  edit();
  if (room.isAtEnd) view.scrollTop = view.scrollHeight;
  else if (anchor?.isConnected) view.scrollTop += anchor.getBoundingClientRect().top - before;
  showUnread();
}

$("lines").addEventListener("scroll", () => {
  const view = $("lines");
  if (!shown) return;
  shown.isAtEnd = view.scrollHeight - view.scrollTop - view.clientHeight < 30;
  if (view.scrollTop < 60) requestEarlier(shown);
  markRead();
});
// Stay at the end when the window's size changes.
new ResizeObserver(() => { if (shown?.isAtEnd) updateList(shown, () => {}); }).observe($("lines"));
document.addEventListener("visibilitychange", () => {
  if (isOpen()) send({ type: "presence", status: document.hidden ? "away" : "online" });
  markRead();
});

// Messages count as read when the window is visible and the list is at its end.
function markRead() {
  if (!shown || document.hidden || !shown.isAtEnd) return;
  if (shown.unread > 0 || shown.read < shown.last) {
    [shown.unread, shown.called, shown.read] = [0, false, shown.last];
    saveSetting("read:" + shown.name, shown.last);
    if (me.account) send({ type: "seen", room: shown.name, sequence: shown.last });
    showRooms();
  }
  showUnread();
}

function showUnread() {
  const newer = $("newer");
  newer.hidden = !shown || shown.isAtEnd || shown.unread === 0;
  newer.textContent = shown ? texts.newer(shown.unread) : "";
}
$("newer").onclick = () => { shown.isAtEnd = true; updateList(shown, () => {}); markRead(); $("text").focus(); };

// Handles one new message, or several earlier ones.
function receiveMessages(room, data) {
  // A direct message opens its conversation. Any other unknown room was closed a moment ago.
  if (!room && data.room.startsWith("@")) openRoom(data.room, false);
  // Messages that arrive before the response to `join` are sent again after it, with the earlier ones.
  if (!room?.isJoined) return;
  if (data.messages) addMissed(room, data); else addMessages(room, [data]);
  const last = data.messages?.at(-1) ?? data;
  if (!data.messages && !isMe(data.user)) {
    if (room === shown) announceMessage(plainText(last));
    notify(room, last);
  }
}

// Adds earlier messages. After a reconnect their number is announced; the first ones of a room are not, unless they
// arrived since the last visit.
function addMissed(room, data) {
  const isFirst = room.last === 0;
  if (!isFirst && room.epoch === data.epoch && data.first > room.last + 1) addNotice(room, texts.gone);
  const missed = data.messages.filter(line => !isMe(line.user) && line.sequence > room.last && !line.edits);
  // The first page has only the latest messages.
  if (isFirst && data.messages.length > 0 && room.read > 0) {
    room.unread += Math.max(0, data.messages[0].sequence - 1 - Math.max(room.read, data.first - 1));
  }
  addMessages(room, data.messages, isFirst);
  if (isFirst && room !== shown && room.unread > 0) announceStatus(texts.unseenIn(room.unread, room.name));
  if (!isFirst && missed.length > 0 && room === shown) announceMessage(texts.unseen(missed.length));
  if (room.unread > 0 && missed.length > 0) {
    notify(room, missed.findLast(line => isForMe(room, line)) ?? missed.at(-1));
  }
}

function addMessages(room, lines, isFirst = false) {
  updateList(room, () => {
    lines.forEach(line => addMessage(room, line, isFirst));
    // Limit the list. Older messages can be loaded again.
    while (room.isAtEnd && room.list.children.length > 1500) room.list.firstElementChild.remove();
    separateFirst(room);
    const first = room.list.querySelector("[data-sequence]")?.dataset.sequence;
    room.first = Number(first ?? (room.first || lines[0]?.sequence || 0));
  });
  markRead();
  showRooms();
  showTyping();
}

// `isFirst` is true for the messages that are loaded with the page.
function addMessage(room, line, isFirst) {
  const epoch = line.id.split("-")[0];
  if (room.epoch !== epoch) {
    forgetMessages(room);
    room.epoch = epoch;
  }
  if (line.sequence <= room.last) return;
  [room.last, room.lastAt] = [line.sequence, line.timestamp];
  room.typing.delete(line.user);
  room.wroteAt.set(line.user, Date.now());
  room.acknowledged.get(line.sequence)?.node?.remove();
  room.acknowledged.delete(line.sequence);
  if (line.edits) return changeMessage(room, line);
  if (line.kind === "topic") { room.topic = line.content; showTopic(); }
  // Whoever has written in a room, on any device, has read what came before.
  if (isMe(line.user)) [room.unread, room.called] = [0, false];
  const isUnread = !isMe(line.user) && line.sequence > room.read;
  const isSeen = room === shown && !document.hidden && room.isAtEnd && !isFirst;
  if (isUnread && room.read > 0 && !room.mark && !isSeen) {
    room.mark = element("li", texts.since, "mark");
    insertMessage(room, room.mark);
  }
  insertMessage(room, messageElement(room, line));
  if (isUnread && (room !== shown || document.hidden || !room.isAtEnd)) {
    room.unread += 1;
    room.called ||= isForMe(room, line);
  }
}

// Messages that are not acknowledged yet stay below all others. The first message of a day follows its date.
function insertMessage(room, node) {
  const pending = [...room.acknowledged.values(), ...room.waiting.values()].find(it => it.node?.isConnected)?.node;
  const before = pending ?? null;
  if (node.dataset.day) {
    let previous = before ? before.previousElementSibling : room.list.lastElementChild;
    while (previous && !previous.dataset.day) previous = previous.previousElementSibling;
    if (previous?.dataset.day !== node.dataset.day) room.list.insertBefore(dayElement(node.dataset.day), before);
  }
  room.list.insertBefore(node, before);
}

// The list begins with a date, also after messages were removed from its beginning.
function separateFirst(room) {
  const first = room.list.querySelector("[data-day]");
  if (first && !first.matches(".day")) first.before(dayElement(first.dataset.day));
  // A date without messages is left over.
  room.list.querySelectorAll(".day").forEach(day => {
    const next = day.nextElementSibling;
    if (!next || next.matches(".day")) day.remove();
  });
}

function requestEarlier(room, limit = 100) {
  if (room.isLoadingEarlier || room.first <= (room.firstStored ?? 1) || !isOpen()) return false;
  room.isLoadingEarlier = true;
  send({ type: "history", room: room.name, before: room.first, limit });
  return true;
}

function addEarlier(room, data) {
  room.isLoadingEarlier = false;
  const lines = data.messages.filter(line => line.sequence < room.first);
  if (data.epoch !== room.epoch || lines.length === 0) { room.firstStored = room.first; return continueJump(room); }
  updateList(room, () => {
    const rest = room.list.firstChild;
    let day = "";
    for (const line of lines.filter(line => !line.edits)) {
      const node = messageElement(room, line);
      if (node.dataset.day !== day) room.list.insertBefore(dayElement(day = node.dataset.day), rest);
      room.list.insertBefore(node, rest);
    }
    // The messages that were there begin with the same day.
    if (rest?.matches?.(".day") && rest.dataset.day === day) rest.remove();
    room.first = lines[0].sequence;
  });
  continueJump(room);
}

function addNotice(room, text) {
  const note = element("li", text, "note");
  note.dir = "auto";
  updateList(room, () => insertMessage(room, note));
  if (room === shown) announceMessage(text);
  return note;
}
