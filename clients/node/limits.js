// Rate limits and locks through several nodes; see clients/run.
import Redis from "ioredis";
import { RateLimiterRedis } from "rate-limiter-flexible";
import Redlock from "redlock";
import { sleep, same, whileKilled, leave, run } from "./common.js";

async function connect(_mode, ports) {
  return ports.map((port) => new Redis({ host: "127.0.0.1", port }));
}

const limitersOf = (nodes) =>
  nodes.map(
    (storeClient) => new RateLimiterRedis({ storeClient, keyPrefix: `limit-${process.pid}`, points: 10, duration: 60 }),
  );

async function limits(nodes) {
  const limiters = limitersOf(nodes);
  const outcomes = await Promise.allSettled(
    Array.from({ length: 25 }, (_, i) => limiters[i % limiters.length].consume("user")),
  );
  const passed = outcomes.filter((outcome) => outcome.status === "fulfilled");
  same(passed.length, 10, "requests that a limit of 10 lets pass");
  same(
    passed.map(({ value }) => value.remainingPoints).sort((a, b) => a - b),
    Array.from({ length: 10 }, (_, i) => i),
    "what is left each time",
  );
  for (const { reason } of outcomes.filter((outcome) => outcome.status === "rejected"))
    if (reason instanceof Error) throw reason;
}

async function locks(nodes) {
  const lock = `lock-${process.pid}`;
  const ways = nodes.map((node) => new Redlock([node], { retryCount: 1000, retryDelay: 5, retryJitter: 5 }));
  let inside = 0;
  let n = 0;
  await Promise.all(
    Array.from({ length: 30 }, async (_, i) => {
      const held = await ways[i % ways.length].lock(lock, 10000);
      same(++inside, 1, "clients inside the lock");
      const before = n;
      await sleep(1);
      n = before + 1;
      inside--;
      await held.unlock();
    }),
  );
  same(n, 30, "counted under the lock");
}

async function checks(nodes) {
  await limits(nodes);
  await locks(nodes);
}

// dies counts under a lock and exhausts rate limits while a node is killed. The clients use the other nodes.
async function dies(nodes, name, mode) {
  const alive = nodes.slice(0, 2);
  const limiters = limitersOf(alive);
  const ways = alive.map((node) => new Redlock([node], { retryCount: 200, retryDelay: 5, retryJitter: 5 }));
  const counter = `${name}:${mode}:${process.pid}`;
  let inside = 0;
  let count = 0;
  await whileKilled(async (n) => {
    const outcomes = await Promise.allSettled(
      Array.from({ length: 15 }, (_, i) => limiters[i % 2].consume(`user-${n}`)),
    );
    const passed = outcomes.filter((outcome) => outcome.status === "fulfilled").length;
    const unknown = outcomes.filter(({ reason }) => reason instanceof Error).length;
    if (passed > 10 || passed + unknown < 10)
      throw new Error(`a limit of 10 let ${passed} pass, and ${unknown} failed`);
    await Promise.all(
      ways.map(async (way) => {
        const held = await way.lock(`lock-${counter}`, 3000);
        same(++inside, 1, "clients inside the lock");
        same(Number(await alive[count % 2].get(counter)), count, "the count under the lock");
        await alive[(count + 1) % 2].set(counter, ++count);
        inside--;
        await held.unlock().catch(() => {}); // it ends by itself
      }),
    );
  });
  leave([[counter, count]], `counter at ${count}`);
}

run(connect, checks, "limits", dies);
