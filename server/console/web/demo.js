// The Demo page: what clients observe when a node fails.

import { demo, may, run } from "./api.js";
import { regionsDemo } from "./demo_regions.js";
import { h } from "./dom.js";
import { brief, clock, count, latency } from "./format.js";
import { condition } from "./overview.js";
import { button, facts, state, table } from "./parts.js";
import { ring } from "./ring.js";
import { conflictOf, sideBySide } from "./settle.js";

/**
 * @typedef {{ commands: number, failed: number, stale: number, lost: number, moved: number, longest: number,
 *   longer: number }} Counts
 */
/**
 * @typedef {{ nodes: import("./demo_regions.js").Node[], all: Counts, since: Counts, events: { at: number,
 *   text: string }[], key: string }} Picture
 */

/**
 * @param {import("./main.js").App} app
 * @returns {import("./main.js").Page}
 */
export function demonstration(app) {
  /** @type {Picture | null} */
  let now = null;
  /** @type {import("./settle.js").Conflict | null} */
  let conflict = null;
  let allowed = false;

  async function poll() {
    now = await demo("state");
    const key = /** @type {Picture} */ (now).key;
    const reply = await run(["SIBLINGS", key]).catch(() => null);
    conflict = conflictOf(reply, 0, key);
  }

  /**
   * @param {string} node
   * @param {string} what
   */
  const act = async (node, what) => {
    await demo("do", { node, what });
    await poll();
  };

  /** @param {{ id: string, port: number, state: string }} n */
  function row(n) {
    const m = app.cluster.member(n.id);
    const does = n.state === "serves" ? (m ? condition(m) : state("note", "starting")) : state("bad", n.state);
    return {
      key: n.id,
      class: n.state === "serves" ? "" : "away",
      cells: [
        String(n.port),
        does,
        m?.info && n.state === "serves" ? brief(m.rate) : "–",
        h(
          "div",
          { class: "buttons" },
          n.state === "serves"
            ? [
                button(app, "Kill", () => act(n.id, "kill")),
                button(app, "Pause", () => act(n.id, "pause")),
                button(app, "Cut off", () => act(n.id, "cut")),
              ]
            : button(app, "Bring back", () => act(n.id, "back"), { class: "main" }),
        ),
      ],
    };
  }

  /** @param {Counts} c */
  const noticed = (c) =>
    facts([
      ["Commands completed", count(c.commands)],
      ["Failed commands", errorCount(c.failed)],
      ["Lost writes", errorCount(c.lost)],
      ["Stale reads", errorCount(c.stale)],
      ["Max latency", c.longest ? latency(c.longest) : "–"],
      ["Client failovers", count(c.moved)],
      ["Max failover latency", c.longer ? latency(c.longer) : "–"],
    ]);

  /** @param {Picture} now */
  const nodesDemo = (now) => [
    h(
      "div",
      { class: "split" },
      h(
        "div",
        null,
        h("h1", null, "Break a node, and see what clients notice."),
        h(
          "p",
          { class: "lead" },
          "Five nodes run on this machine. Twenty clients write numbers and read them back, four at each node. " +
            "A client fails over to the next node if its own does not respond.",
        ),
        table(
          "Nodes",
          ["Port", "State", { name: "Commands/s", number: true }, { name: "Actions", wide: true }],
          now.nodes.map(row),
        ),
      ),
      h(
        "div",
        { class: "beside" },
        ring(app.cluster.members, {
          center: [`${app.cluster.members.filter((m) => m.alive).length} / ${now.nodes.length}`, "nodes reachable"],
        }),
      ),
    ),
    h("h2", null, "What clients have noticed ", h("small", null, "since the last action")),
    noticed(now.since),
    conflict && sideBySide(app, conflict, allowed, poll),
  ];

  return {
    title: "Demo",
    poll,
    open: () =>
      app.act(async () => {
        [allowed] = await may(["RESOLVE", "k", "t", "v"]);
        await poll();
      }),
    draw: () => now && [now.nodes[0].region ? regionsDemo(app, now.nodes, act) : nodesDemo(now), story(now)],
  };
}

/** @param {number} n a count that should be zero */
const errorCount = (n) => (n === 0 ? state("ok", "0") : state("bad", count(n)));

/** @param {Picture} now */
const story = (now) => [
  h("h2", null, "Events"),
  h(
    "ol",
    { class: "story", "aria-live": "polite" },
    [...now.events]
      .reverse()
      .map((e) => h("li", { "data-key": `${e.at}${e.text}` }, h("time", null, clock(e.at)), " ", e.text)),
  ),
];
