// node checks.mjs redis|ioredis standalone|cluster PORT [KEY]
// test_helpers.py runs this. With KEY it kills the key's leader, and then closes the standard input.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import Redis from "ioredis";
import { createClient, createCluster } from "redis";
import { Cache, WaitTimeout } from "./loomcache.mjs";

const [library, mode, port, failoverKey] = process.argv.slice(2);
const PATIENT = { lease: 3600, timeout: 120 };

async function connect(options = {}) {
  const url = `redis://127.0.0.1:${port}`;
  if (library === "ioredis") {
    const made = mode === "cluster" ? new Redis.Cluster([url], options) : new Redis(url, options);
    return made.on("error", () => {});
  }
  const made = mode === "cluster" ? createCluster({ rootNodes: [{ url }] }) : createClient({ url });
  await made.on("error", () => {}).connect();
  return made;
}

const client = await connect();
const cache = new Cache(client, PATIENT);
const unexpected = () => assert.fail("the value was computed again");
const keysOf = (key) => Array.from({ length: 20 }, (_, number) => `${key}:${number}`);
const upper = (keys) => new Map(keys.map((key) => [key, key.toUpperCase()]));

// Starts a computation, and returns once it holds the lease.
async function hold(key, tags = [], holder = cache) {
  const query = {};
  await new Promise((started, failed) => {
    query.result = holder.getOrCompute(key, 600, tags, () => {
      started();
      return new Promise((end, fail) => Object.assign(query, { end, fail }));
    });
    query.result.then(() => failed(new Error("the value was not computed")), failed);
  });
  return query;
}

async function untilOneWaits() {
  if (mode === "cluster") return sleep(100); // The checks hold whether or not the callers wait yet.
  while (!/blocked_clients:1\r/.test(await client.info("clients"))) await sleep(10);
}

const checks = {
  async "one caller computes, and the others wait without blocking the client"(key) {
    const query = await hold(key);
    const waiters = Array.from({ length: 50 }, () => cache.getOrCompute(key, 600, [], unexpected));
    await untilOneWaits();
    assert.equal(await client.get(key), null);
    query.end({ a: [1, "ü"] });
    assert.deepEqual(await Promise.all([query.result, ...waiters]), Array(51).fill({ a: [1, "ü"] }));
    assert.equal(await client.get(key), '{"a":[1,"ü"]}');
    assert.ok((await client.ttl(key)) > 0);
  },

  async "an exception passes the lease on"(key) {
    const query = await hold(key);
    const waiter = cache.getOrCompute(key, 600, [], () => "second");
    await untilOneWaits();
    query.fail(new Error("no such row"));
    await assert.rejects(query.result, /no such row/);
    assert.equal(await waiter, "second");
    assert.equal(await client.get(key), '"second"');
  },

  async "a caller after an invalidation does not get the result that it overtook"(key, tag) {
    const query = await hold(key, [tag]);
    await cache.invalidate(tag);
    const later = cache.getOrCompute(key, 600, [tag], () => "new");
    query.end("old");
    assert.deepEqual(await Promise.all([query.result, later]), ["old", "new"]);
    assert.equal(await client.get(key), '"new"');
  },

  async "a stale value is served while one caller refreshes it"(key, tag) {
    await cache.getOrCompute(key, null, [tag], () => "old");
    assert.equal(await cache.invalidate(tag, { stale: 600 }), 1);
    const query = await hold(key);
    assert.equal(await cache.getOrCompute(key, 600, [], unexpected), "old");
    const strict = cache.getOrCompute(key, 600, [], unexpected, { acceptStale: false });
    await untilOneWaits();
    query.end("new");
    assert.equal(await strict, "new");
    assert.equal(await cache.getOrCompute(key, 0.001, [], () => "early", { early: 700, stale: 600 }), "early");
    while (await client.exists(key)) await sleep(1);
    await hold(key);
    assert.equal(await cache.getOrCompute(key, 600, [], unexpected), "early");
  },

  async "a wait times out"(key) {
    await hold(key);
    await assert.rejects(new Cache(client, { timeout: 0.05 }).getOrCompute(key, 600, [], unexpected), (error) => {
      return error instanceof WaitTimeout || /in time/.test(error.message); // The machine may stall.
    });
  },

  async "many keys compute only their misses"(key, tag) {
    const keys = keysOf(key);
    await cache.getOrComputeMany(keys.slice(10), 600, [tag], (missing) => Object.fromEntries(upper(missing)));
    const calls = [];
    const compute = (missing) => (calls.push(missing), upper(missing));
    const values = await cache.getOrComputeMany([...keys, ...keys], 600, (each) => [each], compute);
    assert.deepEqual([[...values], calls], [[...upper(keys)], [keys.slice(0, 10)]]);
    assert.deepEqual([await cache.invalidate(tag), await cache.invalidate(keys[0])], [10, 1]);
    assert.deepEqual(await cache.getOrComputeMany([], 600, [], unexpected), new Map());
  },

  async "all reads are sent before the first reply"(key) {
    const keys = keysOf(key);
    await cache.getOrComputeMany(keys, 600, [], upper);
    const spied = await connect();
    await spied.get(key);
    const send = spied.sendCommand.bind(spied);
    let sent = 0;
    let sentAtFirstReply;
    spied.sendCommand = (...words) => (++sent, send(...words).finally(() => (sentAtFirstReply ??= sent)));
    assert.deepEqual(await new Cache(spied, PATIENT).getOrComputeMany(keys, 600, [], unexpected), upper(keys));
    assert.ok(sentAtFirstReply >= keys.length);
  },

  async "many keys are stored before their caller waits for another, whose lease may pass to it"(key) {
    const keys = [key, ...keysOf(key)];
    const query = await hold(key);
    const waiter = cache.getOrComputeMany(keys, 600, [], upper);
    while (!(await client.exists(keys.at(-1)))) await sleep(10);
    await untilOneWaits();
    query.fail(new Error("no such row"));
    await assert.rejects(query.result, /no such row/);
    assert.deepEqual(await waiter, upper(keys));
    assert.deepEqual(await cache.getOrComputeMany(keys, 600, [], unexpected), upper(keys));
  },

  async "of many results only the overtaken one is not stored"(key) {
    const keys = keysOf(key);
    const overtaken = async (missing) => (await cache.invalidate(keys[0]), upper(missing));
    assert.deepEqual(await cache.getOrComputeMany(keys, 600, (each) => [each], overtaken), upper(keys));
    assert.deepEqual([await client.exists(keys[0]), await client.exists(keys[1])], [0, 1]);
  },

  async "a failure of one key releases the leases of all"(key) {
    const keys = keysOf(key);
    await (client.lpush ?? client.lPush).call(client, key, "x");
    await assert.rejects(cache.getOrComputeMany([key, ...keys], 600, [], unexpected), /WRONGTYPE/);
    await assert.rejects(cache.getOrComputeMany(keys, 600, [], () => upper(keys.slice(1))), /no value for/);
    await assert.rejects(cache.getOrComputeMany(key, 600, [], unexpected), /must be an array/);
    await assert.rejects(cache.getOrComputeMany(keys, 600, () => [""], unexpected), RangeError);
    assert.deepEqual(await cache.getOrComputeMany(keys, 600, [], upper), upper(keys));
  },

  async "callers with overlapping keys compute each key once"(key) {
    const keys = keysOf(key);
    const orders = [keys.slice(5), [...keys].reverse(), keys];
    const computed = [];
    const compute = (missing) => (computed.push(...missing), upper(missing));
    const results = await Promise.all(orders.map((order) => cache.getOrComputeMany(order, 600, [], compute)));
    assert.deepEqual([results, computed.sort()], [orders.map(upper), [...keys].sort()]);
  },

  async "a long computation renews its lease"(key) {
    if (mode === "cluster") return;
    // The helper renews often, but no stall of this machine can make the lease lapse.
    const spied = await connect();
    const method = library === "ioredis" ? "call" : "sendCommand";
    const send = spied[method].bind(spied);
    const renewals = [];
    spied[method] = async (...words) => {
      const command = words.flat().map((word) => (word === "40" ? "600000" : word));
      const reply = await (library === "ioredis" ? send(...command) : send(command));
      if (command[0] === "CACHE.RENEW") renewals.push(reply);
      return reply;
    };
    const query = await hold(key, [], new Cache(spied, { lease: 0.04 }));
    while (renewals.length < 3) await sleep(10);
    assert.deepEqual(renewals.slice(0, 3), [1, 1, 1]);
    query.end("slow");
    await query.result;
    assert.equal(await client.get(key), '"slow"');
  },

  async "a full server does not keep a value from its caller"(key) {
    if (mode === "cluster") return;
    const isFull = () => client.set(`${key}:filler`, "x".repeat(10_000)).then(() => false, () => true);
    async function limit(size) {
      const command = ["CONFIG", "SET", "maxmemory", size];
      await (library === "ioredis" ? client.call(...command) : client.sendCommand(command));
      while ((await isFull()) !== (size !== "0")) await sleep(10);
      return "first";
    }
    assert.equal(await cache.getOrCompute(key, 600, [], () => limit("1")), "first");
    assert.equal(await cache.getOrCompute(key, 600, [], () => "again"), "again");
    assert.deepEqual(await cache.getOrComputeMany(keysOf(key), 600, [], upper), upper(keysOf(key)));
    await limit("0");
    assert.equal(await client.get(key), null);
  },

  async "the key prefix of ioredis applies"(key) {
    if (library !== "ioredis") return;
    await new Cache(await connect({ keyPrefix: "app:" }), PATIENT).getOrCompute(key, 600, [], () => 1);
    assert.equal(await client.get(`app:${key}`), "1");
  },

  async "bad arguments cost no computation"(key) {
    for (const [ttl, tags] of [[0, []], [undefined, []], [1, "tag"], [1, [""]], [1, [7]], [1, ["ü".repeat(129)]]]) {
      await assert.rejects(cache.getOrCompute(key, ttl, tags, unexpected), /^(Type|Range)Error/);
    }
    await assert.rejects(cache.getOrCompute({ id: 1 }, 1, [], unexpected), /key must be a string/);
    await assert.rejects(cache.invalidate("users", "posts"), /options must be an object/);
    await assert.rejects(cache.getOrCompute(key, 1, [], () => undefined), /cannot be serialized/);
    assert.equal(await cache.getOrCompute(key, 600, [], () => "released"), "released");
    await (client.lpush ?? client.lPush).call(client, `${key}:list`, "x");
    await assert.rejects(cache.getOrCompute(`${key}:list`, 1, [], unexpected), /WRONGTYPE/);
  },
};

async function surviveFailover(key) {
  const query = await hold(key, [key]);
  const waiter = new Cache(await connect(), PATIENT).getOrCompute(key, 600, [], unexpected);
  await untilOneWaits();
  console.log("computing");
  await once(process.stdin.resume(), "end");
  query.end("survives");
  assert.deepEqual(await Promise.all([query.result, waiter]), ["survives", "survives"]);
  await cache.invalidate(key);
  assert.equal(await cache.getOrCompute(key, 600, [], () => "next"), "next");
}

for (const [name, check] of Object.entries(failoverKey ? { failover: () => surviveFailover(failoverKey) } : checks)) {
  await check(randomUUID(), randomUUID()).catch((cause) => {
    throw new Error(`${library}, ${mode}: ${name}`, { cause });
  });
}
console.log("passed");
process.exit(0);
