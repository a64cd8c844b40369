// What is wrong with the cluster, what that means for clients, and what to do. The worst comes first.

import { count, many, percent, size } from "./format.js";

/** @typedef {import("./cluster.js").Cluster} Cluster */
/** @typedef {"bad" | "warn" | "note"} Level */
/** @typedef {{ level: Level, what: string, means: string, todo: string, link?: [string, string] }} Finding */

const slots = 16384;

/**
 * @param {Cluster} c
 * @returns {Finding[]}
 */
export function findings(c) {
  const out = /** @type {Finding[]} */ ([]);
  if (c.self?.state === "removed") {
    return [{ level: "bad", what: `${c.self.address}, the node behind this page, has left the cluster`, means: "What it knows of the others is old.", todo: "Open the console of another node." }];
  }
  const members = c.members.filter((m) => m.state !== "removed");
  const gone = members.filter((m) => !m.alive);
  const names = gone.map((m) => m.address).join(", ");
  if (c.without > 0) {
    const keys = `the keys of ${many(c.without, "slot")}`;
    out.push({
      level: "bad", what: `${percent(c.without / slots)} of all keys ${c.serves ? "are degraded" : "have no quorum"}`,
      means: c.serves
        ? `Fallbacks serve ${keys}. Writes succeed, and reads may miss earlier writes.`
        : `Clients get -CLUSTERDOWN or -NOQUORUM for ${keys}.`,
      todo: gone.length > 0 ? `Start ${names}.` : "Look at the logs of the nodes, and at the network between them.",
    });
  }
  if (gone.length > 0) {
    out.push({
      level: c.without > 0 ? "bad" : "warn", what: gone.length === 1 ? `${names} cannot be reached` : `${gone.length} nodes cannot be reached: ${names}`,
      means: c.without > 0 ? "Too many replicas are away at once." : "Other nodes stand in, and keep its writes for it. Another failure may cost a quorum.",
      todo: "Start it, and it gets what it missed by itself. If it is gone for good, have it removed or replaced.", link: ["#/ring", "Change the ring"],
    });
  }
  for (const m of members) {
    if (m.clockAhead > 0) {
      out.push({ level: "bad", what: `The clock of ${m.address} is ${count(m.clockAhead / 1000)} s ahead`, means: "The others refuse it.", todo: "Set its clock right." });
    }
    if (m.alive && /version is older/.test(m.error)) {
      out.push({ level: "note", what: `${m.address} runs an older version`, means: "Its figures are missing here until it is upgraded.", todo: "" });
    } else if (m.alive && !m.info && m.error) {
      out.push({ level: "warn", what: `${m.address} does not tell of itself`, means: `${m.error}.`, todo: "Its figures are missing here. Look at its log if that stays." });
    }
    if (m.info?.disk_nearly_full === "1") {
      out.push({
        level: "bad", what: `The disk of ${m.address} is nearly full`, means: `It has ${size(Number(m.info.disk_free_bytes))} left, and refuses what adds data.`,
        todo: "Make room on it, or delete keys.",
      });
    }
    if (m.info?.repair_paused === "1") {
      out.push({ level: "note", what: `Repair is paused at ${m.address}`, means: "Replicas that differ stay so.", todo: "Resume it.", link: ["#/repair", "Repair"] });
    }
  }
  if (members.some((m) => m.info?.ring_changing === "1")) {
    out.push({ level: "note", what: "The ring is changing", means: "Data moves between nodes. Clients notice nothing.", todo: "", link: ["#/ring", "Follow it"] });
  }
  if (c.siblings) {
    out.push({ level: "note", what: "Clients read keys that have several values", means: "They get the newest.", todo: "", link: ["#/siblings", "Find and settle them"] });
  }
  const owed = members.reduce((n, m) => n + m.owed, 0);
  if (owed > 0 && gone.length === 0) {
    out.push({
      level: "note", what: `${size(owed)} of writes wait for nodes that were away`, means: "They are sent as soon as those are back.", todo: "", link: ["#/repair", "Hints"],
    });
  }
  const weight = { bad: 0, warn: 1, note: 2 };
  return out.sort((a, b) => weight[a.level] - weight[b.level]);
}

/**
 * The state of the cluster in a few words.
 * @param {Cluster} c
 * @returns {{ level: Level | "ok", text: string }}
 */
export function verdict(c) {
  if (c.away) return { level: "bad", text: "This node does not answer" };
  if (c.refused) return { level: "note", text: "Keys only" };
  if (!c.known) return { level: "note", text: "Looking" };
  if (c.self?.state === "removed") return { level: "bad", text: "This node has left" };
  const members = c.members.filter((m) => m.state !== "removed");
  const gone = members.filter((m) => !m.alive).length;
  if (c.without > 0) {
    return { level: "bad", text: `${percent(c.without / slots)} of keys ${c.serves ? "degraded" : "without quorum"}` };
  }
  if (gone > 0) return { level: "warn", text: `${gone} of ${many(members.length, "node")} away` };
  const worst = findings(c)[0]?.level;
  return worst === "bad" || worst === "warn" ? { level: worst, text: "Needs a look" } : { level: "ok", text: "All well" };
}
