// For tests/run measure one-address, which describes the output: address_client.mjs NAME PORT LIBRARY
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";

const [name, portText, library] = process.argv.slice(2);
const address = { host: "127.0.0.1", port: Number(portText) };
const ignore = () => {};
const report = (event, number) => console.log(`${event} ${number} ${Date.now() / 1000}`);
const hear = (text) => report("message", text);

// Each subscribes, and returns a function that writes.
async function ioredis() {
  const { default: Redis } = await import("ioredis");
  const [client, subscriber] = [0, 1].map(() => new Redis(address).on("error", ignore));
  await subscriber.on("message", (_, text) => hear(text)).subscribe("news");
  return (member) => client.sadd(name, member);
}

async function nodeRedis() {
  const { createClient } = await import("redis");
  const connect = () => createClient({ socket: address }).on("error", ignore).connect();
  const client = await connect();
  await (await connect()).subscribe("news", hear);
  return (member) => client.sAdd(name, member);
}

async function glide() {
  const { GlideClient, GlideClientConfiguration, Logger } =
    createRequire(new URL("../libraries/", import.meta.url))("@valkey/valkey-glide");
  Logger.init("off");
  const client = await GlideClient.createClient({ addresses: [address] });
  await GlideClient.createClient({ addresses: [address], pubsubSubscriptions: {
    channelsAndPatterns: { [GlideClientConfiguration.PubSubChannelModes.Exact]: new Set(["news"]) },
    callback: ({ message }) => hear(message) } });
  return (member) => client.sadd(name, [member]);
}

const start = { ioredis, "node-redis": nodeRedis, GLIDE: glide };
let add;
while (!(add = await start[library]().catch(() => report("error", 0)))) await sleep(500);
for (let number = 0; ; number++, await sleep(20)) {
  await add(String(number)).then(() => report("wrote", number), () => report("error", number));
}
