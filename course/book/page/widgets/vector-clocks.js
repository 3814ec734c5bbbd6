// The diagram of space-time.js, with vector timestamps.

(() => {
  /** @type {Record<string, (place: HTMLElement, language: string, clock?: string) => void>} */
  const widgets = Reflect.get(window, "archipelWidgets");
  widgets["vector-clocks"] = (place, language) => widgets["space-time"](place, language, "vector");
})();
