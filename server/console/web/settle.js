// Shows siblings side by side, with buttons to resolve them.

import { ask, run } from "./api.js";
import { bytesOf, shown } from "./bytes.js";
import { h } from "./dom.js";
import { dateTime, size } from "./format.js";
import { button, confirm, user } from "./parts.js";

/** @typedef {{ value: string | null, store: string, at: number, type: string }} Sibling */
/** @typedef {{ db: number, key: string, field: string | null, token: string, values: Sibling[] }} Conflict */

/**
 * @param {any} reply of SIBLINGS
 * @param {number} db
 * @param {string} key
 * @param {string | null} field
 * @returns {Conflict | null} null when there is one value at most
 */
export function conflictOf(reply, db, key, field = null) {
  if (!Array.isArray(reply) || reply.length < 3) return null;
  const [token, ...values] = reply;
  return {
    db,
    key,
    field,
    token,
    values: values.map(([value, store, at, type]) => ({ value, store, at, type: type ?? "string" })),
  };
}

/**
 * The conflicts of a key: of itself, or of some fields of a hash.
 * @param {number} db
 * @param {string} key
 * @param {string[]} [fields]
 */
export async function conflicts(db, key, fields) {
  const commands = fields ? fields.map((f) => ["SIBLINGS", key, "FIELD", f]) : [["SIBLINGS", key]];
  const [answer] = await ask([{ db, commands }]);
  return (answer.replies ?? [])
    .map((reply, i) => conflictOf(reply, db, key, fields ? fields[i] : null))
    .filter((c) => c !== null);
}

/**
 * @param {import("./main.js").App} app
 * @param {Conflict} c
 * @param {boolean} allowed
 * @param {() => any} settled
 */
export function sideBySide(app, c, allowed, settled) {
  const of = c.field === null ? user(c.key, 80) : [user(c.field, 60), " of ", user(c.key, 60)];
  const mixed = c.values.some((v) => v.type !== "string");

  /**
   * @param {Sibling | null} v
   * @param {string} value
   */
  const settle = async (v, value) => {
    const keeps = v && v.value === null ? `the ${v.type}` : h("span", { class: "quote" }, user(value, 300, true));
    const yes = await confirm({
      title: "Resolve the siblings?",
      yes: "Resolve",
      text: [
        h("p", null, "Key ", of),
        h(
          "p",
          null,
          "It keeps ",
          keeps,
          `. The ${c.values.length > 2 || !v ? "other values are discarded" : "other value is discarded"}.`,
        ),
      ],
    });
    if (!yes) return;
    await run(
      [
        "RESOLVE",
        c.key,
        c.token,
        ...(mixed && v ? ["KIND", v.type] : [value]),
        ...(c.field !== null ? ["FIELD", c.field] : []),
      ],
      { db: c.db },
    );
    await settled();
  };

  const other = (/** @type {SubmitEvent} */ e) => {
    e.preventDefault();
    const value = String(new FormData(/** @type {HTMLFormElement} */ (e.target)).get("value"));
    app.act(() => settle(null, bytesOf(value)));
  };

  const text = c.values
    .map((v) => v.value)
    .filter((v) => v !== null)
    .map((v) => shown(v, true))
    .join("\n");
  return h(
    "section",
    { class: "conflict", "data-key": `${c.db}/${c.key}/${c.field}` },
    h("h3", null, of, ` has ${c.values.length} values`),
    h(
      "div",
      { class: "siblings" },
      c.values.map((v, i) =>
        h(
          "div",
          { class: i === 0 ? "sibling newest" : "sibling" },
          h(
            "p",
            { class: "detail" },
            i === 0 ? "Newest, shown to clients" : "Concurrent",
            ` · ${dateTime(v.at)} · written at ` +
              (app.cluster.members.find((m) => m.store === v.store)?.address ?? `store ${v.store.slice(0, 8)}`),
          ),
          h("pre", null, v.value === null ? `a ${v.type}` : user(v.value, 2000, true)),
          v.value !== null && v.value.length > 2000 && h("p", { class: "detail" }, `${size(v.value.length)} in all`),
          allowed && button(app, "Keep this one", () => settle(v, v.value ?? "")),
        ),
      ),
    ),
    allowed &&
      !mixed &&
      h(
        "details",
        null,
        h("summary", null, "Replace all with another value"),
        h(
          "form",
          { onsubmit: other },
          h("textarea", { name: "value", rows: 3, "aria-label": "Another value" }, text),
          h("button", null, "Resolve with this value"),
        ),
      ),
  );
}
