// GLIDE for test_balancer.py: node counting_client.mjs PORT. For each line of input, it increments and prints a counter.
import {createInterface} from 'node:readline';

const {GlideClient, Logger} = await import('@valkey/valkey-glide');
Logger.init('off');
const client = await GlideClient.createClient({
  addresses: [{host: '127.0.0.1', port: Number(process.argv[2])}], requestTimeout: 60000,
  advancedConfiguration: {connectionTimeout: 60000}});
createInterface({input: process.stdin}).on('line', async () => {
  console.log(await client.incr('counter').catch(() => 'failed'));
});
