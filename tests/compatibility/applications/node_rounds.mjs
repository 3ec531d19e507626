// node-redis with client-side caching, Socket.IO, BullMQ and ioredis for clusters: node_rounds.mjs NAME
// tests/harness/loomtools/comparison.py describes the interface.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";

const [ports, clusterPorts] = ["PORTS", "CLUSTER_PORTS"].map((name) => process.env[name].match(/\d+/g)?.map(Number) ?? []);
const host = "127.0.0.1";
const waitMs = 20_000;
const range = (count) => [...Array(count).keys()];
const onError = (error) => console.log(`error ${error.message}`);

// When a connection was last lost or still being opened; 0 once `counted` has found all clients again.
let lostAt = Date.now();
function onLost() {
  lostAt = Date.now();
  return 100; // The delay until the next attempt.
}

// Reads until the value is as expected, or for waitMs. Returns the last value.
async function awaiting(expected, read) {
  for (const deadline = Date.now() + waitMs; ; await sleep(5)) {
    const value = await read();
    if (value === expected || Date.now() > deadline) return value;
  }
}

// A count of connected clients must be right at once, unless one of them has lost its connection.
async function counted(expected, count) {
  for (;;) {
    const started = Date.now();
    const value = await count();
    if (value === expected) {
      if (lostAt < started) lostAt = 0;
      return value;
    }
    await sleep(20); // The close may be reported after the count.
    if (Date.now() > lostAt + waitMs) return value;
  }
}

async function nodeRedis(port, options = {}) {
  const { createClient } = await import("redis");
  return createClient({ socket: { host, port, reconnectStrategy: onLost }, ...options }).on("error", onError).connect();
}

// Each returns the function that plays a round.
const applications = {
  // A round changes one of ten groups of keys, so most of the copies were made several rounds ago.
  async "node-redis-caching"() {
    const { BasicClientSideCache } = await import("redis");
    const cache = new BasicClientSideCache();
    const reader = await nodeRedis(ports[0], { RESP: 3, clientSideCache: cache });
    const writer = await nodeRedis(ports[1]);
    return async (number) => {
      const keys = range(30).map((index) => `price:${number % 10}:${index}`);
      const read = () => Promise.all(keys.map((key) => reader.get(key)));
      await writer.mSet(keys.map((key) => [key, String(number)]));
      const stale = await awaiting(0, async () => (await read()).filter((value) => value !== String(number)).length);
      const cached = await awaiting(keys.length, async () => {
        const before = cache.stats().hitCount;
        await read();
        return cache.stats().hitCount - before;
      });
      return `${stale} stale, ${cached} cached`;
    };
  },

  // Three servers with one, two and three sockets. Each lists all sockets, and broadcasts to them.
  async "socket.io"() {
    const [{ Server }, { io }, { createAdapter }] = await Promise.all(
      ["socket.io", "socket.io-client", "@socket.io/redis-adapter"].map((name) => import(name)));
    const servers = [];
    for (const port of ports) {
      const http = createServer().listen(0, host);
      await once(http, "listening");
      servers.push(new Server(http, { adapter: createAdapter(await nodeRedis(port), await nodeRedis(port)) }));
      await Promise.all(servers.map(() => {
        const socket = io(`ws://${host}:${http.address().port}`, { transports: ["websocket"], forceNew: true });
        return once(socket.on("question", (answer) => answer("here")), "connect");
      }));
    }
    const countOnEach = async (list) => (await Promise.all(servers.map(list))).map(({ length }) => length).join(" ");
    return async () => {
      const counts = await counted("6 6 6 fetched, 6 6 6 answered", async () => {
        const fetched = await countOnEach((server) => server.fetchSockets());
        return `${fetched} fetched, ${await countOnEach((server) => server.timeout(5000).emitWithAck("question"))} answered`;
      });
      return `sockets: ${counts}`;
    };
  },

  // No hash tag. A job whose worker has lost the reply that hands it over waits for the short lock to expire.
  async "bullmq-workers"() {
    const { Queue, Worker } = await import("bullmq");
    const connections = ports.map((port) => ({ host, port, retryStrategy: onLost }));
    const recovery = { lockDuration: 10_000, stalledInterval: 1000, maxStalledCount: 10 };
    for (const connection of connections) {
      new Worker("jobs", async ({ data }) => data.number ** 2, { connection, ...recovery }).on("error", onError);
    }
    const queue = new Queue("jobs", { connection: connections[1] }).on("error", onError);
    return async (number) => {
      const numbers = range(10).map((index) => number * 10 + index);
      await queue.addBulk(numbers.map((each) => ({ name: "square", data: { number: each }, opts: { jobId: `job-${each}` } })));
      const completed = await awaiting(number * 10 + 10, () => queue.getCompletedCount());
      const jobs = await Promise.all(numbers.map((each) => queue.getJob(`job-${each}`)));
      const sum = jobs.reduce((total, job) => total + job.returnvalue, 0);
      const workers = await counted(ports.length, async () => (await queue.getWorkers()).length);
      return `${workers} workers, ${completed} completed, ${await queue.getFailedCount()} failed, sum ${sum}`;
    };
  },

  // Each view reads what the other has written. On Redis, a plain client stands for the cluster client.
  async "ioredis-cluster"() {
    const { default: Redis } = await import("ioredis");
    const plain = new Redis(ports[0], host).on("error", onError);
    const nodes = clusterPorts.map((port) => ({ host, port }));
    const direct = nodes.length ? new Redis.Cluster(nodes).on("error", onError) : plain;
    const keys = range(30).map((index) => `item:${index}`);
    const count = (values, wanted) => values.filter((value) => value === wanted).length;
    return async (number) => {
      await plain.mset(keys.flatMap((key) => [key, `plain ${number}`]));
      const seenDirectly = count(await Promise.all(keys.map((key) => direct.get(key))), `plain ${number}`);
      // A write that is still being repeated must not reach into the next attempt.
      const writes = await Promise.allSettled(keys.map((key) => direct.set(key, `direct ${number}`)));
      for (const { reason } of writes) if (reason) throw reason;
      return `${seenDirectly} and ${count(await plain.mget(keys), `direct ${number}`)} values seen`;
    };
  },
};

// Socket.IO's adapter does not wait for PUBLISH, which fails if the connection closes.
process.on("unhandledRejection", onError);
const play = await applications[process.argv[2]]();
for (let number = 0; number < Number(readFileSync("rounds", "utf8")); await sleep(20)) {
  await play(number).then((result) => {
    console.log(`result ${result}`);
    ++number;
  }, onError);
}
process.exit(0);
