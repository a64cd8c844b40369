// Command latencies from LATENCY HISTOGRAM. Its counts are cumulative, so an interval is the difference of two polls.

import { pairs } from "./api.js";

/** A cumulative histogram: the number of calls at or below each bound, in microseconds. */
/** @typedef {{ calls: number, bounds: Map<number, number> }} Histogram */

// Administrative commands, such as the console's own, are excluded from client latencies.
const administrative = new RegExp(
  "^(acl|auth|client|cluster|command|config|hello|hints|hotkeys|info|latency|memory|monitor|ping|quit|repair|ring|" +
    "select|slowlog)(\\||$)",
);

/**
 * @param {any} reply of LATENCY HISTOGRAM
 * @returns {Map<string, Histogram>}
 */
export function histograms(reply) {
  const out = new Map();
  for (const [name, value] of Object.entries(pairs(reply))) {
    if (administrative.test(name)) continue;
    const { calls, histogram_usec: counts } = pairs(value);
    const bounds = new Map();
    for (let i = 0; i + 1 < counts.length; i += 2) bounds.set(counts[i], counts[i + 1]);
    out.set(name, { calls, bounds });
  }
  return out;
}

/**
 * The cumulative count at a bound. Histograms omit empty buckets.
 * @param {Histogram | undefined} h
 * @param {number} bound
 */
function upTo(h, bound) {
  let sum = 0;
  for (const [b, n] of h?.bounds ?? []) if (b <= bound) sum = n;
  return sum;
}

/**
 * The difference from an earlier poll. A restarted node counts from 0.
 * @param {Histogram} now
 * @param {Histogram | undefined} before
 * @returns {Histogram}
 */
export function since(now, before) {
  if (!before || before.calls > now.calls) return now;
  const bounds = new Map();
  for (const [bound, n] of now.bounds) bounds.set(bound, n - upTo(before, bound));
  return { calls: now.calls - before.calls, bounds };
}

/**
 * @param {Histogram[]} all
 * @returns {Histogram}
 */
export function sum(all) {
  const sorted = [...new Set(all.flatMap((h) => [...h.bounds.keys()]))].sort((a, b) => a - b);
  return {
    calls: all.reduce((n, h) => n + h.calls, 0),
    bounds: new Map(sorted.map((bound) => [bound, all.reduce((n, h) => n + upTo(h, bound), 0)])),
  };
}

/**
 * A percentile in microseconds, or 0 without calls. Buckets are powers of two, so it may be up to twice the true value.
 * @param {Histogram} h
 * @param {number} part
 */
export function percentile(h, part) {
  if (h.calls <= 0) return 0;
  let last = 0;
  for (const [bound, n] of h.bounds) {
    last = bound;
    if (n >= h.calls * part) return bound;
  }
  return last;
}
