// BullMQ jobs with retries, delays, priorities and several workers; see clients/run.
import { Queue, QueueEvents, Worker } from "bullmq";
import { protocol, same, until, repeated, whileKilled, leave, run } from "./common.js";

// Workers and queues report errors if they close during a command, which is expected.
const quiet = (o) => o.on("error", () => {});

async function connect(_mode, ports) {
  return { host: "127.0.0.1", port: ports[0], protocol };
}

async function checks(connection) {
  const queue = quiet(new Queue(`jobs-${process.pid}`, { connection }));
  const events = quiet(new QueueEvents(queue.name, { connection }));
  queue.setMaxListeners(100); // one for each job that is waited for
  await events.waitUntilReady();
  const done = [];
  const work = (concurrency) =>
    quiet(
      new Worker(
        queue.name,
        async (job) => {
          if (job.attemptsMade < job.data.failures) throw new Error("once more");
          done.push(job.data.n);
          return 2 * job.data.n;
        },
        { connection, concurrency },
      ),
    );
  const numbers = Array.from({ length: 40 }, (_, n) => n);
  const workers = [work(2), work(2), work(2)];
  const jobs = await queue.addBulk(
    numbers.map((n) => ({
      name: "double",
      data: { n, failures: n % 3 },
      opts: { attempts: 3, backoff: { type: "fixed", delay: 20 } },
    })),
  );
  same(
    await Promise.all(jobs.map((job) => job.waitUntilFinished(events, 20000))),
    numbers.map((n) => 2 * n),
    "results",
  );
  same(
    done.sort((a, b) => a - b),
    numbers,
    "jobs that were done",
  );
  same((await queue.getJob(jobs[2].id)).attemptsMade, 3, "attempts at a job that fails twice");

  const began = Date.now();
  await (await queue.add("late", { n: 1 }, { delay: 300 })).waitUntilFinished(events, 20000);
  if (Date.now() - began < 300) throw new Error(`a job with a delay of 300 ms is done after ${Date.now() - began} ms`);

  await Promise.all(workers.map((worker) => worker.close()));
  done.length = 0;
  const ranked = await Promise.all([3, 1, 2].map((n) => queue.add("ranked", { n }, { priority: n })));
  const last = work(1);
  await Promise.all(ranked.map((job) => job.waitUntilFinished(events, 20000)));
  same(done, [1, 2, 3], "jobs by their priority");
  same(
    [await queue.getCompletedCount(), await queue.getFailedCount()],
    [44, 0],
    "jobs that are completed, and that failed",
  );
  await Promise.all([last.close(), events.close(), queue.close()]);
}

// dies runs jobs while a node is killed. The job id makes it safe to repeat an add.
async function dies(connection, name, mode) {
  const queue = quiet(new Queue(`${name}-${process.pid}`, { connection }));
  const client = await queue.getBackend().client;
  const done = async (job) => repeated(mode, () => client.set(job.data.key, job.data.value));
  const workers = [1, 2].map(() =>
    quiet(new Worker(queue.name, done, { connection, concurrency: 4, lockDuration: 4000, stalledInterval: 2000 })),
  );
  const added = [];
  await whileKilled(async (n) => {
    const job = { key: `${name}:${mode}:${n}`, value: `v${n}` };
    await repeated(mode, () => queue.add("write", job, { jobId: `job-${n}` }));
    added.push([job.key, job.value]);
  });
  await until(
    "all jobs are done",
    async () => (await repeated(mode, () => queue.getCompletedCount())) === added.length,
  );
  leave(added, "jobs");
  await Promise.all(workers.map((worker) => worker.close()));
}

run(connect, checks, "bullmq", dies);
