// The units of metrics: how a value is written, and where the ticks of its axis are.

/**
 * `base` is the size of the next larger unit, and `stepMin` the smallest distance between two ticks.
 * @typedef {{ format: (value: number) => string, base: number, stepMin: number }} Unit
 */

/** @param {number} value */
const rounded = (value) => Number(value.toPrecision(value >= 1000 ? 4 : 3));

/**
 * Writes a value in the largest of `names` that fits.
 * @param {number} base
 * @param {string[]} names
 * @returns {(value: number) => string}
 */
const scaled = (base, names) => (value) => {
  const power = Math.max(0, names.findLastIndex((_, index) => value >= base ** index));
  return `${rounded(value / base ** power)}${names[power]}`;
};

/** @type {Unit} */
export const COUNT = { format: scaled(1000, ["", "k", "M", "G"]), base: 1000, stepMin: 1 };
/** @type {Unit} */
export const PER_SECOND = { ...COUNT, format: (value) => `${COUNT.format(value)}/s` };
/** @type {Unit} */
export const MICROSECONDS = { ...COUNT, format: scaled(1000, [" µs", " ms", " s"]) };
/** @type {Unit} */
export const BYTES = { format: scaled(1024, [" B", " KiB", " MiB", " GiB", " TiB", " PiB"]), base: 1024, stepMin: 1 };
/** @type {Unit} */
export const PERMILLE = { format: (value) => `${rounded(value / 10)}%`, base: 1000, stepMin: 10 };

/**
 * Round values from zero up to at least `highest`, with at most four steps.
 * @param {number} highest
 * @param {Unit} unit
 */
export function ticksUpTo(highest, { base, stepMin }) {
  const wanted = Math.max(stepMin, highest / 4);
  let size = 1;
  while (size * base < wanted * 2) size *= base;
  const step = size * ([1, 2, 5, 10, 20, 50, 100, 200, 500, base].find((factor) => factor * size >= wanted) ?? base);
  return Array.from({ length: Math.max(1, Math.ceil(highest / step)) + 1 }, (_, index) => index * step);
}
