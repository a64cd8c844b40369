// The Ring page: data placement and ring changes. Changes are staged on this node, reviewed and committed together.

import { ask, failed, may, pairs, run } from "./api.js";
import { bytesOf } from "./bytes.js";
import { h } from "./dom.js";
import { count, many, percent, short, size, span } from "./format.js";
import { holders } from "./holders.js";
import { condition } from "./overview.js";
import { button, confirm, facts, state, table, user } from "./parts.js";
import { ring } from "./ring.js";

/** @typedef {import("./cluster.js").Member} Member */

/**
 * @param {import("./main.js").App} app
 * @returns {import("./main.js").Page}
 */
export function changes(app) {
  /** @type {Record<string, any> | null} */
  let plan = null;
  /** @type {Record<string, any> | null} */
  let status = null;
  /** @type {Map<string, Record<string, any>[]>} */
  let transfers = new Map();
  /** @type {import("./holders.js").Where | null} */
  let found = null;
  let allowed = false;

  async function poll() {
    const [own] = await ask([
      {
        commands: [
          ["RING", "PLAN"],
          ["RING", "STATUS"],
        ],
      },
    ]);
    const [planned, now] = own.replies ?? [null, null];
    plan = failed(planned) ? null : pairs(planned);
    status = failed(now) ? null : pairs(now);
    const filling = (status?.nodes ?? []).map(pairs).filter((/** @type {any} */ n) => n["slots-gained"] > 0 && n.alive);
    const answers =
      filling.length > 0
        ? await ask(
            filling.map((/** @type {any} */ n) => ({ node: n.id, timeout: 1500, commands: [["RING", "TRANSFERS"]] })),
          )
        : [];
    transfers = new Map(
      answers.map((a, i) => [filling[i].id, Array.isArray(a.replies?.[0]) ? a.replies[0].map(pairs) : []]),
    );
  }

  const name = (/** @type {string} */ id) => app.cluster.member(id)?.address ?? short(id);

  /** @param {(string | number)[]} change */
  const stage = async (...change) => {
    await run(["RING", "STAGE", ...change]);
    await poll();
    document.getElementById("staged")?.scrollIntoView({ block: "nearest" });
  };

  const lookup = async (/** @type {SubmitEvent} */ e) => {
    e.preventDefault();
    const key = String(new FormData(/** @type {HTMLFormElement} */ (e.target)).get("key"));
    app.act(async () => {
      found = await holders(bytesOf(key), 0);
    });
  };

  function ofKey() {
    if (!found) return null;
    const held = found;
    return [
      h(
        "p",
        null,
        user(held.key),
        ` is in slot ${held.slot}. `,
        held.equal ? state("ok", "its replicas are equal") : state("warn", "its replicas differ"),
      ),
      held.leader(app.cluster),
      held.table(app.cluster),
    ];
  }

  /** @param {Member} m */
  function actions(m) {
    if (!allowed) return "–";
    const waiting = m.state === "joining";
    return h(
      "details",
      { class: "menu", "data-key": m.id },
      h("summary", null, "Change"),
      h(
        "div",
        { class: "buttons" },
        waiting && button(app, "Join", () => stage("JOIN", m.id)),
        m.alive && m.state === "member" && button(app, "Leave", () => stage("LEAVE", m.id)),
        !m.alive && m.state !== "joining" && button(app, "Remove", () => stage("REMOVE", m.id)),
        !m.alive &&
          app.cluster.members
            .filter((o) => o.state === "joining" && o.alive)
            .map((o) => button(app, `Replace with ${o.address}`, () => stage("REPLACE", m.id, o.id))),
        m.alive && m.state === "member" && [weigh(m), move(m)],
      ),
    );
  }

  /** @param {Member} m */
  const weigh = (m) =>
    small("Weight", { type: "number", min: 1, max: 64, value: m.weight }, (value) => stage("WEIGHT", m.id, value));
  /** @param {Member} m */
  const move = (m) => small("Zone", { value: m.zone }, (value) => stage("ZONE", m.id, value));

  /**
   * @param {string} label
   * @param {import("./dom.js").Props} props
   * @param {(value: string) => any} set
   */
  function small(label, props, set) {
    const submit = (/** @type {SubmitEvent} */ e) => {
      e.preventDefault();
      const value = String(new FormData(/** @type {HTMLFormElement} */ (e.target)).get("value"));
      app.act(() => set(value));
    };
    return h(
      "form",
      { class: "row", onsubmit: submit },
      h("label", null, label, h("input", { name: "value", size: 8, ...props })),
      h("button", null, "Stage"),
    );
  }

  function staged() {
    const list = /** @type {string[]} */ (plan?.staged ?? []);
    if (!plan || list.length === 0) return null;
    const before = plan.nodes.map(pairs);
    const total = (/** @type {string} */ field) =>
      before.reduce((/** @type {number} */ n, /** @type {any} */ one) => n + one[field], 0) || 1;
    const commit = async () => {
      const yes = await confirm({
        title: "Commit these changes?",
        yes: "Commit",
        text: [
          h(
            "ul",
            null,
            list.map((c) => h("li", null, describe(c))),
          ),
          h("p", null, `About ${size(plan?.bytes ?? 0)} will move between nodes. Clients are not affected.`),
        ],
      });
      if (!yes) return;
      await run(["RING", "COMMIT"]);
      await poll();
    };
    return h(
      "section",
      { class: "finding note", id: "staged" },
      h("h2", null, "Staged changes"),
      h(
        "ul",
        null,
        list.map((c) => h("li", null, describe(c))),
      ),
      h("p", null, `${many(plan.moves, "slot replica")} will move, about ${size(plan.bytes)}.`),
      table(
        "Shares before and after",
        [
          "Node",
          { name: "Share now", number: true },
          { name: "Share after", number: true },
          { name: "Slots gained", number: true },
        ],
        before.map((/** @type {any} */ n) => ({
          key: n.id,
          cells: [
            name(n.id),
            percent(n["slots-before"] / total("slots-before")),
            percent(n["slots-after"] / total("slots-after")),
            count(n["slots-gained"]),
          ],
        })),
      ),
      h(
        "div",
        { class: "buttons" },
        button(app, "Commit", commit, { class: "main" }),
        button(app, "Clear", async () => {
          await run(["RING", "CLEAR"]);
          await poll();
        }),
      ),
    );
  }

  /** @param {string} change as in the reply to RING PLAN */
  function describe(change) {
    const [what, node, by] = change.split(" ");
    const of = name(node);
    switch (what) {
      case "JOIN":
        return `${of} joins`;
      case "LEAVE":
        return `${of} hands off its data and leaves`;
      case "REMOVE":
        return `${of} is removed, and others take over`;
      case "REPLACE":
        return `${name(by)} replaces ${of}`;
      case "WEIGHT":
        return `${of} gets weight ${by}`;
      default:
        return `${of} moves to zone ${by || "none"}`;
    }
  }

  function progress() {
    if (!status || status.phase === "rest") return h("p", { class: "lead" }, "No ring change is in progress.");
    const nodes = status.nodes.map(pairs);
    const leaving = nodes
      .filter((/** @type {any} */ n) => n.state === "leaving")
      .map((/** @type {any} */ n) => name(n.id))
      .join(", ");
    const away = status["waits-for"].map(pairs).filter((/** @type {any} */ w) => !app.cluster.member(w.node)?.alive);
    return h(
      "section",
      { class: "finding note" },
      h("h2", null, status.phase === "filling" ? "Streaming data to the new owners" : "Finishing the ring change"),
      leaving && h("p", null, `${leaving} will leave when its data has been handed off.`),
      nodes
        .filter((/** @type {any} */ n) => n["slots-gained"] > 0)
        .map((/** @type {any} */ n) => {
          const parts = transfers.get(n.id) ?? [];
          const sum = (/** @type {string} */ field) => parts.reduce((all, t) => all + t[field], 0);
          const done = n.ready ? 1 : sum("slots") > 0 ? sum("slots-done") / sum("slots") : 0;
          const seconds = Math.max(0, ...parts.map((t) => t["seconds-left"]));
          const how = n.ready
            ? "done"
            : `${percent(done)} of ${count(n["slots-gained"])} slots, ${size(sum("bytes"))} ` +
              `at ${size(sum("bytes-per-second"))}/s${seconds ? `, ${span(seconds)} left` : ""}`;
          return h("label", { "data-key": n.id }, `${name(n.id)}: ${how}`, h("progress", { max: 1, value: done }));
        }),
      away.map((/** @type {any} */ w) =>
        h("p", { class: "fault" }, `Waiting for ${name(w.node)}: ${w.why}. Start it, or remove it.`),
      ),
    );
  }

  return {
    title: "Ring",
    poll,
    open: () =>
      app.act(async () => {
        [allowed] = await may(["RING", "COMMIT"]);
        await poll();
      }),
    draw: () => {
      const members = app.cluster.members.filter((m) => m.state !== "removed");
      const copies = members.reduce((n, m) => n + m.replicates, 0) || 1;
      const zones = new Set(members.map((m) => m.zone));
      const marks = found ? new Map(found.primaries.map((id, i) => [id, `replica ${i + 1}`])) : undefined;
      return [
        h(
          "div",
          { class: "split" },
          h(
            "div",
            null,
            h("h1", null, "Data placement"),
            h(
              "p",
              { class: "lead" },
              `16,384 slots on ${many(members.length, "node")} in ${many(zones.size, "zone")}. ` +
                `The replicas of a key go to distinct zones first.`,
            ),
            h(
              "form",
              { class: "row", onsubmit: lookup, role: "search" },
              h(
                "label",
                null,
                "Which nodes hold this key?",
                h("input", { name: "key", required: true, autocapitalize: "none", spellcheck: "false" }),
              ),
              h("button", null, "Find"),
            ),
            ofKey(),
            progress(),
            staged(),
          ),
          h("div", { class: "beside" }, ring(members, { marks, center: [count(members.length), "nodes"] })),
        ),
        h("h2", null, "Nodes"),
        table(
          "Shares of the nodes",
          [
            "Node",
            "State",
            "Zone",
            { name: "Weight", number: true },
            { name: "Slots replicated", number: true },
            { name: "Share", number: true },
            { name: "Slots coordinated", number: true },
            { name: "Stage a change", wide: true },
          ],
          members.map((m) => ({
            key: m.id,
            class: m.alive ? "" : "away",
            cells: [
              m.address,
              condition(m),
              m.zone || "–",
              count(m.weight),
              count(m.replicates),
              percent(m.replicates / copies),
              count(m.coordinates),
              actions(m),
            ],
          })),
        ),
        facts([
          ["To add a node", h("code", null, `kindred serve --join ${app.cluster.self?.address ?? "HOST:PORT"} …`)],
        ]),
      ];
    },
  };
}
