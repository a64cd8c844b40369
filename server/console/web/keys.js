// The Keys page: a key browser.

import { ask, may, run } from "./api.js";
import { bytesOf } from "./bytes.js";
import { h } from "./dom.js";
import { count, many, span } from "./format.js";
import { Key } from "./key.js";
import { button, confirm, glob, table, user } from "./parts.js";

/** @typedef {{ name: string, type: string, ttl: number }} Entry */

/** The page size, and the maximum number of keys scanned to fill one page. */
const pageSize = 100;
const maxScanned = 100_000;

const types = ["string", "hash", "list", "set", "zset", "stream"];

/**
 * @param {import("./main.js").App} app
 * @returns {import("./main.js").Page}
 */
export function keys(app) {
  /** @type {Entry[]} */
  let list = [];
  /** The SCAN cursor; empty when the scan is complete. */
  let cursor = "0";
  let scanned = 0;
  /** Keys that were found, and those of them that are not shown yet. */
  let names = /** @type {Set<string>} */ (new Set());
  let waiting = /** @type {string[]} */ ([]);
  let [match, type, db] = ["", "", 0];
  let total = 0;
  let asked = "";
  let mayWrite = false;
  /** @type {Key | null} */
  let key = null;

  const left = () => cursor !== "" || waiting.length > 0;

  async function more() {
    const limit = list.length + pageSize;
    const until = scanned + maxScanned;
    while (list.length < limit && (waiting.length > 0 || (cursor !== "" && scanned < until))) {
      if (waiting.length === 0) await scan();
      const next = await app.readable(waiting.splice(0, limit - list.length));
      if (next.length === 0) continue;
      const [{ replies = [] }] = await ask([
        {
          db,
          commands: next.flatMap((name) => [
            ["TYPE", name],
            ["PTTL", name],
          ]),
        },
      ]);
      for (const [i, name] of next.entries()) {
        list.push({
          name,
          type: typeof replies[2 * i] === "string" ? String(replies[2 * i]) : "–",
          ttl: Number(replies[2 * i + 1]),
        });
      }
      app.draw();
    }
  }

  /** Finds some more keys. One may be found twice while nodes come and go. */
  async function scan() {
    const step = match || type ? 2000 : pageSize;
    const [next, found] = await run(
      ["SCAN", cursor, "MATCH", glob(match), "COUNT", step, ...(type ? ["TYPE", type] : [])],
      { db },
    );
    cursor = next === "0" ? "" : next;
    scanned += step;
    for (const name of found) {
      if (names.has(name)) continue;
      names.add(name);
      waiting.push(name);
    }
  }

  async function search() {
    [list, cursor, scanned, waiting, names] = [[], "0", 0, [], new Set()];
    total = await run(["DBSIZE"], { db }).catch(() => 0);
    await more();
  }

  /** @param {Record<string, string | number>} query */
  const address = (query) =>
    `#/keys?${new URLSearchParams(Object.entries({ db, match, type, ...query }).map(([k, v]) => [k, String(v)]))}`;

  const submit = (/** @type {SubmitEvent} */ e) => {
    e.preventDefault();
    const form = new FormData(/** @type {HTMLFormElement} */ (e.target));
    asked = "";
    const to = address({
      match: String(form.get("match")),
      type: String(form.get("type")),
      db: Number(form.get("db")),
    });
    if (location.hash === to) app.open();
    else location.hash = to;
  };

  const set = (/** @type {SubmitEvent} */ e) => {
    e.preventDefault();
    const form = new FormData(/** @type {HTMLFormElement} */ (e.target));
    const name = bytesOf(String(form.get("key")));
    app.act(async () => {
      const there = await run(["EXISTS", name], { db });
      const text = [
        h("p", null, user(name), ` in database ${db}`),
        there === 1 && h("p", null, "The key exists. Its value will be replaced."),
      ];
      if (!(await confirm({ title: "Set this key?", yes: "Set", text, danger: there === 1 }))) return;
      await run(["SET", name, bytesOf(String(form.get("value")))], { db });
      location.hash = address({ key: name });
    });
  };

  return {
    title: "Keys",
    open: (query) => {
      [match, type, db] = [query.get("match") ?? "", query.get("type") ?? "", Number(query.get("db") ?? 0)];
      const name = query.get("key");
      key =
        name === null
          ? null
          : new Key(app, db, name, () => {
              asked = "";
              location.hash = address({});
            });
      // On narrow screens the key replaces the list.
      if (key && matchMedia("(max-width: 900px)").matches) scrollTo(0, 0);
      app.act(async () => {
        await Promise.all([key?.read(), asked === address({}) ? null : search()]);
        // Assume that a user who may write one listed key may write similar ones.
        [mayWrite] = await may(["SET", list[0]?.name ?? "", ""]);
        asked = address({});
      });
    },
    draw: () => [
      h("h1", { class: key && "above" }, "Keys"),
      h(
        "div",
        { class: key ? "keys one" : "keys" },
        h(
          "div",
          { class: "list" },
          h(
            "form",
            { class: "row", role: "search", onsubmit: submit },
            h(
              "label",
              null,
              "Keys that contain",
              h("input", {
                name: "match",
                value: match,
                placeholder: "all, or a pattern like user:*",
                autocapitalize: "none",
                spellcheck: "false",
              }),
            ),
            h(
              "label",
              null,
              "Type",
              h(
                "select",
                { name: "type" },
                h("option", { value: "" }, "any"),
                types.map((t) => h("option", { selected: t === type }, t)),
              ),
            ),
            h("label", null, "Database", h("input", { name: "db", type: "number", min: 0, max: 255, value: db })),
            h("button", { class: "main" }, "Search"),
          ),
          h(
            "p",
            { class: "lead", role: "status" },
            `${many(list.length, "key")} shown${match || type ? "" : ` of ${count(total)}`}` +
              `${app.busy ? "…" : left() ? ", and there are more" : ""}.`,
          ),
          table(
            "Keys",
            [{ name: "Key", wide: true }, "Type", { name: "Expires in", number: true }],
            list.map((e) => ({
              key: e.name,
              class: key?.name === e.name ? "chosen" : "",
              cells: [
                h(
                  "a",
                  { href: address({ key: e.name }), "aria-current": key?.name === e.name && "true" },
                  user(e.name, 120),
                ),
                e.type,
                e.ttl > 0 ? span(e.ttl / 1000) : "never",
              ],
            })),
            app.busy
              ? "Searching…"
              : match || type
                ? "No keys match. Try part of the name, or another type."
                : `Database ${db} is empty.`,
          ),
          left() && button(app, "More", more, { disabled: app.busy }),
          mayWrite &&
            h(
              "details",
              null,
              h("summary", null, "Set a string"),
              h(
                "form",
                { onsubmit: set, class: "stack" },
                h(
                  "label",
                  null,
                  "Key",
                  h("input", { name: "key", required: true, autocapitalize: "none", spellcheck: "false" }),
                ),
                h("label", null, "Value", h("textarea", { name: "value", rows: 3 })),
                h("button", null, "Set"),
              ),
            ),
        ),
        key &&
          h(
            "div",
            { class: "detail-of", "data-key": `${db}/${key.name}` },
            h("a", { class: "back", href: address({}) }, "All keys"),
            key.draw(),
          ),
      ),
    ],
  };
}
