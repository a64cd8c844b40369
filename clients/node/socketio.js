// socket.io with its Redis adapter: two servers on different nodes share a room; see clients/run.
import { createServer } from "node:http";
import { Server } from "socket.io";
import { io } from "socket.io-client";
import { createAdapter } from "@socket.io/redis-adapter";
import { createClient } from "redis";
import { protocol, same, until, run } from "./common.js";

async function serve(port) {
  const pub = createClient({ url: `redis://127.0.0.1:${port}`, RESP: protocol });
  const sub = pub.duplicate();
  await Promise.all([pub.connect(), sub.connect()]);
  const http = createServer();
  const server = new Server(http, { adapter: createAdapter(pub, sub, { requestsTimeout: 5000 }) });
  server.on("connection", (socket) => socket.on("join", (room, done) => Promise.resolve(socket.join(room)).then(done)));
  await new Promise((done) => http.listen(0, "127.0.0.1", done));
  return { server, url: `http://127.0.0.1:${http.address().port}` };
}

async function connect(_mode, ports) {
  return Promise.all([serve(ports[0]), serve(ports[ports.length - 1])]);
}

async function checks(servers) {
  const heard = [];
  const sockets = await Promise.all(
    [0, 1, 0, 1].map(async (_, i) => {
      const socket = io(servers[i % 2].url, { transports: ["websocket"] });
      heard[i] = [];
      socket.on("news", (n) => heard[i].push(n));
      socket.on("question", (done) => done(i));
      await new Promise((done) => socket.on("connect", done));
      if (i < 3) await socket.emitWithAck("join", "room");
      return socket;
    }),
  );
  const [a, b] = servers.map((s) => s.server);
  await until(
    "both servers know of each other",
    async () => (await a.of("/").adapter.serverCount()) === 2 && (await b.of("/").adapter.serverCount()) === 2,
  );

  const numbers = Array.from({ length: 300 }, (_, i) => i);
  for (const n of numbers) a.to("room").emit("news", n);
  await until("the room has heard all", () => heard.slice(0, 3).every((h) => h.length >= numbers.length));
  b.emit("news", "end");
  await until("everybody has heard the end", () => heard.every((h) => h.at(-1) === "end"));
  for (const i of [0, 1, 2]) same(heard[i], [...numbers, "end"], `what client ${i} of the room has heard`);
  same(heard[3], ["end"], "what the client outside the room has heard");

  same((await a.in("room").fetchSockets()).length, 3, "the sockets of the room at all servers");
  same((await b.timeout(5000).emitWithAck("question")).sort(), [0, 1, 2, 3], "answers of all clients");
  b.in("room").disconnectSockets();
  await until("the room is empty", async () => (await a.in("room").fetchSockets()).length === 0);
  for (const socket of sockets) socket.close();
}

run(connect, checks, "socketio");
