// The state of a key on each replica.

import { pairs, run } from "./api.js";
import { h } from "./dom.js";
import { count, size } from "./format.js";
import { state, table } from "./parts.js";

/**
 * @typedef {object} Where
 * @property {string} key
 * @property {number} slot
 * @property {boolean} equal
 * @property {(c: import("./cluster.js").Cluster) => HTMLElement | null} leader of a serial key
 * @property {string[]} primaries
 * @property {boolean} siblings some replica has more versions than cells
 * @property {(c: import("./cluster.js").Cluster) => HTMLElement} table
 */

/**
 * @param {string} key
 * @param {number} db
 * @returns {Promise<Where>}
 */
export async function holders(key, db) {
  const where = pairs(await run(["RING", "WHERE", key], { db }));
  const replicas = /** @type {Record<string, any>[]} */ (where.replicas.map(pairs));
  // Show a fallback only if it holds the key.
  const shown = replicas.filter((r) => r.role !== "fallback" || (r.kind && r.kind !== "none"));
  return {
    key,
    slot: where.slot,
    equal: where.equal === 1,
    leader: (c) => {
      if (where.serial !== 1) return null;
      if (!where.leader) return h("p", null, state("bad", "A serial key without a majority"));
      return h("p", null, `A serial key, led by ${c.member(where.leader)?.address ?? where.leader.slice(0, 8)}.`);
    },
    primaries: replicas.filter((r) => r.role === "primary").map((r) => r.node),
    siblings: replicas.some((r) => r.versions > r.cells),
    table: (c) =>
      table(
        "Replicas of the key",
        ["Node", "Role", "Type", { name: "Size", number: true }, { name: "Versions", number: true }, "Digest"],
        shown.map((r) => ({
          key: r.node,
          cells: [
            c.member(r.node)?.address ?? r.node.slice(0, 8),
            r.role,
            r.error ? state("bad", r.error) : r.kind === "none" ? "nothing" : r.kind,
            r.error ? "–" : size(r.bytes),
            r.error ? "–" : count(r.versions),
            r.digest?.slice(0, 8) ?? "–",
          ],
        })),
      ),
  };
}
