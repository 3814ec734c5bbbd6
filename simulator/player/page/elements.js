// Creates HTML and SVG elements from a name, attributes and children. The page needs no framework beyond this.

const addContent = (node, attributes, children) => {
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) node.addEventListener(name.slice(2), value);
    else if (value === true) node.setAttribute(name, "");
    else if (value !== false && value !== null && value !== undefined) node.setAttribute(name, value);
  }
  node.append(...children.filter((child) => child !== null));
  return node;
};

export const element = (tag, attributes = {}, ...children) =>
  addContent(document.createElement(tag), attributes, children);

export const svgElement = (tag, attributes = {}, ...children) =>
  addContent(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

export const button = (label, onclick, attributes = {}) =>
  element("button", { type: "button", onclick, ...attributes }, label);

/** A handler of keys that acts on Enter. The key must not also press the first button of a dialog that it opens. */
export const onEnter = (act) => (event) => {
  if (event.key !== "Enter") return;
  event.preventDefault();
  act();
};
