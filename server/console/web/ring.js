// The ring as a figure: an arc for each node, proportional to its share of replicas and grouped by zone. It is hidden
// from screen readers, because the tables have the same data.

import { svg } from "./dom.js";

/** @typedef {import("./cluster.js").Member} Member */

const size = 280;
const middle = size / 2;

/**
 * @param {number} turn 0 to 1, clockwise from the top
 * @param {number} radius
 */
const at = (turn, radius) =>
  [Math.sin(2 * Math.PI * turn), -Math.cos(2 * Math.PI * turn)].map((x) => (middle + radius * x).toFixed(2)).join(" ");

/**
 * @param {number} from
 * @param {number} to
 * @param {number} radius
 */
function arc(from, to, radius) {
  const end = Math.min(to, from + 0.9999);
  return `M${at(from, radius)}A${radius} ${radius} 0 ${end - from > 0.5 ? 1 : 0} 1 ${at(end, radius)}`;
}

/**
 * The same arc the other way round.
 * @param {number} from
 * @param {number} to
 * @param {number} radius
 */
const back = (from, to, radius) =>
  `M${at(Math.min(to, from + 0.9999), radius)}A${radius} ${radius} 0 ${to - from > 0.5 ? 1 : 0} 0 ${at(from, radius)}`;

/**
 * A name along an arc, upright in the lower half as well.
 * @param {string} text
 * @param {number} from
 * @param {number} to
 * @param {string} id of the arc in the page
 */
function along(text, from, to, id) {
  const turn = (from + to) / 2;
  const below = turn > 0.25 && turn < 0.75;
  return [
    svg("path", { id, class: "way", d: below ? back(from, to, 125) : arc(from, to, 120) }),
    svg("text", { class: "zone-name" }, svg("textPath", { href: `#${id}`, startOffset: "50%" }, text)),
  ];
}

/**
 * The shortest names that tell nodes apart.
 * @param {Member[]} members
 * @returns {(m: Member) => string}
 */
export function names(members) {
  const hosts = new Set(members.map((m) => m.host));
  const port = (/** @type {Member} */ m) => m.address.slice(m.address.lastIndexOf(":"));
  if (hosts.size === 1) return port;
  if (hosts.size === members.length) return (m) => m.host;
  return (m) => m.address;
}

/**
 * @param {Member[]} members
 * @param {{ marks?: Map<string, string>, center: [string, string] }} options marks are put on nodes by their ids
 */
export function ring(members, { marks, center }) {
  const placed = members
    .filter((m) => m.replicates > 0)
    .sort((a, b) => a.zone.localeCompare(b.zone) || a.address.localeCompare(b.address, "en", { numeric: true }));
  const total = placed.reduce((n, m) => n + m.replicates, 0) || 1;
  const zones = new Set(placed.map((m) => m.zone));
  const name = names(placed);
  const gap = placed.length > 1 ? Math.min(0.006, 0.2 / placed.length) : 0;
  const parts = [];
  let turn = 0;
  /** @type {Map<string, [number, number]>} */
  const spans = new Map();
  for (const m of placed) {
    const end = turn + m.replicates / total;
    const center = (turn + end) / 2;
    const kind = !m.alive ? "away" : m.state === "member" ? "" : "moving";
    const mark = marks?.get(m.id);
    parts.push(
      svg("path", {
        class: `node ${kind} ${marks ? (mark ? "marked" : "dim") : ""}`,
        d: arc(turn + gap / 2, end - gap / 2, 86),
      }),
    );
    if (end - turn > 0.035) {
      const [x, y] = at(center, 86).split(" ");
      parts.push(svg("text", { x, y, class: "name" }, mark ?? name(m)));
    }
    const zone = spans.get(m.zone);
    spans.set(m.zone, [zone?.[0] ?? turn, end]);
    turn = end;
  }
  if (zones.size > 1) {
    for (const [zone, [from, to]] of spans) {
      parts.push(
        svg("path", { class: "zone", d: arc(from + gap, to - gap, 112) }),
        ...along(zone || "no zone", from, to, `zone-${[...spans.keys()].indexOf(zone)}`),
      );
    }
  }
  return svg(
    "svg",
    {
      viewBox: zones.size > 1 ? `0 0 ${size} ${size}` : `30 30 ${size - 60} ${size - 60}`,
      class: "ring",
      "aria-hidden": "true",
    },
    parts,
    svg("text", { x: middle, y: middle - 6, class: "center" }, center[0]),
    svg("text", { x: middle, y: middle + 16, class: "center-small" }, center[1]),
  );
}
