// BullMQ, bee-queue, Resque and Bottleneck as tools/applications drives them: node_apps.mjs NAME produce|work
import { appendFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

const connection = { host: "127.0.0.1", port: Number(process.env.PORT) };
const jobs = Number(process.env.JOBS);
const report = (line) => appendFileSync(process.env.REPORT, `${line}\n`);
const onError = (error) => report(`error ${error.message}`);
const job = async (number) => report(`done ${number}`);

async function produce(submit) {
  for (let number = 0; number < jobs; await sleep(5)) {
    await submit(number).then(() => report(`acknowledged ${number++}`), onError);
  }
  process.exit(0);
}

const applications = {
  async bullmq(works) {
    const { Queue, Worker } = await import("bullmq");
    if (works) return new Worker("jobs", ({ data }) => job(data.number), { connection, concurrency: 4 }).on("error", onError);
    const queue = new Queue("jobs", { connection }).on("error", onError);
    await produce((number) => queue.add("job", { number }));
  },

  async "bee-queue"(works) {
    const { default: Queue } = await import("bee-queue");
    const queue = new Queue("jobs", { redis: connection, isWorker: works }).on("error", onError);
    if (works) return queue.process(4, ({ data }) => job(data.number));
    await produce((number) => queue.createJob({ number }).save());
  },

  async "node-resque"(works) {
    const { Queue, Worker } = await import("node-resque");
    const options = { connection, queues: ["jobs"], timeout: 50 };
    const client = new (works ? Worker : Queue)(options, { job: { perform: job } }).on("error", onError);
    await client.connect();
    await (works ? client.start() : produce((number) => client.enqueue("jobs", "job", [number])));
  },

  // Each job waits for a token that the producer adds to the shared reservoir.
  async bottleneck(works) {
    const { default: Bottleneck } = await import("bottleneck");
    const limiter = new Bottleneck({ id: "jobs", datastore: "ioredis", clientOptions: connection, reservoir: 0 });
    limiter.on("error", onError);
    await limiter.ready();
    if (!works) return produce(() => limiter.incrementReservoir(1));
    for (let number = 0; ; ++number) await limiter.schedule(job, Math.min(number, jobs - 1));
  },
};

await applications[process.argv[2]](process.argv[3] === "work");
