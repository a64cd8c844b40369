// The cluster as it is: every node is asked for its own figures, at short intervals while somebody looks.

import { ask, Away, failed, info, LoggedOut, may, pairs } from "./api.js";
import { histograms, percentile, since, sum } from "./latency.js";

/** @typedef {import("./latency.js").Histogram} Histogram */

/**
 * @typedef {object} Member a node, as the one that was asked sees it and as it tells of itself
 * @property {string} id
 * @property {string} address of its client port
 * @property {string} host
 * @property {number} httpPort
 * @property {boolean} self
 * @property {string} zone
 * @property {number} weight
 * @property {string} state
 * @property {boolean} alive
 * @property {number} replicates slots
 * @property {number} coordinates slots
 * @property {number} clockAhead milliseconds
 * @property {string} version
 * @property {string} store the number that its writes carry
 * @property {Record<string, string> | null} info null while it does not tell
 * @property {string} error why it does not
 * @property {Map<string, Histogram>} recent what its commands took since the look before
 * @property {number} rate commands of clients a second
 * @property {number} errors errors answered a second
 * @property {number} owed bytes of hints that others keep for it
 */

/** @typedef {{ at: number, rate: number, errors: number, p50: number, p99: number }} Moment */

/** How long the page remembers, and how often it asks. */
export const pause = 2000;
const moments = 150;

/** @typedef {{ at: number, info: Record<string, string>, histograms: Map<string, Histogram>, owes: Map<string, number> }} Look */

export class Cluster {
  /** @type {Member[]} */
  members = [];
  /** @type {Moment[]} */
  history = [];
  /** Why nothing is known of now; empty while all is well. */
  away = "";
  /** Why the node, which does answer, tells this user nothing about the cluster; empty when it does. */
  refused = "";
  /** The user may ask how long commands take, and what is kept for others. What is refused would stand in ACL LOG each time. */
  rights = { latency: false, hints: false };
  known = false;
  /** Clients have read strings with several values since the page was opened. */
  siblings = false;
  /** @type {Map<string, Look>} */
  #looks = new Map();
  /** Some node was looked at twice, so that there are rates. */
  #measured = false;

  /** @param {string} id */
  member(id) {
    return this.members.find((m) => m.id === id);
  }

  get self() {
    return this.members.find((m) => m.self);
  }

  /** How many slots have no quorum, by the node that sees most of them. */
  get without() {
    return Math.max(0, ...this.members.map((m) => Number(m.info?.slots_without_quorum ?? 0)));
  }

  /** Whether the node behind the page reaches enough nodes for reads and writes, counting fallbacks. */
  get serves() {
    const about = this.self?.info;
    if (!about) return this.without === 0;
    const needed = Math.max(Number(about.read_quorum), Number(about.write_quorum));
    return this.without === 0 || Number(about.members_alive) >= needed;
  }

  /** Finds out what the user may ask, and returns whether that is enough to see the cluster. */
  async #mayLook() {
    const [ring, figures, latency, hints] = await may(["RING", "NODES"], ["INFO"], ["LATENCY", "HISTOGRAM"], ["HINTS"]);
    this.rights = { latency, hints };
    this.away = "";
    this.refused = ring && figures ? "" : "To see the cluster, this user needs the right to run RING NODES and INFO.";
    return !this.refused;
  }

  /** Looks at all nodes once. */
  async look() {
    const near = { timeout: 5000, commands: [["RING", "NODES"]] };
    const others = this.members.filter((m) => m.alive && m.state !== "removed").map((m) => m.id);
    let answers;
    try {
      if ((!this.known || this.refused) && !await this.#mayLook()) return;
      const figures = [["INFO", "server", "clients", "memory", "stats", "kindred"]];
      if (this.rights.latency) figures.push(["LATENCY", "HISTOGRAM"]);
      if (this.rights.hints) figures.push(["HINTS"]);
      answers = await ask([near, ...others.map((node) => ({ node, timeout: 1500, commands: figures }))]);
    } catch (e) {
      if (e instanceof LoggedOut) throw e;
      this.away = e instanceof Away ? e.message : String(/** @type {Error} */ (e).message);
      return;
    }
    const [first, ...rest] = answers;
    const nodes = first.replies?.[0];
    if (failed(nodes)) {
      [this.away, this.refused] = ["", `The node refuses RING NODES: ${nodes.error}`];
      return;
    }
    if (!Array.isArray(nodes)) {
      this.away = first.error ?? "The node does not tell of the ring.";
      return;
    }
    this.away = "";
    this.members = nodes.map((reply) => memberOf(pairs(reply))).sort((a, b) => a.address.localeCompare(b.address, "en", { numeric: true }));
    rest.forEach((answer, i) => this.#take(others[i], answer));
    for (const look of this.#looks.values()) {
      for (const [owner, bytes] of look.owes) {
        const m = this.member(owner);
        if (m) m.owed += bytes;
      }
    }
    // The first look learns who there is.
    if (!this.known && others.length === 0 && this.members.length > 0) {
      this.known = true;
      await this.look();
      return;
    }
    if (this.#measured) this.#remember();
  }

  /**
   * @param {string} id
   * @param {import("./api.js").Answer} answer
   */
  #take(id, answer) {
    const m = this.member(id);
    if (!m) return;
    const replies = [...(answer.replies ?? [])];
    const text = replies.shift();
    const latencies = this.rights.latency ? replies.shift() : null;
    const hints = this.rights.hints ? replies.shift() : null;
    if (answer.error !== undefined || failed(text)) {
      m.error = answer.error ?? /** @type {import("./api.js").Failure} */ (text).error;
      this.#looks.delete(id);
      return;
    }
    m.info = info(text);
    m.info.connected_clients = String(Number(m.info.connected_clients) - 1); // one is this question
    const look = {
      at: Number(m.info.server_time_usec) / 1e6,
      info: m.info,
      histograms: Array.isArray(latencies) ? histograms(latencies) : new Map(),
      owes: new Map(Array.isArray(hints) ? hints.map(pairs).map((h) => [h.owner, h.bytes]) : []),
    };
    const before = this.#looks.get(id);
    this.#looks.set(id, look);
    const seconds = before ? look.at - before.at : 0;
    if (!before || seconds <= 0) return;
    this.#measured = true;
    for (const [name, now] of look.histograms) {
      const added = since(now, before.histograms.get(name));
      if (added.calls > 0) m.recent.set(name, added);
    }
    /** @param {string} field */
    const grown = (field) => Math.max(0, Number(look.info[field]) - Number(before.info[field])) / seconds;
    m.rate = !this.rights.latency ? grown("total_commands_processed") : sum([...m.recent.values()]).calls / seconds;
    this.siblings ||= grown("siblings_seen") > 0;
    m.errors = grown("noquorum_errors") + grown("clusterdown_errors");
  }

  #remember() {
    const all = sum(this.members.flatMap((m) => [...m.recent.values()]));
    const add = (/** @type {"rate" | "errors"} */ field) => this.members.reduce((n, m) => n + m[field], 0);
    this.history.push({ at: Date.now(), rate: add("rate"), errors: add("errors"), p50: percentile(all, 0.5), p99: percentile(all, 0.99) });
    if (this.history.length > moments) this.history.shift();
  }
}

/**
 * @param {Record<string, any>} n an entry of RING NODES
 * @returns {Member}
 */
function memberOf(n) {
  const host = n.host.includes(":") ? `[${n.host}]` : n.host;
  return {
    id: n.id, address: `${host}:${n.port}`, host, httpPort: n["http-port"] ?? 0, self: n.self === 1, zone: n.zone, weight: n.weight, state: n.state,
    alive: n.alive === 1, replicates: n.replicates, coordinates: n.coordinates, clockAhead: n["clock-ahead"], version: n.version, store: n.store,
    info: null, error: "", recent: new Map(), rate: 0, errors: 0, owed: 0,
  };
}
