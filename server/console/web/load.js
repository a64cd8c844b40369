// The Load page: command latencies, hot keys and the slow log.

import { ask, may, pairs, run } from "./api.js";
import { quoted, textOf } from "./bytes.js";
import { h } from "./dom.js";
import { brief, count, latency, percent, span } from "./format.js";
import { percentile, sum } from "./latency.js";
import { button, confirm, table, user } from "./parts.js";

/** @typedef {{ key: string, db: number, reads: number, writes: number, node: string }} Hot */
/**
 * @typedef {{ id: string, at: number, micros: number, args: string[], client: string, name: string, node: string
 *   }} Slow
 */

const number = (/** @type {string} */ name) => ({ name, number: true });

/** How many slow commands are shown at first. */
const few = 20;

/**
 * @param {import("./main.js").App} app
 * @returns {import("./main.js").Page}
 */
export function load(app) {
  /** @type {Hot[]} */
  let hot = [];
  /** @type {Slow[]} */
  let slow = [];
  let uses = 0;
  let [maySample, mayLog, mayReset] = [false, false, false];
  let order = "latest";
  let shown = few;

  async function poll() {
    const nodes = app.cluster.members.filter((m) => m.alive && m.state !== "removed");
    if (nodes.length === 0) return;
    const commands = [...(maySample ? [["HOTKEYS", 30]] : []), ...(mayLog ? [["SLOWLOG", "GET", 50]] : [])];
    const answers = commands.length > 0 ? await ask(nodes.map((m) => ({ node: m.id, timeout: 1500, commands }))) : [];
    hot = [];
    slow = [];
    uses = 0;
    answers.forEach((answer, i) => {
      const replies = [...(answer.replies ?? [])];
      const [sample, log] = [maySample && replies.shift(), mayLog && replies.shift()];
      if (Array.isArray(sample)) {
        const s = pairs(sample);
        const rate = (1000 * s.sample) / Math.max(1, s.milliseconds);
        uses += s.uses * rate;
        hot.push(
          ...s.keys.map((/** @type {[string, number, number, number]} */ [key, db, reads, writes]) => ({
            key,
            db,
            reads: reads * rate,
            writes: writes * rate,
            node: nodes[i].address,
          })),
        );
      }
      if (Array.isArray(log))
        slow.push(
          ...log.map(([id, at, micros, args, client, name]) => ({
            id: `${nodes[i].id}/${id}`,
            at,
            micros,
            args,
            client,
            name,
            node: nodes[i].address,
          })),
        );
    });
    hot.sort((a, b) => b.reads + b.writes - a.reads - a.writes);
    slow = slow.filter((s) => s.name !== "console");
  }

  function commands() {
    /** @type {Map<string, import("./latency.js").Histogram[]>} */
    const by = new Map();
    for (const m of app.cluster.members) for (const [name, of] of m.recent) by.set(name, [...(by.get(name) ?? []), of]);
    const all = [...by].map(([name, parts]) => ({ name, h: sum(parts) })).sort((a, b) => b.h.calls - a.h.calls);
    const total = sum(all.map((c) => c.h)).calls;
    const rate = app.cluster.members.reduce((n, m) => n + m.rate, 0);
    return table(
      "Commands of the last seconds",
      ["Command", number("Calls/s"), number("Share"), number("p50"), number("p99"), number("Max")],
      all.map(({ name, h: of }) => ({
        key: name,
        cells: [
          name.replace("|", " ").toUpperCase(),
          brief((rate * of.calls) / (total || 1)),
          percent(of.calls / (total || 1)),
          latency(percentile(of, 0.5)),
          latency(percentile(of, 0.99)),
          latency(percentile(of, 1)),
        ],
      })),
      !app.cluster.rights.latency
        ? "To see this, the user needs permission to run LATENCY HISTOGRAM."
        : "Clients have sent no commands in the last seconds.",
    );
  }

  const reset = async () => {
    if (
      !(await confirm({
        title: "Reset the slow log on all nodes?",
        text: "All its entries will be deleted.",
        yes: "Reset",
        danger: true,
      }))
    )
      return;
    await Promise.all(app.cluster.members.filter((m) => m.alive).map((m) => run(["SLOWLOG", "RESET"], { node: m.id })));
    await poll();
  };

  return {
    title: "Load",
    poll,
    open: () =>
      app.act(async () => {
        [maySample, mayLog, mayReset] = await may(["HOTKEYS"], ["SLOWLOG", "GET"], ["SLOWLOG", "RESET"]);
        await poll();
      }),
    draw: () => [
      h("h1", null, "Latency and hot keys"),
      h("p", { class: "lead" }, "Measured by the nodes, for all clients. Latencies are rounded up to a power of two."),
      h("h2", null, "Current commands"),
      commands(),
      h("h2", null, "Hot keys"),
      h("p", { class: "lead" }, "Over the last 10 to 20 seconds, from a sample of one command in 64."),
      table(
        "Hot keys",
        [
          { name: "Key", wide: true },
          number("Reads/s"),
          number("Writes/s"),
          number("Share"),
          number("Database"),
          "Coordinator",
        ],
        hot.slice(0, 20).map((k) => ({
          key: `${k.db}/${k.key}`,
          cells: [
            h("a", { href: `#/keys?db=${k.db}&key=${encodeURIComponent(k.key)}` }, user(k.key, 80)),
            brief(k.reads),
            brief(k.writes),
            percent((k.reads + k.writes) / (uses || 1)),
            count(k.db),
            k.node,
          ],
        })),
        !maySample ? "To see this, the user needs permission to run HOTKEYS." : "No hot keys recently.",
      ),
      h("h2", null, "Slow commands"),
      slow.length > 0 &&
        h(
          "div",
          { class: "buttons" },
          h(
            "label",
            null,
            "Order",
            h(
              "select",
              {
                onchange: (/** @type {any} */ e) => {
                  order = e.target.value;
                  app.draw();
                },
              },
              h("option", { value: "latest" }, "latest first"),
              h("option", { value: "slowest" }, "slowest first"),
            ),
          ),
          mayReset && button(app, "Reset the log", reset),
        ),
      table(
        "Slow commands of all nodes",
        [{ name: "Command", wide: true }, number("Duration"), "Age", "Node", "Client"],
        slow
          .sort((a, b) => (order === "latest" ? b.at - a.at : b.micros - a.micros))
          .slice(0, shown)
          .map((s) => ({
            key: s.id,
            cells: [
              h(
                "bdi",
                { class: "bytes" },
                s.args.map((a) => (a !== "" && !/[\s"\\]/.test(a) ? textOf(a) : null) ?? quoted(a)).join(" "),
              ),
              latency(s.micros),
              span(Date.now() / 1000 - s.at),
              s.node,
              s.name || s.client,
            ],
          })),
        !mayLog
          ? "To see this, the user needs permission to run SLOWLOG GET."
          : "No command took longer than slowlog-log-slower-than.",
      ),
      slow.length > shown &&
        h(
          "p",
          null,
          h(
            "button",
            {
              type: "button",
              onclick: () => {
                shown = slow.length;
                app.draw();
              },
            },
            `Show all ${slow.length}`,
          ),
        ),
    ],
  };
}
