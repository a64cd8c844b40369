// Helpers of the Node.js clients; see clients/run.
import fs from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";

// The RESP version to use. ioredis and node-redis default to 3 since version 6.
const protocol = Number(process.env.RESP ?? 3);

const binary = Buffer.concat([Buffer.from(Array.from({ length: 256 }, (_, i) => i)), Buffer.from("\r\n$-1\r\n\0")]);

function same(got, want, what) {
  if (!isDeepStrictEqual(got, want))
    throw new Error(`${what}: got ${JSON.stringify(got)}, want ${JSON.stringify(want)}`);
}

// sameProtocol checks a reply of CLIENT INFO, since ioredis silently falls back to RESP2 if HELLO 3 is refused.
function sameProtocol(info) {
  same(Number(info.match(/resp=(\d)/)[1]), protocol, "the protocol");
}

async function error(text, promise) {
  let got;
  try {
    got = await promise;
  } catch (e) {
    if (!e.message.startsWith(text)) throw new Error(`the error is "${e.message}", want "${text}"`);
    return;
  }
  throw new Error(`got ${JSON.stringify(got)}, want the error "${text}"`);
}

// until polls for a condition.
async function until(what, reached) {
  for (const limit = Date.now() + 15000; !(await reached()); await sleep(10)) {
    if (Date.now() > limit) throw new Error(`not in time: ${what}`);
  }
}

// repeated runs a command that may run twice. CLUSTERDOWN says that nothing was done. NOQUORUM says that the command
// may have been done, so only commands that can be repeated come here: GET, and SET of the same value. Connections fail
// to the dead node only, which only the client for clusters has.
let again = 0;
async function repeated(mode, call) {
  for (let tries = 0; ; tries++) {
    try {
      return await call();
    } catch (e) {
      const refused = /^(CLUSTERDOWN|NOQUORUM)/.test(e.message);
      const broken = mode === "cluster" && !/^[A-Z]+ /.test(e.message);
      if (tries === 30 || !(refused || broken)) throw e;
      again++;
      await sleep(100);
    }
  }
}

// whileKilled repeats a step until some seconds after a node has been killed.
async function whileKilled(step) {
  const state = process.env.STATE;
  const limit = Date.now() + 40000;
  let end = 0;
  for (let n = 0; end === 0 || Date.now() < end; n++) {
    await step(n);
    if (n === 20) fs.writeFileSync(`${state}/begun`, "");
    if (end === 0 && fs.existsSync(`${state}/killed`)) end = Date.now() + 3000;
    if (Date.now() > limit) throw new Error("nobody killed a node");
    await sleep(1);
  }
}

// leave saves the acknowledged writes, which clients/run reads back.
function leave(acked, what) {
  fs.writeFileSync(`${process.env.STATE}/acked`, acked.map(([key, value]) => `${key} ${value}\n`).join(""));
  console.log(`${acked.length} ${what}, ${again} retried`);
}

// death writes and reads while a node is killed.
async function death(r, name, mode) {
  const retried = (call) => repeated(mode, call);
  const acked = [];
  await whileKilled(async (n) => {
    const key = `${name}:${mode}:${n}`;
    const value = `v${n}`;
    same(await retried(() => r.set(key, value)), "OK", `SET ${key}`);
    acked.push([key, value]);
    same(await retried(() => r.get(key)), value, `GET ${key}`);
  });
  for (const [key, value] of acked) same(await retried(() => r.get(key)), value, `GET ${key} at the end`);
  leave(acked, "writes");
}

// run runs the checks or the failover test with a client, and then exits even if it has open connections. The test's
// keys begin with name and the protocol, so that runs do not see each other's writes.
async function run(connect, checks, name, dies = death) {
  const [what, mode, ...ports] = process.argv.slice(2);
  try {
    const r = await connect(mode, ports.map(Number));
    await (what === "checks" ? checks(r, mode, ports) : dies(r, `${name}${protocol}`, mode));
  } catch (e) {
    console.error(e);
    process.exit(1);
  }
  process.exit(0);
}

export { protocol, binary, sleep, same, sameProtocol, error, until, repeated, whileKilled, leave, run };
