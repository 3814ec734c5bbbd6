// The types of simulator/player/page/elements.js, which the program serves beside this page.

type Attributes = Record<string, string | number | boolean | ((event: Event) => void)>;

export function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  attributes?: Attributes,
  ...children: (Node | string | null)[]
): HTMLElementTagNameMap[Tag];

export function button(label: string, onclick: () => void, attributes?: Attributes): HTMLButtonElement;

export function svgElement(tag: string, attributes?: Attributes, ...children: (Node | string | null)[]): SVGElement;
