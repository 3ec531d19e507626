// Figures as people read them. An unknown figure is a dash.

/** @typedef {(value: number | null) => string} Format */

/** @param {(value: number) => string} format @returns {Format} */
const orDash = (format) => (value) => value === null || Number.isNaN(value) ? '–' : format(value);

/** @param {number} value */
const rounded = (value) => String(Number(value.toPrecision(value < 1000 ? 3 : 4)));

/** @param {number} step @param {string[]} units */
const scaled = (step, units) => orDash((value) => {
  let unit = 0;
  for (; value >= step && unit < units.length - 1; unit++) value /= step;
  return rounded(value) + units[unit];
});

export const count = orDash((value) => Math.round(value).toLocaleString('en-US'));
export const compact = scaled(1000, ['', 'k', 'M', 'G']);
export const size = scaled(1024, [' B', ' KiB', ' MiB', ' GiB', ' TiB']);
export const nanoseconds = scaled(1000, [' ns', ' µs', ' ms', ' s']);
export const percent = orDash((ratio) => `${Number((100 * ratio).toFixed(1))}%`);

export const decimal = orDash((value) => {
  const magnitude = Math.abs(value);
  if (magnitude >= 1e15 || (magnitude > 0 && magnitude < 1e-4)) return Number(value.toPrecision(6)).toExponential();
  return magnitude >= 1e5 ? count(value) : value.toLocaleString('en-US', {maximumSignificantDigits: 6});
});

export const seconds = orDash((value) => {
  const s = Math.round(value);
  if (s < 60) return `${s}s`;
  if (s < 3600) return `${Math.floor(s / 60)}m ${s % 60}s`;
  if (s < 86400) return `${Math.floor(s / 3600)}h ${Math.floor(s / 60) % 60}m`;
  return `${Math.floor(s / 86400)}d ${Math.floor(s / 3600) % 24}h`;
});

/**
 * The local time of day.
 * @param {number} ms
 */
export const clock = (ms) => new Date(ms).toLocaleTimeString('en-GB');

/**
 * The time of day, with the date unless it is today.
 * @param {number} ms
 */
export function moment(ms) {
  const date = new Date(ms);
  if (date.toDateString() === new Date().toDateString()) return clock(ms);
  return `${date.toLocaleDateString('en-GB', {day: 'numeric', month: 'short'})} ${clock(ms)}`;
}

/** @param {number} number @param {string} noun */
export const plural = (number, noun) => `${count(number)} ${noun}${number === 1 ? '' : 's'}`;
