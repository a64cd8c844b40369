// Takes locks with Redlock, and adds and runs jobs with BullMQ, through the node at REDIS_URL.
// bench/chaos/libraries.go says how it is run.
import type { EventEmitter } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { type Job, Queue, Worker } from "bullmq";
import { Redis } from "ioredis";
import Redlock from "redlock";

const { hostname: host, port } = new URL(process.env.REDIS_URL ?? "");
const connection = { host, port: Number(port), retryStrategy: () => 100 };
const log = (e: Error) => console.error(e.message);
const logged = <T extends EventEmitter>(emitter: T) => emitter.on("error", log);

let loading = true;
process.stdin.on("end", () => (loading = false)).resume();

// repeat runs a step until the load ends. Faults make steps fail.
async function repeat(step: (n: number) => Promise<void>) {
  for (let n = 0; loading; n++) {
    await step(n).catch(log);
    await sleep(50);
  }
}

// The types of Redlock 4 describe only an older ioredis.
const client = logged(new Redis(connection)) as unknown as Redlock.CompatibleRedisClient;
// Redlock releases the lock after a failed attempt, and retries with the same value. If that release is in doubt, it
// may take effect after the retry has succeeded. So each attempt here is a new lock.
const redlock = new Redlock([client], { retryCount: 0 });

// hold tries to take a lock. Some holders extend it, and some leave it to expire.
async function hold(name: string, n: number) {
  const lock = await redlock.lock(name, 1000).catch(() => null);
  if (!lock) return;
  const from = Date.now();
  await sleep(20);
  let to = Date.now();
  try {
    if (n % 5 === 1) await lock.extend(1000); // a failure releases the lock
    await sleep(n % 50 === 49 ? Math.max(0, lock.expiration - Date.now()) : 20);
    to = Date.now();
  } finally {
    console.log(`held ${name} ${from} ${Math.min(to, lock.expiration)}`);
  }
  if (to < lock.expiration) await lock.unlock();
}

for (const name of ["lock:a", "lock:b"]) repeat((n) => hold(name, n));

// The first queue's keys share a slot, and the second's do not.
for (const name of ["{tagged}", "plain"]) {
  const queue = logged(new Queue(name, { connection }));
  repeat(async (n) => {
    // ioredis repeats a command after a broken connection. The id makes that harmless for as long as the job is kept.
    const job = await queue.add("job", {}, { jobId: `${name}-${host}-${n}`, removeOnComplete: { age: 300 } });
    console.log(`added bullmq ${job.id}`);
    await sleep(100);
  });

  // BullMQ starts a job again if its worker could not report the result. Each pop increments attemptsStarted.
  const work = async (job: Job) => console.log(`popped bullmq ${job.id} ${job.attemptsStarted}`);
  const recovery = { lockDuration: 4000, stalledInterval: 2000, maxStalledCount: 1000, runRetryDelay: 200 };
  logged(new Worker(name, work, { connection, concurrency: 2, ...recovery }));
}
