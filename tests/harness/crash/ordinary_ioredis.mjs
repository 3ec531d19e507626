// npm's ioredis as a load of tests/run campaign: counters and lists, with the library's own retries.
//
//   node ordinary_ioredis.mjs HOST:PORT,HOST:PORT... SEED FOLDER-OF-NODE_MODULES
//
// Obeys start, stop and verify MS as crash_client does. A retry may push twice, so only what is missing
// counts: each acknowledged id must be in its list, and a counter must not be below what it answered.
import { createRequire } from 'node:module';
import path from 'node:path';
import readline from 'node:readline';

const [nodes, seed, folder] = process.argv.slice(2);
const Redis = createRequire(path.join(folder, 'package.json'))('ioredis');

const kWorkers = 3;
const kPauseMs = 5;
const sleep = (ms) => new Promise((done) => setTimeout(done, ms));

function connect() {
  const client = new Redis.Cluster(
    nodes.split(',').map((node) => {
      const [host, port] = node.split(':');
      return { host, port: Number(port) };
    }),
    { clusterRetryStrategy: () => 100, redisOptions: { connectTimeout: 500, commandTimeout: 2000 } },
  );
  client.on('error', () => {}); // Commands tell what became of them.
  return client;
}

const client = connect();
let round = 0;
let running = false;
let workers = [];
let acknowledged = new Map(); // Of a list: ids. Of a counter: the largest answer.
let failed = 0;

async function work(worker) {
  const name = `ioredis:${seed}:${round}:${worker}`;
  const ids = [];
  let largest = 0;
  for (let number = 1; running; ++number) {
    try {
      largest = Math.max(largest, await client.incr(`${name}:counter`));
      await client.rpush(`${name}:list`, number);
      ids.push(number);
    } catch {
      failed += 1;
      await sleep(20);
    }
    await sleep(kPauseMs);
  }
  acknowledged.set(`${name}:counter`, largest);
  acknowledged.set(`${name}:list`, ids);
}

async function read(key, deadline) {
  for (;;) {
    try {
      if (key.endsWith(':list')) return new Set((await client.lrange(key, 0, -1)).map(Number));
      return Number((await client.get(key)) ?? 0);
    } catch (error) {
      if (Date.now() > deadline) throw error;
      await sleep(100);
    }
  }
}

async function verify(ms) {
  const deadline = Date.now() + ms;
  const result = { operations: failed, acknowledged: 0, lost: 0, samples: [] };
  for (const [key, told] of acknowledged) {
    const stored = await read(key, deadline);
    const isList = Array.isArray(told);
    const missing = isList ? told.filter((number) => !stored.has(number)) : [told];
    const count = isList ? missing.length : Math.max(0, told - stored);
    if (isList) result.acknowledged += 2 * told.length; // Each push with an increment before it.
    result.lost += count;
    if (count > 0) result.samples.push(`ioredis: ${key} lost ${count}: ${missing.slice(0, 5)}`);
  }
  result.operations += result.acknowledged;
  return result;
}

async function obey(action, argument) {
  if (action === 'start') {
    round += 1;
    running = true;
    failed = 0;
    acknowledged = new Map();
    workers = Array.from({ length: kWorkers }, (_, i) => work(i));
  } else if (action === 'stop') {
    running = false;
    await Promise.all(workers);
  } else if (action === 'verify') {
    return verify(Number(argument));
  }
  return {};
}

for await (const line of readline.createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await obey(...line.split(' '))));
}
client.disconnect();
