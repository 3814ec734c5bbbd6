// ---- Settings and elements ----

const $ = id => document.getElementById(id);
const loadSetting = (name, otherwise) => {
  try { return JSON.parse(localStorage.getItem(name)) ?? otherwise; } catch { return otherwise; }
};
const saveSetting = (name, value) => {
  try {
    if (value === undefined) localStorage.removeItem(name); else localStorage.setItem(name, JSON.stringify(value));
  } catch { /* private windows may refuse to store */ }
};
const hex = byte => byte.toString(16).padStart(2, "0");
const randomId = () => Array.from(crypto.getRandomValues(new Uint8Array(16)), hex).join("");
const element = (name, text, className) => {
  const made = document.createElement(name);
  if (text !== undefined) made.textContent = text;
  if (className) made.className = className;
  return made;
};
const buttonElement = (text, onclick, className) => {
  const button = element("button", text, className);
  button.type = "button";
  button.onclick = onclick;
  return button;
};

let language = loadSetting("language", navigator.language.startsWith("fr") ? "fr" : "en");
let theme = loadSetting("theme", 0);
let texts = TEXTS[language];
const me = { user: loadSetting("user", null), client: loadSetting("client", null) ?? randomId(),
  token: loadSetting("token", null), account: false };
saveSetting("client", me.client);
const isMe = user => user.toLowerCase() === me.user?.toLowerCase();
const rooms = new Map();
let shown = null;

// ---- The connection ----

let socket = null, node = "", latency = null, nodes = [location.host], nodeIndex = 0;
let attempts = 0, disconnectedAt = 0, nextAttemptAt = 0, timer = null, isLossAnnounced = false;

// For screen readers. New messages are announced here, because the list of messages is not a live region: all messages
// that are loaded would be read aloud.
const announceStatus = text => { $("status").textContent = text; };
function announceMessage(text) {
  const paragraph = element("p", text);
  $("log").append(paragraph);
  setTimeout(() => paragraph.remove(), 10000);
}

function connect() {
  clearTimeout(timer);
  [nextAttemptAt, hasResponse] = [0, true];
  const scheme = location.protocol === "https:" ? "wss" : "ws";
  const own = socket = new WebSocket(`${scheme}://${nodes[nodeIndex % nodes.length]}/`);
  own.onmessage = event => {
    if (own !== socket) return;
    hasResponse = true;
    handleMessage(JSON.parse(event.data));
  };
  own.onclose = () => { if (own === socket) reconnect(); };
  showConnection();
}

// Reconnects after a random delay, so that the clients of a failed node do not all come at once.
function reconnect(waitMs) {
  const own = socket;
  [socket, sent] = [null, null];
  own.close();
  [node, latency] = ["", null];
  disconnectedAt ||= Date.now();
  nodeIndex += 1;
  const most = Math.min(30000, 1000 * 2 ** attempts++);
  const wait = waitMs ?? (attempts === 1 ? Math.random() * 300 : Math.random() * most);
  nextAttemptAt = Date.now() + wait;
  timer = setTimeout(connect, wait);
  showConnection();
}

const isOpen = () => socket?.readyState === WebSocket.OPEN && node !== "";
const send = message => { if (socket?.readyState === WebSocket.OPEN) socket.send(JSON.stringify(message)); };

function showConnection() {
  const state = $("state");
  const isDisconnected = !isOpen() && disconnectedAt > 0;
  state.className = isDisconnected ? "disconnected" : "";
  const seconds = at => Math.max(0, Math.round(Math.abs(at - Date.now()) / 1000));
  state.textContent = isOpen() ? texts.connected(node, latency) :
    isDisconnected ? texts.cut(seconds(disconnectedAt), nextAttemptAt ? seconds(nextAttemptAt) : 0) : texts.connecting;
  if (document.activeElement === $("now") && !isDisconnected) $("text").focus();
  $("now").hidden = !isDisconnected;
  // A reconnect within a second is not worth an announcement.
  if (isDisconnected && !isLossAnnounced && Date.now() - disconnectedAt > 1000) {
    isLossAnnounced = true;
    announceStatus(texts.lost);
  }
}
$("now").onclick = () => { if (socket) reconnect(0); else connect(); };
setInterval(() => { if (!isOpen()) showConnection(); }, 1000);
// A node without power or network does not close its connections. The connection counts as lost if nothing has arrived
// since the last ping. The time does not matter, because in a hidden tab there may be a minute between two pings.
let pingedAt = 0, hasResponse = false;
setInterval(() => {
  if (!socket) return;
  if (!hasResponse) return reconnect();
  hasResponse = false;
  pingedAt = performance.now();
  send({ type: "ping" });
}, 10000);

const login = password => send({ type: "login", user: me.user, client: me.client, session, password,
  token: password ? undefined : me.token ?? undefined });

function handleConnected(data) {
  if (!socket.named) {
    // The node first assigns a nickname. A client that already has one logs in with it.
    socket.named = true;
    const others = (data.nodes ?? []).filter(address => address !== location.host);
    nodes = [location.host, ...others];
    me.user ??= data.user;
    return login();
  }
  node = data.node;
  if (isLossAnnounced) announceStatus(texts.back(node));
  [attempts, disconnectedAt, isLossAnnounced] = [0, 0, false];
  if (data.account && !me.account && isRegistering && shown) addNotice(shown, texts.registered);
  [me.user, me.account, isRegistering] = [data.user, data.account, false];
  saveSetting("user", me.user);
  if (data.token) saveSetting("token", me.token = data.token);
  [$("user").value, isRenaming] = [me.user, false];
  $("keep").hidden = me.account;
  pingedAt = performance.now();
  send({ type: "ping" });
  // A new connection has the status online.
  if (document.hidden) send({ type: "presence", status: "away" });
  rooms.forEach(joinRoom);
  otherRooms.clear();
  send({ type: "rooms", follow: true });
  send({ type: "partners" });
  showConnection();
  showPeople();
}

function handleMessage({ type, data }) {
  const room = data?.room === undefined ? undefined : rooms.get(data.room);
  switch (type) {
    case "connected": return handleConnected(data);
    case "pong": latency = Math.round(performance.now() - pingedAt); return showConnection();
    case "elsewhere": return reconnect(data.waitMs);
    case "error": return handleError(data);
    case "rooms": return handleRooms(data);
    case "opened": return handleRooms({ rooms: [data] });
    case "partners": return handlePartners(data);
    case "joined": return room && handleJoined(room, data);
    case "settings": return room && handleSettings(room, data);
    case "history": return data.asked ? room && addEarlier(room, data) : receiveMessages(room, data);
    case "message": return receiveMessages(room, data);
    case "found": return handleFound(room, data);
    case "bans": return room && addNotice(room, texts.banned(data.banned));
    case "presence": return room && handlePresence(room, data);
    case "typing": return room && handleTyping(room, data);
    case "ack": return handleAck(data);
    case "left": return room && data.reason && handleRemoved(room, texts.removed);
  }
}

function handleError({ code, status, message, room, serial: of }) {
  const waiting = outbox.find(it => it.message.serial === of);
  if (waiting) return handleRefusal(waiting, { code, status, message });
  // If this node cannot record the nickname, for example because its disk is full, another one may.
  if (status >= 500 && node === "") return reconnect();
  if (["taken", "who", "bad_name"].includes(code) && node === "") {
    // The nickname belongs to somebody else now, or looks like one that does.
    const like = code === "bad_name" ? "guest" : me.user ?? "guest";
    [me.user, me.token] = [like.slice(0, 27) + "_" + randomId().slice(0, 4), null];
    login();
  }
  // The field shows the nickname that is in use, not one that was refused.
  if (isRenaming) $("user").value = me.user;
  isRenaming = false;
  const target = rooms.get(room) ?? shown;
  if (!target) return;
  const isKeptOut = ["banned", "private", "key", "room_full"].includes(code);
  if (isKeptOut && !target.isJoined) handleRemoved(target, message, code === "key");
  else addNotice(target, message);
}
