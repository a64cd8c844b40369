// Numbers with their units, as people read them.

const integers = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });

/** @param {number} n */
export const count = (n) => integers.format(n);

/**
 * A rate or another number with about three digits.
 * @param {number} n
 */
export function brief(n) {
  if (n === 0) return "0";
  if (n < 10) return digits(n);
  if (n < 10_000) return count(n);
  if (n < 1e6) return `${(n / 1e3).toPrecision(3)} k`;
  return `${(n / 1e6).toPrecision(3)} M`;
}

/** @param {number} bytes */
export function size(bytes) {
  const units = ["B", "KB", "MB", "GB", "TB"];
  let unit = 0;
  while (bytes >= 1000 && unit < units.length - 1) {
    bytes /= 1024;
    unit++;
  }
  return `${unit === 0 || bytes >= 100 ? Math.round(bytes) : bytes.toFixed(1)} ${units[unit]}`;
}

/** @param {number} n */
const digits = (n) => (n < 9.95 ? n.toFixed(1).replace(/\.0$/, "") : String(Math.round(n)));

/** @param {number} micros */
export function latency(micros) {
  if (micros < 1000) return `${Math.round(micros)} µs`;
  return micros < 1e6 ? `${digits(micros / 1e3)} ms` : `${digits(micros / 1e6)} s`;
}

/** @param {number} seconds */
export function span(seconds) {
  if (seconds < 90) return `${Math.max(0, Math.round(seconds))} s`;
  if (seconds < 5400) return `${Math.round(seconds / 60)} min`;
  if (seconds < 48 * 3600) return `${Math.round(seconds / 3600)} h`;
  return `${Math.round(seconds / 86400)} d`;
}

/** @param {number} part */
export const percent = (part) => `${(100 * part).toFixed(part > 0 && part < 0.1 ? 1 : 0)} %`;

/**
 * A number of things.
 * @param {number} n
 * @param {string} thing
 */
export const many = (n, thing) => `${count(n)} ${thing}${n === 1 ? "" : "s"}`;

/** @param {string} id */
export const short = (id) => id.slice(0, 8);

/**
 * The time of day, in the browser's time zone.
 * @param {number} at Unix milliseconds
 */
export const clock = (at) => new Date(at).toTimeString().slice(0, 8);

/**
 * The date and time.
 * @param {number} at Unix milliseconds
 */
export function dateTime(at) {
  const d = new Date(at);
  const two = (/** @type {number} */ n) => String(n).padStart(2, "0");
  return `${d.getFullYear()}-${two(d.getMonth() + 1)}-${two(d.getDate())} ${clock(at)}`;
}
