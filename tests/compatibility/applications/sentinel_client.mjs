// Writes through Sentinel, as tests/run measure sentinel-clients drives it: sentinel_client.mjs ioredis|node-redis PORT...
import { setTimeout as sleep } from "node:timers/promises";
import Redis from "ioredis";
import { createSentinel } from "redis";

const [library, ...ports] = process.argv.slice(2);
const sentinels = ports.map((port) => ({ host: "127.0.0.1", port: Number(port) }));
const ignore = () => {};

let add;
if (library === "ioredis") {
  const client = new Redis({ name: "mymaster", sentinels }).on("error", ignore);
  add = (key, member) => client.sadd(key, member);
} else {
  const client = await createSentinel({ name: "mymaster", sentinelRootNodes: sentinels }).on("error", ignore).connect();
  add = (key, member) => client.sAdd(key, member);
}
for (let number = 0; ; await sleep(5)) {
  const key = `${library}:${number % Number(process.env.KEYS)}`;
  await add(key, String(number)).then(() => console.log(`${number++} ${Date.now() / 1000}`), ignore);
}
