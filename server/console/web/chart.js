// Line charts of the last few minutes.

import { h, svg } from "./dom.js";
import { span } from "./format.js";

const width = 300;
const height = 64;

/**
 * Rounds n up to 1, 2 or 5 times a power of ten.
 * @param {number} n
 */
function ceiling(n) {
  const unit = 10 ** Math.floor(Math.log10(Math.max(n, 1)));
  return [1, 2, 5, 10].map((f) => f * unit).find((limit) => limit >= n) ?? n;
}

/**
 * @param {{ title: string, now: string, detail?: string, times: number[], lines: { values: number[], kind: string }[],
 *   format: (n: number) => string, least: number }} of
 */
export function chart({ title, now, detail, times, lines, format, least }) {
  const top = ceiling(Math.max(least, ...lines.flatMap((l) => l.values)));
  const last = times.length - 1;
  const x = (/** @type {number} */ i) => (last > 0 ? (i / last) * width : width);
  const y = (/** @type {number} */ v) => height - (v / top) * (height - 2) - 1;
  const path = (/** @type {number[]} */ values) =>
    values.map((v, i) => `${i === 0 ? "M" : "L"}${x(i).toFixed(1)} ${y(v).toFixed(1)}`).join("");
  const seconds = last > 0 ? (times[last] - times[0]) / 1000 : 0;
  return h(
    "figure",
    { class: "chart" },
    h(
      "figcaption",
      null,
      h("span", { class: "title" }, title),
      h("strong", null, now),
      detail && h("span", { class: "detail" }, detail),
    ),
    h(
      "div",
      { class: "plot", "aria-hidden": "true" },
      svg(
        "svg",
        { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: "none" },
        lines.map((l) => [
          l.kind === "area" &&
            last > 0 &&
            svg("path", { class: "fill", d: `${path(l.values)}L${width} ${height}L0 ${height}Z` }),
          last > 0 && svg("path", { class: `line ${l.kind}`, d: path(l.values) }),
        ]),
      ),
      h("span", { class: "top" }, format(top)),
      h("span", { class: "from" }, last > 0 ? `${span(seconds)} ago` : "collecting"),
    ),
  );
}
