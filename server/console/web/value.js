// The value of a key of any type, a page at a time.

import { run } from "./api.js";
import { shown, textOf } from "./bytes.js";
import { h } from "./dom.js";
import { count, many, size } from "./format.js";
import { button, copy, table, user } from "./parts.js";

/** How much of a string is read at first, and how many elements of others. */
const first = 64 << 10;
const step = 4 << 20;
const page = 100;

/** @type {Record<string, { length: string, thing: string, columns: string[] }>} */
const kinds = {
  hash: { length: "HLEN", thing: "field", columns: ["Field", "Value"] },
  list: { length: "LLEN", thing: "element", columns: ["Index", "Element"] },
  set: { length: "SCARD", thing: "member", columns: ["Member"] },
  zset: { length: "ZCARD", thing: "member", columns: ["Score", "Member"] },
  stream: { length: "XLEN", thing: "entry", columns: ["ID", "Fields"] },
};

export class Value {
  /** @type {string[][]} */
  rows = [];
  text = "";
  total = 0;
  cursor = "0";
  done = false;
  copied = false;

  /**
   * @param {import("./main.js").App} app
   * @param {number} db
   * @param {string} key
   * @param {string} type
   */
  constructor(app, db, key, type) {
    this.app = app;
    this.key = key;
    this.type = type;
    this.run = (/** @type {(string | number)[]} */ ...command) => run(command, { db });
  }

  /** All of a short string; else undefined. */
  get whole() {
    return this.type === "string" && this.done && this.total <= first ? this.text : undefined;
  }

  get length() {
    const kind = kinds[this.type];
    if (!kind) return size(this.total);
    return many(this.total, kind.thing).replace("entrys", "entries");
  }

  async more() {
    const { key, type } = this;
    if (type === "string") {
      this.total = await this.run("STRLEN", key);
      const from = this.text.length;
      this.text += await this.run("GETRANGE", key, from, from + (from === 0 ? first : step) - 1);
      this.done = this.text.length >= this.total;
      return;
    }
    if (!kinds[type]) return;
    this.total = await this.run(kinds[type].length, key);
    // Large elements may not fit into one response: retry with fewer.
    for (let n = page; ; n = Math.ceil(n / 10)) {
      try {
        return await this.#page(n);
      } catch (e) {
        if (n === 1 || !/longer than/.test(/** @type {Error} */ (e).message)) throw e;
      }
    }
  }

  /** @param {number} n */
  async #page(n) {
    const { key, rows } = this;
    const at = rows.length;
    /** @param {string[]} flat */
    const two = (flat) => Array.from({ length: flat.length / 2 }, (_, i) => [flat[2 * i], flat[2 * i + 1]]);
    switch (this.type) {
      case "hash":
      case "set": {
        const [cursor, found] = await this.run(this.type === "hash" ? "HSCAN" : "SSCAN", key, this.cursor, "COUNT", n);
        this.cursor = cursor;
        rows.push(...(this.type === "hash" ? two(found) : found.map((/** @type {string} */ m) => [m])));
        this.done = cursor === "0";
        return;
      }
      case "list": {
        const found = await this.run("LRANGE", key, at, at + n - 1);
        rows.push(...found.map((/** @type {string} */ e, /** @type {number} */ i) => [count(at + i), e]));
        this.done = found.length < n;
        return;
      }
      case "zset": {
        const found = two(await this.run("ZRANGE", key, at, at + n - 1, "WITHSCORES"));
        rows.push(...found.map(([member, score]) => [score, member]));
        this.done = found.length < n;
        return;
      }
      default: {
        const found = await this.run("XRANGE", key, at === 0 ? "-" : `(${rows[at - 1][0]}`, "+", "COUNT", n);
        rows.push(...found.map((/** @type {[string, string[]]} */ [id, fields]) => [id, ...fields]));
        this.done = found.length < n;
      }
    }
  }

  draw() {
    const next = !this.done && button(this.app, "More", () => this.more(), { disabled: this.app.busy });
    if (this.type === "string") {
      const text = textOf(this.text, true);
      const copies = button(this.app, this.copied ? "Copied" : "Copy", async () => {
        await copy(shown(this.text, true));
        this.copied = true;
      });
      return [
        text === null && h("p", { class: "detail" }, "This value is not plain text. It is escaped as in redis-cli."),
        this.text === ""
          ? h("p", { class: "empty" }, "An empty string.")
          : h("pre", { class: "value", tabindex: 0 }, shown(this.text, true)),
        h(
          "div",
          { class: "buttons" },
          copies,
          next,
          !this.done && h("span", { class: "lead" }, `${size(this.text.length)} of ${size(this.total)}`),
        ),
      ];
    }
    const kind = kinds[this.type];
    if (!kind) return h("p", { class: "empty" }, `The console cannot show a ${this.type}.`);
    return [
      table(
        "Value",
        kind.columns.map((name, i) => ({ name, wide: i === kind.columns.length - 1 })),
        this.rows.map((row, i) => ({
          key: String(i),
          cells: this.type === "stream" ? [row[0], entry(row.slice(1))] : row.map((cell) => user(cell, 2000)),
        })),
        "Reading…",
      ),
      next,
    ];
  }
}

/** @param {string[]} fields alternating names and values */
const entry = (fields) =>
  h(
    "dl",
    { class: "entry" },
    fields.map((_, i) => i % 2 === 0 && [h("dt", null, user(fields[i])), h("dd", null, user(fields[i + 1], 2000))]),
  );
