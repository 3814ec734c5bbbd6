// What the page's modules use of a browser while they load: the settings, the language, and an element for errors.
// Import it before them.

Object.assign(globalThis, {
  fetch: async () => Response.json({ language: "en", ports: [] }),
  location: new URL("http://localhost/page/"),
  window: { archipelHeader: { language: () => "en" } },
  document: { createElement: () => ({ setAttribute() {}, append() {} }) },
  addEventListener() {},
});

const { record } = await import("../../page/history.js");
record.names = ["n0", "n1", "n2", "n3"];
