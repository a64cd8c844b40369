// The Repair page: anti-entropy and hints.

import { ask, may, pairs, run } from "./api.js";
import { h } from "./dom.js";
import { count, many, percent, short, size, span } from "./format.js";
import { button, facts, state, table } from "./parts.js";

const number = (/** @type {string} */ name) => ({ name, number: true });

/**
 * @param {import("./main.js").App} app
 * @returns {import("./main.js").Page}
 */
export function repair(app) {
  /**
   * @type {{ member: import("./cluster.js").Member, repair: Record<string, any> | null,
   *   hints: Record<string, any>[] | null, error: string }[]}
   */
  let nodes = [];
  let [allowed, maySee] = [false, true];

  async function poll() {
    const members = app.cluster.members.filter((m) => m.alive && m.state !== "removed");
    if (members.length === 0 || !maySee) return;
    const answers = await ask(
      members.map((m) => ({ node: m.id, timeout: 1500, commands: [["REPAIR", "STATUS"], ["HINTS"]] })),
    );
    nodes = members.map((member, i) => {
      const [status, hints] = answers[i].replies ?? [];
      return {
        member,
        repair: Array.isArray(status) ? pairs(status) : null,
        hints: Array.isArray(hints) ? hints.map(pairs) : null,
        error: answers[i].error ?? /** @type {any} */ (status)?.error ?? "",
      };
    });
  }

  const name = (/** @type {string} */ id) => app.cluster.member(id)?.address ?? short(id);

  /**
   * Sends a REPAIR subcommand to one node, or to all.
   * @param {string[]} command
   * @param {string} [node]
   */
  const send = async (command, node) => {
    await Promise.all(
      (node ? [node] : nodes.map((n) => n.member.id)).map((id) => run(["REPAIR", ...command], { node: id })),
    );
    await poll();
  };

  /** @param {Record<string, any>} r */
  function doing(r) {
    const run = r.run && pairs(r.run);
    if (r.state === "paused") return state("warn", "paused");
    if (run?.state === "running") {
      const done = (run["peers-done"] + run["slots-verified"] / Math.max(1, run.slots)) / (run.peers + 1);
      return state("note", `${run.mode === "full" ? "full" : "incremental"} repair: ${percent(done)}`);
    }
    return state("ok", "active");
  }

  /** @param {Record<string, any>} r */
  function compared(r) {
    const rounds = r.peers
      .map(pairs)
      .filter((/** @type {any} */ p) => p.up)
      .map((/** @type {any} */ p) => p["last-round"]);
    if (rounds.length === 0) return "–";
    const oldest = Math.min(...rounds);
    return oldest === 0 ? "not yet" : `${span((Date.now() - oldest) / 1000)} ago`;
  }

  function hintsTable() {
    const rows = nodes.flatMap((n) =>
      (n.hints ?? []).map((hint) => ({
        key: `${n.member.id}/${hint.owner}`,
        cells: [
          name(hint.owner),
          n.member.address,
          count(hint.keys),
          size(hint.bytes),
          span(hint["oldest-seconds"]),
          hint.replaying
            ? state("note", "being sent")
            : hint["last-error"]
              ? state("warn", hint["last-error"])
              : app.cluster.member(hint.owner)?.alive
                ? "soon"
                : "when it is back",
        ],
      })),
    );
    return table(
      "Hints",
      ["Target", "Held by", number("Keys"), number("Size"), number("Oldest"), "Sent"],
      rows,
      "No hints are pending.",
    );
  }

  return {
    title: "Repair",
    poll,
    open: () =>
      app.act(async () => {
        [allowed, maySee] = await may(["REPAIR", "START", "full"], ["REPAIR", "STATUS"]);
        await poll();
      }),
    draw: () => {
      if (!maySee)
        return [
          h("h1", null, "Anti-entropy and hints"),
          h("p", { class: "empty" }, "To see this, the user needs permission to run REPAIR and HINTS."),
        ];
      const known = nodes.filter((n) => n.repair);
      const total = (/** @type {string} */ field) => known.reduce((sum, n) => sum + n.repair?.[field], 0);
      return [
        h("h1", null, "Anti-entropy and hints"),
        h(
          "p",
          { class: "lead" },
          "Anti-entropy runs continuously: nodes compare their replicas and exchange what is missing.",
        ),
        facts([
          ["Keys repaired", count(total("keys-pulled") + total("keys-pushed"))],
          ["Exchanges", count(total("exchanges"))],
          ["Failed exchanges", count(total("exchanges-failed"))],
          ["Tombstones", count(total("tombstones"))],
        ]),
        allowed &&
          h(
            "div",
            { class: "buttons" },
            button(app, "Start a full repair", () => send(["START", "full"])),
            button(app, "Pause all", () => send(["PAUSE"])),
            button(app, "Resume all", () => send(["RESUME"])),
          ),
        h("h2", null, "Nodes"),
        table(
          "Repair by node",
          [
            "Node",
            "State",
            "Last round",
            number("Keys pulled"),
            number("Keys pushed"),
            number("Rate limit"),
            ...(allowed ? ["Change"] : []),
          ],
          nodes.map((n) => ({
            key: n.member.id,
            cells: n.repair
              ? [
                  n.member.address,
                  doing(n.repair),
                  compared(n.repair),
                  count(n.repair["keys-pulled"]),
                  count(n.repair["keys-pushed"]),
                  `${size(n.repair.rate)}/s`,
                  ...(allowed
                    ? [
                        n.repair.state === "paused"
                          ? button(app, "Resume", () => send(["RESUME"], n.member.id))
                          : button(app, "Pause", () => send(["PAUSE"], n.member.id)),
                      ]
                    : []),
                ]
              : [n.member.address, n.error],
          })),
          "Loading…",
        ),
        h("h2", null, "Hints"),
        h(
          "p",
          { class: "lead" },
          `${many(
            nodes.reduce((sum, n) => sum + (n.hints ?? []).reduce((k, hint) => k + hint.keys, 0), 0),
            "hint",
          )}. Fallbacks keep the writes for a node that is down, and deliver them when it is back.`,
        ),
        hintsTable(),
      ];
    },
  };
}
