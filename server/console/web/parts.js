// UI components that several pages share.

import { bytesOf, quoted, textOf } from "./bytes.js";
import { h } from "./dom.js";

/** @typedef {import("./dom.js").Child} Child */
/** @typedef {{ name: string, number?: boolean, wide?: boolean }} Column */
/** @typedef {{ key: string, cells: Child[], class?: string }} Row */

/**
 * A table. On a narrow screen each row becomes a block, whose values have their names beside them.
 * @param {string} caption
 * @param {(string | Column)[]} columns
 * @param {Row[]} rows
 * @param {string} [empty] the text to show if there are no rows
 */
export function table(caption, columns, rows, empty = "") {
  const of = columns.map((c) => (typeof c === "string" ? { name: c } : c));
  if (rows.length === 0 && empty) return h("p", { class: "empty" }, empty);
  return h(
    "div",
    { class: "scroll" },
    h(
      "table",
      null,
      h("caption", { class: "unseen" }, caption),
      h(
        "thead",
        null,
        h(
          "tr",
          null,
          of.map((c) => h("th", { scope: "col", class: c.number && "number" }, c.name)),
        ),
      ),
      h(
        "tbody",
        null,
        rows.map((row) =>
          h(
            "tr",
            { "data-key": row.key, class: row.class },
            row.cells.map((cell, i) =>
              h(
                i === 0 ? "th" : "td",
                {
                  scope: i === 0 && "row",
                  class: [of[i].number && "number", of[i].wide && "wide"].filter(Boolean).join(" ") || null,
                  "data-label": of[i].name,
                },
                cell,
              ),
            ),
          ),
        ),
      ),
    ),
  );
}

/**
 * Names and values.
 * @param {[string, Child][]} list
 */
export const facts = (list) =>
  h(
    "dl",
    { class: "facts" },
    list.map(([name, value]) => h("div", null, h("dt", null, name), h("dd", null, value))),
  );

/**
 * A colored status label.
 * @param {string} level
 * @param {string} text
 */
export const state = (level, text) => h("span", { class: `state ${level}` }, text);

/**
 * A key or value from user data: text, or escaped bytes.
 * @param {string} bytes
 * @param {number} [limit] characters
 * @param {boolean} [lines] newlines and tabs are shown as such
 */
export function user(bytes, limit = 200, lines) {
  if (bytes === "") return h("i", { class: "empty" }, "empty");
  const text = textOf(bytes, lines);
  const whole = text ?? quoted(bytes);
  return h(
    "bdi",
    { class: text === null ? "bytes escaped" : "bytes" },
    whole.slice(0, limit),
    whole.length > limit && "…",
  );
}

/**
 * A button whose action runs through app.act, which shows errors.
 * @param {import("./main.js").App} app
 * @param {string} label
 * @param {() => any} act
 * @param {import("./dom.js").Props} [props]
 */
export const button = (app, label, act, props = {}) =>
  h("button", { type: "button", onclick: () => app.act(act), ...props }, label);

/**
 * Asks for confirmation of an irreversible action.
 * @param {{ title: string, text: Child, yes: string, danger?: boolean }} question
 * @returns {Promise<boolean>}
 */
export function confirm({ title, text, yes, danger }) {
  return new Promise((done) => {
    const dialog = h(
      "dialog",
      {
        "aria-labelledby": "question",
        onclose: () => {
          dialog.remove();
          done(dialog.returnValue === "yes");
        },
      },
      h(
        "form",
        { method: "dialog" },
        h("h2", { id: "question" }, title),
        h("div", null, text),
        h(
          "div",
          { class: "buttons" },
          h("button", { value: "no" }, "Cancel"),
          h("button", { value: "yes", class: danger ? "danger" : "main" }, yes),
        ),
      ),
    );
    document.body.append(dialog);
    dialog.showModal();
  });
}

/**
 * Copies text. The Clipboard API needs TLS, so the fallback copies a selection.
 * @param {string} text
 */
export async function copy(text) {
  if (navigator.clipboard) return navigator.clipboard.writeText(text);
  const area = h("textarea", { class: "unseen" });
  area.value = text;
  document.body.append(area);
  area.select();
  document.execCommand("copy");
  area.remove();
}

/**
 * Converts a search to a glob pattern. Input without wildcards matches as a substring.
 * @param {string} typed
 */
export function glob(typed) {
  const bytes = bytesOf(typed);
  if (bytes === "") return "*";
  return /[*?[\\]/.test(bytes) ? bytes : `*${bytes}*`;
}
