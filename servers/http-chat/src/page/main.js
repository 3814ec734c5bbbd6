// ---- Name, language and start ----

let isRegistering = false, isRenaming = false;

$("open").onsubmit = event => {
  event.preventDefault();
  const name = $("room").value.trim();
  $("room").value = "";
  if (!name) return;
  enter(name);
  showPanel();
};
$("name").onsubmit = event => {
  event.preventDefault();
  const password = $("password").value || undefined;
  $("password").value = "";
  isRenaming = true;
  send({ type: "login", user: $("user").value.trim(), client: me.client, session, password });
  showPanel();
};
$("keep").onclick = () => {
  const password = prompt(texts.choose);
  if (!password) return;
  isRegistering = true;
  send({ type: "register", password });
};
document.addEventListener("keydown", event => {
  if (!event.altKey || !["ArrowUp", "ArrowDown"].includes(event.key)) return;
  const all = [...rooms.values()];
  show(all[(all.indexOf(shown) + (event.key === "ArrowUp" ? all.length - 1 : 1)) % all.length]);
  announceStatus(shown.name);
  event.preventDefault();
});

function applyLanguage() {
  texts = TEXTS[language];
  document.documentElement.lang = language;
  document.documentElement.dataset.theme = ["", "light", "dark"][theme];
  document.querySelectorAll("[data-i18n]").forEach(it => { it.textContent = texts[it.dataset.i18n]; });
  document.querySelectorAll("[data-i18n-placeholder]").forEach(it => {
    it.placeholder = texts[it.dataset.i18nPlaceholder];
  });
  document.querySelectorAll("[data-i18n-label]").forEach(it => {
    it.setAttribute("aria-label", texts[it.dataset.i18nLabel]);
  });
  $("language").textContent = texts.other;
  $("language").lang = language === "en" ? "fr" : "en";
  $("theme").textContent = texts.theme[theme];
  rooms.forEach(translateMessages);
  [showNotify, showConnection, showRooms, showPeople, showTopic].forEach(it => it());
}
$("language").onclick = () => { saveSetting("language", language = language === "en" ? "fr" : "en"); applyLanguage(); };
$("theme").onclick = () => { saveSetting("theme", theme = (theme + 1) % 3); applyLanguage(); };

applyLanguage();
loadSetting("rooms", ["general"]).forEach(name => openRoom(name, false));
restoreOutbox();
show(rooms.get(loadSetting("shown", "general")) ?? rooms.values().next().value ?? openRoom("general"));
connect();
