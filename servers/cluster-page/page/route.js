// The view and the selection are in the fragment of the URL, such as `#data?key=users/1`. So they can be shared, and
// the browser's history works.

/** @typedef {{ view: string, parameters: URLSearchParams }} Route */
/** @typedef {Record<string, string | number | null | undefined>} Selection */

const VIEWS = ["overview", "data", "metrics", "faults"];
/** @type {Set<(route: Route) => void>} */
const listeners = new Set();

/** @returns {Route} */
export function currentRoute() {
  const [name = "", ...query] = location.hash.slice(1).split("?");
  // `#panel` is another name of the data view.
  const view = name === "panel" ? "data" : VIEWS.includes(name) ? name : "overview";
  return { view, parameters: new URLSearchParams(query.join("?")) };
}

/**
 * The fragment for a view. Parameters without a value are left out.
 * @param {string} view
 * @param {Selection} selection
 */
export function hrefOf(view, selection = {}) {
  const query = Object.entries(selection)
    .filter(([, value]) => value !== null && value !== undefined)
    .map(([name, value]) => `${name}=${encodeURIComponent(String(value)).replace(/%2F|%3A/g, decodeURIComponent)}`);
  return query.length === 0 ? `#${view}` : `#${view}?${query.join("&")}`;
}

function publish() {
  const route = currentRoute();
  for (const listener of listeners) listener(route);
}

/**
 * Opens a fragment. If it is open already, it is shown anew.
 * @param {string} href
 */
export function navigate(href) {
  if (new URL(href, location.href).href === location.href) publish();
  else location.hash = href;
}

/**
 * Calls `listener` now, and whenever the fragment changes.
 * @param {(route: Route) => void} listener
 */
export function onRoute(listener) {
  listeners.add(listener);
  listener(currentRoute());
}

/**
 * Calls `listener` with each selection in the data view, until `owner` is removed from the page.
 * @param {Element} owner
 * @param {(parameters: URLSearchParams) => void} listener
 */
export function onSelection(owner, listener) {
  onRoute(({ view, parameters }) => {
    if (view === "data" && owner.isConnected) listener(parameters);
  });
}

addEventListener("hashchange", publish);
