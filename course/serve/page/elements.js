// The player's functions that create elements. Their module has no types, so this page imports them through this one.

import * as untyped from "../../../simulator/player/page/elements.js";

/** @typedef {Record<string, string | number | boolean | ((event: Event) => void)>} Attributes */
/** @typedef {Node | string | null} Child */

/**
 * @type {<Tag extends keyof HTMLElementTagNameMap>(tag: Tag, attributes?: Attributes, ...children: Child[])
 *   => HTMLElementTagNameMap[Tag]}
 */
export const element = untyped.element;

/** @type {(label: string, onclick: () => void, attributes?: Attributes) => HTMLButtonElement} */
export const button = untyped.button;
