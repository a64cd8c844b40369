// The detail view of one key: its metadata, value, replicas and actions.

import { ask, failed, may, run } from "./api.js";
import { bytesOf, shown } from "./bytes.js";
import { h } from "./dom.js";
import { size, span } from "./format.js";
import { holders } from "./holders.js";
import { button, confirm, copy, facts, state, user } from "./parts.js";
import { conflicts, sideBySide } from "./settle.js";
import { Value } from "./value.js";

export class Key {
  type = "";
  ttl = -1;
  memory = 0;
  encoding = "";
  /** @type {import("./holders.js").Where | null} */
  where = null;
  /** @type {import("./settle.js").Conflict[]} */
  conflicts = [];
  /** What the user may do with it. */
  rights = { del: false, expire: false, persist: false, set: false, resolve: false };
  /** @type {Value | null} */
  value = null;
  copied = false;

  /**
   * @param {import("./main.js").App} app
   * @param {number} db
   * @param {string} name
   * @param {() => void} gone
   */
  constructor(app, db, name, gone) {
    this.app = app;
    this.db = db;
    this.name = name;
    this.gone = gone;
  }

  async read() {
    const { name, db } = this;
    const [answer] = await ask([
      {
        db,
        commands: [
          ["TYPE", name],
          ["PTTL", name],
          ["MEMORY", "USAGE", name],
          ["OBJECT", "ENCODING", name],
        ],
      },
    ]);
    if (answer.error !== undefined) throw new Error(answer.error);
    const [type, ttl, memory, encoding] = answer.replies;
    if (failed(type)) throw new Error(type.error);
    [this.type, this.ttl] = [String(type), Number(ttl)];
    [this.memory, this.encoding] = [
      typeof memory === "number" ? memory : 0,
      typeof encoding === "string" ? encoding : "",
    ];
    this.value = type === "none" ? null : new Value(this.app, db, name, this.type);
    const [del, expire, persist, set, resolve] = await may(
      ["DEL", name],
      ["EXPIRE", name, 1],
      ["PERSIST", name],
      ["SET", name, ""],
      ["RESOLVE", name, "", ""],
    );
    this.rights = { del, expire, persist, set, resolve };
    this.where = await holders(name, db).catch(() => null);
    await this.value?.more();
    const fields = this.type === "hash" && this.where?.siblings ? this.value?.rows.map((r) => r[0]) : undefined;
    this.conflicts =
      this.type === "string" || fields || (this.where?.siblings && this.type !== "none")
        ? await conflicts(db, name, fields)
        : [];
  }

  /**
   * Asks for confirmation, runs a command on the key, and reloads it.
   * @param {string} title
   * @param {string} yes
   * @param {import("./dom.js").Child} text
   * @param {(string | number)[]} command
   * @param {boolean} [danger]
   */
  async change(title, yes, text, command, danger) {
    if (
      !(await confirm({
        title,
        yes,
        danger,
        text: [
          h("p", null, h("span", { class: "quote" }, user(this.name)), this.db ? ` in database ${this.db}` : ""),
          text && h("p", null, text),
        ],
      }))
    )
      return;
    await run(command, { db: this.db });
    if (command[0] === "DEL") this.gone();
    else await this.read();
  }

  #actions() {
    const { name, rights } = this;
    const expire = (/** @type {SubmitEvent} */ e) => {
      e.preventDefault();
      const seconds = String(new FormData(/** @type {HTMLFormElement} */ (e.target)).get("seconds"));
      this.app.act(() =>
        this.change("Set a TTL on this key?", "Set TTL", `It will expire in ${span(Number(seconds))}.`, [
          "EXPIRE",
          name,
          seconds,
        ]),
      );
    };
    return h(
      "div",
      { class: "buttons" },
      button(this.app, this.copied ? "Copied" : "Copy the name", async () => {
        await copy(shown(name));
        this.copied = true;
      }),
      rights.expire &&
        h(
          "form",
          { class: "row", onsubmit: expire },
          h(
            "label",
            null,
            "Expires in seconds",
            h("input", { name: "seconds", type: "number", min: 1, required: true, size: 8 }),
          ),
          h("button", null, "Set"),
        ),
      rights.persist &&
        this.ttl > 0 &&
        button(this.app, "Never expire", () =>
          this.change("Remove the TTL of this key?", "Remove TTL", "It will never expire.", ["PERSIST", name]),
        ),
      rights.del &&
        button(
          this.app,
          "Delete",
          () => this.change("Delete this key?", "Delete", "This cannot be undone.", ["DEL", name], true),
          { class: "danger" },
        ),
    );
  }

  #edit() {
    const current = this.value?.whole;
    if (this.type !== "string" || !this.rights.set || current === undefined || this.conflicts.length > 0) return null;
    const save = (/** @type {SubmitEvent} */ e) => {
      e.preventDefault();
      const value = bytesOf(
        String(new FormData(/** @type {HTMLFormElement} */ (e.target)).get("value")).replaceAll("\r\n", "\n"),
      );
      this.app.act(() =>
        this.change("Replace the value?", "Replace", `${size(current.length)} become ${size(value.length)}.`, [
          "SET",
          this.name,
          value,
          "KEEPTTL",
        ]),
      );
    };
    return h(
      "details",
      { "data-key": "edit" },
      h("summary", null, "Edit"),
      h(
        "form",
        { class: "stack", onsubmit: save },
        h("textarea", { name: "value", rows: 6, "aria-label": "Value" }, shown(current, true)),
        h("button", null, "Save"),
      ),
    );
  }

  draw() {
    const { type, where } = this;
    if (type === "")
      return h("p", { class: "empty" }, this.app.busy ? "Reading the key…" : "The key could not be read.");
    const head = h("h2", { class: "key-name" }, user(this.name, 1000));
    if (type === "none")
      return [head, h("p", { class: "empty" }, "There is no such key. It may have expired or been deleted.")];
    return h(
      "article",
      { "data-key": `${this.db}/${this.name}` },
      head,
      facts([
        ["Type", type],
        ["Expires in", this.ttl > 0 ? span(this.ttl / 1000) : "never"],
        ["Memory", this.memory ? size(this.memory) : "–"],
        ["Encoding", this.encoding || "–"],
        ["Length", this.value?.length ?? "–"],
      ]),
      this.conflicts.map((c) => sideBySide(this.app, c, this.rights.resolve, () => this.read())),
      this.#actions(),
      h("h3", null, "Value"),
      this.value?.draw(),
      this.#edit(),
      where && [
        h("h3", null, "Replicas"),
        h(
          "p",
          null,
          `Slot ${where.slot}. `,
          where.equal
            ? state("ok", "its replicas are equal")
            : state("warn", "its replicas differ, or a write is in progress"),
        ),
        where.leader(this.app.cluster),
        where.table(this.app.cluster),
      ],
    );
  }
}
