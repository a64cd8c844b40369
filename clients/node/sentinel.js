// ioredis with nodes as its Sentinels; see clients/run. It reconnects and resends by itself.
import Redis from "ioredis";
import { protocol, same, sameProtocol, run } from "./common.js";

async function connect(_mode, ports) {
  const sentinels = ports.map((port) => ({ host: "127.0.0.1", port }));
  const r = new Redis({ name: "mymaster", sentinels, protocol, failoverDetector: true });
  r.on("error", () => {}); // commands tell of their own failures
  return r;
}

async function checks(r) {
  sameProtocol(await r.client("INFO"));
  same(await r.set("sentinel:io", "v"), "OK", "SET");
  same(await r.get("sentinel:io"), "v", "GET");
  console.log("ok");
}

run(connect, checks, "io");
