// One cluster client for test_cluster_clients.py: node cluster_client.mjs LIBRARY PORT
// It runs the step that each line of its input names, and prints the result.
import {createInterface} from 'node:readline';

/**
 * @typedef {object} Client
 * @property {(key: string) => Promise<unknown>} get
 * @property {() => Promise<unknown[]>} scan
 * @property {(words: string[]) => Promise<unknown>} broadcast Sends a command to all masters.
 */

const [library, readFrom] = process.argv[2].split(':');
const address = {host: '127.0.0.1', port: Number(process.argv[3])};

/** @returns {Promise<Client>} */
async function glide() {
  const {ClusterScanCursor, GlideClusterClient, Logger} = await import('@valkey/valkey-glide');
  Logger.init('off');
  const client = await GlideClusterClient.createClient({
    addresses: [address], readFrom: /** @type {any} */ (readFrom), clientAz: 'zone-0', requestTimeout: 60000,
    clientInfoTag: readFrom, // The nodes tell the programs of one host apart by their library names.
    advancedConfiguration: {connectionTimeout: 60000}});
  return {
    get: (key) => client.get(key),
    broadcast: (words) => client.customCommand(words, {route: 'allPrimaries'}),
    async scan() {
      const all = [];
      for (let cursor = new ClusterScanCursor(), keys; !cursor.isFinished(); all.push(...keys)) {
        [cursor, keys] = await client.scan(cursor, {count: 100});
      }
      return all;
    }};
}

/**
 * These libraries leave the loop over the masters to the application.
 * @param {Client['get']} get
 * @param {() => ((words: string[]) => Promise<any>)[]} masters
 * @returns {Client}
 */
const byMaster = (get, masters) => ({
  get,
  broadcast: (words) => Promise.all(masters().map((send) => send(words))),
  async scan() {
    const all = [];
    for (const send of masters()) {
      for (let cursor = '', keys; cursor !== '0'; all.push(...keys)) [cursor, keys] = await send(['SCAN', cursor || '0']);
    }
    return all;
  }});

/** @returns {Promise<Client>} */
async function ioredis() {
  const client = new (await import('ioredis')).Cluster([address], {slotsRefreshTimeout: 60000}).on('error', () => {});
  return byMaster((key) => client.get(key),
      () => client.nodes('master').map((node) => (words) => node.call(words[0], words.slice(1))));
}

/** @returns {Promise<Client>} */
async function nodeRedis() {
  const client = (await import('redis')).createCluster({rootNodes: [{socket: address}]}).on('error', () => {});
  await client.connect();
  return byMaster((key) => client.get(key),
      () => client.masters.map((node) => async (words) => (await client.nodeClient(node)).sendCommand(words)));
}

const client = await (library === 'glide' ? glide : library === 'ioredis' ? ioredis : nodeRedis)();
for await (const line of createInterface({input: process.stdin})) {
  const [step, ...words] = JSON.parse(line);
  if (step === 'broadcast') await client.broadcast(words);
  const found = step === 'read' ? await Promise.all(words.map(client.get)) : step === 'scan' ? await client.scan() : [];
  console.log(new Set(found.filter(Boolean)).size);
}
