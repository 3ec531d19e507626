// npm's redis against a running server: node redis.mjs standalone|cluster PORT
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { createClient, createCluster } from 'redis';

const url = (port) => `redis://127.0.0.1:${port}`;

// What a user does with one key's data, in a cluster too.
async function work(client, prefix) {
  const key = (name) => `{${prefix}}${name}`;
  assert.equal(await client.set(key('k'), 'v', { expiration: { type: 'EX', value: 100 } }), 'OK');
  assert.equal(await client.get(key('k')), 'v');
  await client.hSet(key('h'), { f: '1', g: '2' });
  assert.deepEqual({ ...(await client.hGetAll(key('h'))) }, { f: '1', g: '2' });
  await client.zAdd(key('z'), [{ score: 2, value: 'b' }, { score: 1, value: 'a' }]);
  assert.deepEqual(await client.zRangeWithScores(key('z'), 0, -1), [{ value: 'a', score: 1 }, { value: 'b', score: 2 }]);
  assert.deepEqual(await client.multi().incr(key('n')).get(key('k')).exec(), [1, 'v']);
  assert.equal(await client.eval('return redis.call("incrby", KEYS[1], ARGV[1])', { keys: [key('n')], arguments: ['4'] }), 5);
}

async function stream(client, prefix) {
  const key = (name) => `{${prefix}}${name}`;
  await client.xGroupCreate(key('s'), 'group', '0', { MKSTREAM: true });
  const id = await client.xAdd(key('s'), '*', { sensor: '1' });
  const [read] = await client.xReadGroup('group', 'ann', { key: key('s'), id: '>' }, { COUNT: 10 });
  assert.deepEqual(read.messages.map((message) => ({ ...message.message })), [{ sensor: '1' }]);
  assert.equal(await client.xAck(key('s'), 'group', id), 1);
}

async function standalone(port) {
  for (const RESP of [2, 3]) {
    const client = await createClient({ url: url(port), RESP }).connect();
    await client.flushAll();
    await work(client, `resp${RESP}`);
    if (RESP === 2) await stream(client, 'stream');  // Of RESP3 the library shows what came as it is.

    const listener = await client.duplicate().connect();
    const heard = new Promise((resolve) => listener.subscribe('news', resolve).then(() => client.publish('news', 'hello')));
    assert.equal(await heard, 'hello');
    const blocked = await client.duplicate().connect();
    const popped = blocked.blPop('list', 5);
    await client.rPush('list', 'element');
    assert.equal((await popped).element, 'element');

    const names = [];
    for await (const keys of client.scanIterator()) names.push(...[keys].flat());
    assert.equal(names.length, await client.dbSize());
    for (const each of [listener, blocked, client]) await each.close();
  }
  // Copies that the client keeps are given up when another one changes the key.
  const cached = await createClient({ url: url(port), RESP: 3, clientSideCache: { maxEntries: 100 } }).connect();
  const other = await createClient({ url: url(port) }).connect();
  await other.set('k', '1');
  assert.equal(await cached.get('k'), '1');
  await other.set('k', '2');
  for (const deadline = Date.now() + 5000; (await cached.get('k')) !== '2'; await setTimeout(1)) {
    assert.ok(Date.now() < deadline);
  }
  await Promise.all([cached.close(), other.close()]);
}

async function cluster(port) {
  const client = await createCluster({ rootNodes: [{ url: url(port) }] }).connect();
  await Promise.all(Array.from({ length: 1000 }, (_, i) => client.set(`redis:${i}`, String(i))));
  const values = await Promise.all(Array.from({ length: 1000 }, (_, i) => client.get(`redis:${i}`)));
  assert.deepEqual(values, Array.from({ length: 1000 }, (_, i) => String(i)));
  for (let i = 0; i < 10; ++i) {
    await work(client, String(i));
    await stream(client, String(i));
  }
  await client.close();
}

const [mode, port] = process.argv.slice(2);
await { standalone, cluster }[mode](Number(port));
console.log(`redis: ${mode} passed`);
