// The Overview page: the cluster's health, and what to do about problems.

import { chart } from "./chart.js";
import { h } from "./dom.js";
import { findings } from "./findings.js";
import { brief, count, latency, many, percent, size, span } from "./format.js";
import { percentile, sum } from "./latency.js";
import { facts, state, table } from "./parts.js";
import { ring } from "./ring.js";

/** @typedef {import("./cluster.js").Cluster} Cluster */
/** @typedef {import("./cluster.js").Member} Member */

/**
 * @param {import("./main.js").App} app
 * @returns {import("./main.js").Page}
 */
export function overview(app) {
  return {
    title: "Overview",
    draw: () => (app.cluster.known ? page(app.cluster) : h("p", { class: "empty" }, "Loading…")),
  };
}

/** @param {Cluster} c */
function headline(c) {
  if (c.unreachable) return "This is the last known state.";
  if (c.self?.state === "removed") return "This node is not part of the cluster.";
  if (!c.serves) return "Too few nodes are left for a quorum.";
  return c.without > 0 ? "Some keys are served by fallbacks." : "Every key can be read and written.";
}

/** @param {Cluster} c */
function page(c) {
  const found = findings(c);
  const members = c.members.filter((m) => m.state !== "removed");
  const alive = members.filter((m) => m.alive).length;
  const about = c.self?.info ?? {};
  return [
    h(
      "div",
      { class: "split" },
      h(
        "div",
        null,
        h("h1", null, headline(c)),
        h(
          "p",
          { class: "lead" },
          `${alive} of ${many(members.length, "node")} reachable. Each key has ${about.replicas ?? "?"} replicas; ` +
            `a read needs ${about.read_quorum ?? "?"} and a write ${about.write_quorum ?? "?"}.`,
        ),
        found.map((f) =>
          h(
            "section",
            { class: `finding ${f.level}` },
            h("h2", null, f.what),
            h("p", null, f.means, " ", f.todo, " ", f.link && h("a", { href: f.link[0] }, f.link[1])),
          ),
        ),
        charts(c),
      ),
      h("div", { class: "beside" }, ring(members, { center: [`${alive} / ${members.length}`, "nodes reachable"] })),
    ),
    h("h2", null, "Nodes"),
    nodes(members),
  ];
}

/** @param {Cluster} c */
function charts(c) {
  const now = c.history.at(-1);
  if (!now) return null;
  const times = c.history.map((m) => m.at);
  const refused = c.history.some((m) => m.errors > 0);
  const all = (/** @type {string} */ field) => c.members.reduce((n, m) => n + Number(m.info?.[field] ?? 0), 0);
  return [
    h(
      "div",
      { class: "charts" },
      chart({
        title: "Commands per second",
        now: brief(now.rate),
        detail: now.errors > 0 ? `${brief(now.errors)} failed` : "no quorum errors",
        times,
        lines: [
          { values: c.history.map((m) => m.rate), kind: "area" },
          ...(refused ? [{ values: c.history.map((m) => m.errors), kind: "bad" }] : []),
        ],
        format: brief,
        least: 10,
      }),
      !c.rights.latency
        ? h("p", { class: "empty" }, "Latencies need permission to run LATENCY HISTOGRAM.")
        : chart({
            title: "p99 latency",
            now: now.p99 ? latency(now.p99) : "–",
            detail: now.p50 ? `p50 ${latency(now.p50)}` : "no commands",
            times,
            lines: [
              { values: c.history.map((m) => m.p99), kind: "area" },
              { values: c.history.map((m) => m.p50), kind: "second" },
            ],
            format: latency,
            least: 1000,
          }),
    ),
    facts([
      ["Clients", count(all("connected_clients"))],
      ["Memory", size(all("used_memory"))],
      ["On disk", size(all("disk_bytes"))],
      ["Pending hints", size(c.members.reduce((n, m) => n + m.hintBytes, 0))],
    ]),
  ];
}

/** @param {Member[]} members */
function nodes(members) {
  const copies = members.reduce((n, m) => n + m.replicates, 0) || 1;
  const number = (/** @type {string} */ name) => ({ name, number: true });
  const zones = members.some((m) => m.zone);
  return table(
    "Nodes of the cluster",
    [
      "Node",
      "State",
      ...(zones ? ["Zone"] : []),
      number("Share"),
      number("Commands/s"),
      number("p99"),
      number("Clients"),
      number("Memory"),
      number("Disk"),
      number("Hints"),
      number("Uptime"),
      "Version",
    ],
    members.map((m) => {
      const own = (/** @type {string} */ field, /** @type {(n: number) => string} */ format) =>
        m.info ? format(Number(m.info[field])) : "–";
      const slow = percentile(sum([...m.recent.values()]), 0.99);
      return {
        key: m.id,
        class: m.alive ? "" : "away",
        cells: [
          h("span", { title: m.id }, m.address),
          condition(m),
          ...(zones ? [m.zone || "–"] : []),
          percent(m.replicates / copies),
          m.info ? brief(m.rate) : "–",
          slow ? latency(slow) : "–",
          own("connected_clients", count),
          own("used_memory", size),
          own("disk_bytes", size),
          m.hintBytes ? size(m.hintBytes) : "–",
          own("uptime_in_seconds", span),
          m.version,
        ],
      };
    }),
  );
}

/** @param {Member} m */
export function condition(m) {
  if (!m.alive) return state("bad", "down");
  if (m.error && !m.info && !/version is older/.test(m.error)) return state("warn", "unresponsive");
  return m.state === "member" ? state("ok", "up") : state("note", m.state);
}
