// Sessions of a web application with several servers, each using its own node; see clients/run.
import http from "node:http";
import { RedisStore } from "connect-redis";
import session from "express-session";
import { createClient } from "redis";
import { same, until, whileKilled, leave, run } from "./common.js";

const prefix = `session-${process.pid}:`;

// serve starts a web server whose sessions count visits. A visit carries its number, so it is safe to repeat.
async function serve(port) {
  const client = createClient({ url: `redis://127.0.0.1:${port}` });
  client.on("error", () => {});
  await client.connect();
  const store = new RedisStore({ client, prefix });
  const sessions = session({
    store,
    secret: "not a secret",
    resave: false,
    saveUninitialized: false,
    cookie: { maxAge: 60000 },
  });
  const server = http.createServer((request, response) => {
    const answer = (status, text) => response.writeHead(status).end(String(text));
    sessions(request, response, (failure) => {
      if (failure) return answer(503, failure.message);
      if (request.url === "/leave")
        return request.session.destroy((e) => (e ? answer(503, e.message) : answer(200, "bye")));
      const before = request.session.visits ?? 0;
      request.session.visits = Number(request.url.slice(1));
      request.session.save((e) => (e ? answer(503, e.message) : answer(200, before)));
    });
  });
  await new Promise((listening) => server.listen(0, "127.0.0.1", listening));
  return { client, url: `http://127.0.0.1:${server.address().port}` };
}

const connect = (_mode, ports) => Promise.all(ports.map(serve));

// browser visits the servers in turn with its cookie, and repeats a visit if the store was unavailable.
function browser(servers) {
  const b = { again: 0, visits: 0 };
  b.get = async (path) => {
    for (let tries = 0; ; tries++) {
      const response = await fetch(servers[(b.visits + tries) % servers.length].url + path, {
        headers: b.cookie ? { cookie: b.cookie } : {},
      });
      const text = await response.text();
      b.cookie ??= response.headers.get("set-cookie")?.split(";")[0];
      if (response.status === 200) return text;
      if (tries === 30) throw new Error(`${path}: ${text}`);
      b.again++;
    }
  };
  b.visit = async () => {
    const before = Number(await b.get(`/${b.visits + 1}`));
    if (before !== b.visits && !(b.again && before === b.visits + 1))
      throw new Error(`a session has ${before} visits, want ${b.visits}`);
    b.visits++;
  };
  b.key = () => prefix + decodeURIComponent(b.cookie).replace(/^connect.sid=s:|\..*$/g, "");
  return b;
}

async function checks(servers) {
  const browsers = Array.from({ length: 10 }, () => browser(servers));
  for (let i = 0; i < 20; i++) await Promise.all(browsers.map((b) => b.visit()));
  const { client } = servers[0];
  const left = await client.pTTL(browsers[0].key());
  if (left <= 50000 || left > 60000) throw new Error(`a session of a minute ends in ${left} ms`);
  await browsers[0].get("/leave");
  same(await client.exists(browsers[0].key()), 0, "the session of a user that left");
}

// dies keeps visiting while a node is killed. The servers use the other nodes.
async function dies(servers) {
  const browsers = Array.from({ length: 200 }, () => browser(servers.slice(0, 2)));
  await whileKilled((n) => browsers[n % browsers.length].visit());
  const { client } = servers[0];
  const kept = [];
  for (const b of browsers.filter(({ visits }) => visits > 0)) {
    await until("a session is read", async () => (b.text = await client.get(b.key()).catch(() => null)));
    same(JSON.parse(b.text).visits, b.visits, "visits of a session");
    kept.push([b.key(), b.text]);
  }
  leave(kept, "sessions");
}

run(connect, checks, "sessions", dies);
