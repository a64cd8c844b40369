// GraphQL subscriptions over Redis, from one node to subscribers at the others; see clients/run.
import { buildSchema, parse, subscribe } from "graphql";
import { RedisPubSub } from "graphql-redis-subscriptions";
import Redis from "ioredis";
import { protocol, same, run } from "./common.js";

const schema = buildSchema(`
  type Query { none: String }
  type Subscription { added(list: String!): Int }
`);

// The library makes its own connections with the ioredis 5 that it depends on, which speaks RESP2 only.
async function connect(_mode, ports) {
  return ports.map((port) => {
    const connection = { host: "127.0.0.1", port };
    if (protocol === 2) return new RedisPubSub({ connection });
    return new RedisPubSub({ publisher: new Redis(connection), subscriber: new Redis(connection) });
  });
}

async function listen(pubsub, list) {
  const document = parse(`subscription { added(list: "${list}") }`);
  const iterator = (_, args) => pubsub.asyncIterableIterator(`added.${args.list}`);
  const events = await subscribe({ schema, document, rootValue: { added: (args) => iterator(null, args) } });
  if (!events[Symbol.asyncIterator]) throw new Error(`subscribe: ${JSON.stringify(events)}`);
  return events;
}

async function take(events, count) {
  const got = [];
  while (got.length < count) got.push((await events.next()).value.data.added);
  return got;
}

async function checks(nodes) {
  const lists = ["a", "b", "a"];
  const subscriptions = await Promise.all(lists.map((list, i) => listen(nodes[i % nodes.length], list)));
  const took = subscriptions.map((events) => take(events, 101));
  await Promise.all(nodes.map((pubsub) => pubsub.getSubscriber().ping())); // behind SUBSCRIBE
  for (let n = 0; n < 100; n++) {
    await nodes[0].publish("added.a", { added: n });
    await nodes[0].publish("added.b", { added: -n });
  }
  await nodes[0].publish("added.a", { added: 1000 });
  await nodes[0].publish("added.b", { added: 1000 });
  const numbers = Array.from({ length: 100 }, (_, i) => i);
  const want = { a: [...numbers, 1000], b: [...numbers.map((n) => 0 - n), 1000] };
  for (const [i, list] of lists.entries()) same(await took[i], want[list], `what subscriber ${i} of ${list} has heard`);
}

run(connect, checks, "graphql");
