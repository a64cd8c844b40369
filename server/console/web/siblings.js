// The Siblings page. Nodes keep no index of keys with siblings, so it scans.

import { ask, may, run } from "./api.js";
import { h } from "./dom.js";
import { count, many } from "./format.js";
import { holders } from "./holders.js";
import { button, glob } from "./parts.js";
import { conflictOf, conflicts, sideBySide } from "./settle.js";

/** @typedef {import("./settle.js").Conflict} Conflict */

/** The scan's batch size, and the number of conflicts after which it pauses. */
const together = 500;
const enough = 50;

/**
 * @param {import("./main.js").App} app
 * @returns {import("./main.js").Page}
 */
export function siblings(app) {
  /** @type {Conflict[]} */
  let found = [];
  let scanned = 0;
  let cursor = "0";
  let state = "";
  let allowed = false;
  let pattern = "*";
  let db = 0;

  async function search() {
    state = "searching";
    const limit = found.length + enough;
    do {
      const [next, keys] = await run(["SCAN", cursor, "MATCH", pattern, "COUNT", together], { db });
      cursor = next;
      scanned += keys.length;
      await examine(await app.readable(keys));
      app.draw();
    } while (state === "searching" && cursor !== "0" && found.length < limit);
    state = cursor === "0" ? "done" : "stopped";
  }

  /** @param {string[]} keys */
  async function examine(keys) {
    if (keys.length === 0) return;
    const [{ replies = [] }] = await ask([{ db, commands: keys.map((key) => ["SIBLINGS", key]) }]);
    for (const [i, key] of keys.entries()) {
      const one = conflictOf(replies[i], db, key);
      if (one) found.push(one);
      // A key of another type has them in its fields, if its replicas have more versions than cells.
      else if (/^WRONGTYPE/.test(/** @type {any} */ (replies[i])?.error ?? "") && (await holders(key, db)).siblings)
        found.push(...(await ofFields(key)));
    }
  }

  /** @param {string} key */
  async function ofFields(key) {
    if ((await run(["TYPE", key], { db })) !== "hash") return [];
    const [, flat] = await run(["HSCAN", key, 0, "COUNT", 1000], { db });
    return conflicts(
      db,
      key,
      flat.filter((/** @type {string} */ _, /** @type {number} */ i) => i % 2 === 0),
    );
  }

  const begin = (/** @type {SubmitEvent} */ e) => {
    e.preventDefault();
    const form = new FormData(/** @type {HTMLFormElement} */ (e.target));
    [pattern, db, found, scanned, cursor] = [glob(String(form.get("match"))), Number(form.get("db")), [], 0, "0"];
    app.act(search);
  };

  /** @param {Conflict} c */
  const again = async (c) => {
    const now = await conflicts(c.db, c.key, c.field === null ? undefined : [c.field]);
    found = found.flatMap((f) => (f === c ? now : [f]));
  };

  return {
    title: "Siblings",
    open: () =>
      app.act(async () => {
        [allowed] = await may(["RESOLVE", "k", "t", "v"]);
      }),
    draw: () => [
      h("h1", null, "Keys with siblings"),
      h(
        "p",
        { class: "lead" },
        "Siblings are values that were written concurrently, for example during a network partition. " +
          "They are kept until they are resolved or the key is overwritten.",
      ),
      h(
        "form",
        { class: "row", role: "search", onsubmit: begin },
        h(
          "label",
          null,
          "Keys that contain",
          h("input", {
            name: "match",
            placeholder: "all, or a pattern like user:*",
            autocapitalize: "none",
            spellcheck: "false",
          }),
        ),
        h("label", null, "Database", h("input", { name: "db", type: "number", min: 0, max: 255, value: 0 })),
        h("button", { class: "main", disabled: state === "searching" }, "Search"),
        state === "searching" &&
          h(
            "button",
            {
              type: "button",
              onclick: () => {
                state = "stopped";
              },
            },
            "Stop",
          ),
      ),
      state &&
        h(
          "p",
          { role: "status", class: "lead" },
          `${many(scanned, "key")} scanned, ${count(found.length)} with siblings` +
            `${state === "searching" ? "…" : state === "done" ? ". Done." : "."}`,
        ),
      state === "stopped" && button(app, "Continue", search),
      state === "done" &&
        found.length === 0 &&
        h("p", { class: "empty" }, "Every key has one value. There is nothing to resolve."),
      found.map((c) => sideBySide(app, c, allowed, () => again(c))),
    ],
  };
}
