// The cluster's problems, most severe first, each with its impact on clients and a remedy.

import { count, many, percent, size, span } from "./format.js";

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
    return [
      {
        level: "bad",
        what: `${c.self.address}, the node serving this page, has left the cluster`,
        means: "Its view of the cluster is stale.",
        todo: "Open the console of another node.",
      },
    ];
  }
  const members = c.members.filter((m) => m.state !== "removed");
  const gone = members.filter((m) => !m.alive);
  const names = gone.map((m) => m.address).join(", ");
  if (c.without > 0) {
    const keys = `the keys of ${many(c.without, "slot")}`;
    out.push({
      level: "bad",
      what: `${percent(c.without / slots)} of all keys ${c.serves ? "are degraded" : "have no quorum"}`,
      means: c.serves
        ? `Fallbacks serve ${keys}. Writes succeed, and reads may miss earlier writes.`
        : `Clients get -CLUSTERDOWN or -NOQUORUM for ${keys}.`,
      todo: gone.length > 0 ? `Start ${names}.` : "Check the nodes' logs and the network between them.",
    });
  }
  const about = c.self?.info;
  const withoutMajority = Number(about?.serial_slots_without_majority ?? 0);
  if (withoutMajority > 0 && (about?.serial_keys || Number(about?.serial_commands) > 0)) {
    out.push({
      level: "bad",
      what: `${percent(withoutMajority / slots)} of serial keys have no majority`,
      means: `This node refuses serial commands on ${many(withoutMajority, "slot")} with -CLUSTERDOWN.`,
      todo: gone.length > 0 ? `Start ${names}.` : "Check the nodes' logs and the network between them.",
    });
  }
  const closed = Math.max(0, ...members.map((m) => Number(m.info?.serial_slots_closed ?? 0)));
  if (closed > 0) {
    out.push({
      level: "bad",
      what: `${percent(closed / slots)} of serial keys have lost most of their stores`,
      means: `Serial commands on ${many(closed, "slot")} get -CLUSTERDOWN, since acknowledged writes may be gone.`,
      todo: "Stop the holders of locks, then run RING ACCEPT-LOSS.",
    });
  }
  for (let i = 0; about?.[`region_link${i}`]; i++) {
    const link = Object.fromEntries(about[`region_link${i}`].split(",").map((field) => field.split("=")));
    if (link.state === "streaming" && Math.max(link.lag_ms, link.unconfirmed_ms) < 10000) continue;
    out.push({
      level: "warn",
      what: `The link with region ${link.name} ${link.state === "down" ? "is down" : "lags"}`,
      means: `A disaster here would lose up to ${span(Number(about.region_at_risk_ms) / 1000)} of writes.`,
      todo: "It catches up by itself once it is connected. If the region is lost, remove it.",
      link: ["#/regions", "Regions"],
    });
  }
  if (gone.length > 0) {
    out.push({
      level: c.without > 0 ? "bad" : "warn",
      what: gone.length === 1 ? `${names} cannot be reached` : `${gone.length} nodes cannot be reached: ${names}`,
      means:
        c.without > 0
          ? "Too many replicas are down at once."
          : "Fallbacks keep its writes as hints. Another failure may cost a quorum.",
      todo: "Start it, and it catches up automatically. If it is permanently lost, remove or replace it.",
      link: ["#/ring", "Change the ring"],
    });
  }
  for (const m of members) {
    if (m.clockAhead > 0) {
      out.push({
        level: "bad",
        what: `The clock of ${m.address} is ${count(m.clockAhead / 1000)} s ahead`,
        means: "The other nodes reject it.",
        todo: "Correct its clock.",
      });
    }
    if (m.connectError !== "" && m.clockAhead === 0) {
      out.push({
        level: "warn",
        what: `${m.address} seems to run, but this node cannot connect to it`,
        means: m.connectError,
        todo: "Unless it has just stopped, check its peer-port in the firewall, advertise, and the network's MTU.",
      });
    }
    if (Number(m.info?.members_one_way) > 0) {
      out.push({
        level: "warn",
        what: `Some nodes cannot connect to ${m.address}`,
        means: "It reaches them, but is down for them.",
        todo: "Check its peer-port in the firewall, and advertise. Its log names those nodes.",
      });
    }
    if (Number(m.info?.members_tunneled) > 0) {
      out.push({
        level: "warn",
        what: `${m.address} reaches some nodes only through others`,
        means: "A direct link is down. Another failure may cost a quorum.",
        todo: "Check routes, firewalls and the MTU. Its log names those nodes.",
      });
    }
    if (m.alive && m.state === "filling") {
      out.push({
        level: "warn",
        what: `${m.address} is filling after the loss of its store`,
        means: "It serves no reads yet. Another failure may cost a quorum.",
        todo: "Stop no other node until it has its data.",
      });
    }
    if (m.slow) {
      out.push({
        level: "warn",
        what: `${m.address} is slow`,
        means: "Other nodes coordinate its slots until it recovers. Its own clients still wait for it.",
        todo: "Unless it is catching up after an outage, check its disk, processors and network.",
      });
    }
    if (m.alive && /version is older/.test(m.error)) {
      out.push({
        level: "note",
        what: `${m.address} runs an older version`,
        means: "Its statistics are missing here until it is upgraded.",
        todo: "",
      });
    } else if (m.alive && !m.info && m.error) {
      out.push({
        level: "warn",
        what: `${m.address} does not report its statistics`,
        means: `${m.error}.`,
        todo: "Its statistics are missing here. Check its log if this persists.",
      });
    }
    if (m.info?.disk_directory_missing === "1") {
      out.push({
        level: "bad",
        what: `The data directory of ${m.address}, or a file in it, was deleted, moved or replaced`,
        means: "It rejects writes that add data.",
        todo: "Move back what its log names. If it is gone, run kindred backup before you stop the node.",
      });
    } else if (m.info?.disk_descriptors_missing === "1") {
      out.push({
        level: "bad",
        what: `${m.address} has no free file descriptor for a checkpoint`,
        means: "It rejects writes that add data.",
        todo: "Raise its limit of open files with prlimit, or that of the machine.",
      });
    } else if (m.info?.disk_nearly_full === "1") {
      out.push({
        level: "bad",
        what: `The disk of ${m.address} is nearly full`,
        means: `It has ${size(Number(m.info.disk_free_bytes))} left, and rejects writes that add data.`,
        todo: "Free disk space, or delete keys.",
      });
    }
    if (m.info?.repair_paused === "1") {
      out.push({
        level: "note",
        what: `Repair is paused at ${m.address}`,
        means: "Divergent replicas are not repaired.",
        todo: "Resume it.",
        link: ["#/repair", "Repair"],
      });
    }
  }
  if (members.some((m) => m.info?.ring_changing === "1")) {
    out.push({
      level: "note",
      what: "The ring is changing",
      means: "Data is moving between nodes. Clients are not affected.",
      todo: "",
      link: ["#/ring", "Show progress"],
    });
  }
  if (c.siblings) {
    out.push({
      level: "note",
      what: "Clients read keys that have siblings",
      means: "They get the newest value.",
      todo: "",
      link: ["#/siblings", "Find and resolve them"],
    });
  }
  const hintBytes = members.reduce((n, m) => n + m.hintBytes, 0);
  if (hintBytes > 0 && gone.length === 0) {
    out.push({
      level: "note",
      what: `${size(hintBytes)} of hints are pending`,
      means: "They are delivered as soon as their nodes are back.",
      todo: "",
      link: ["#/repair", "Hints"],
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
  if (c.unreachable) return { level: "bad", text: "This node is not responding" };
  if (c.refused) return { level: "note", text: "Keys only" };
  if (!c.known) return { level: "note", text: "Loading" };
  if (c.self?.state === "removed") return { level: "bad", text: "This node has left" };
  const members = c.members.filter((m) => m.state !== "removed");
  const gone = members.filter((m) => !m.alive).length;
  if (c.without > 0) {
    return { level: "bad", text: `${percent(c.without / slots)} of keys ${c.serves ? "degraded" : "without quorum"}` };
  }
  if (gone > 0) return { level: "warn", text: `${gone} of ${many(members.length, "node")} down` };
  const worst = findings(c)[0]?.level;
  return worst === "bad" || worst === "warn"
    ? { level: worst, text: "Needs attention" }
    : { level: "ok", text: "Healthy" };
}
