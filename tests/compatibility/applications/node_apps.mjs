// BullMQ, bee-queue, Resque, Bottleneck and Redlock as tests/run applications drives them:
// node_apps.mjs NAME produce|work
import { appendFileSync, mkdirSync, readFileSync, rmdirSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

const connection = { host: "127.0.0.1", port: Number(process.env.PORT) };
const jobs = Number(process.env.JOBS);
const pauseMs = Number(process.env.PAUSE_MS ?? 5);
const keptJobs = Number(process.env.KEPT_JOBS ?? 0);  // Bounds BullMQ's history, unless it is 0.
const report = (line) => appendFileSync(process.env.REPORT, `${line}\n`);
const onError = (error) => report(`error ${error.message}`);
const job = async (number) => report(`done ${number}`);

async function produce(submit) {
  for (let number = 0; number < jobs; await sleep(pauseMs)) {
    await submit(number).then(() => report(`acknowledged ${number++}`), onError);
  }
  process.exit(0);
}

const applications = {
  async bullmq(works) {
    const { Queue, Worker } = await import("bullmq");
    if (works) return new Worker("jobs", ({ data }) => job(data.number), { connection, concurrency: 4 }).on("error", onError);
    const bounds = keptJobs ? { defaultJobOptions: { removeOnComplete: keptJobs }, streams: { events: { maxLen: keptJobs } } } : {};
    const queue = new Queue("jobs", { connection, ...bounds }).on("error", onError);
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

  // Both processes compete for a lock on three keys. Its holder does the next job, and marks its turn with a folder.
  async redlock(works) {
    const { default: Redis } = await import("ioredis");
    const { default: Redlock } = await import("redlock");
    const redlock = new Redlock([new Redis(connection).on("error", onError)], { retryCount: -1, retryDelay: 5, retryJitter: 5 });
    redlock.on("clientError", onError);
    const compete = async () => {
      for (let number = 0; number < jobs; await sleep(5)) {
        const lock = await redlock.lock(["account:1", "account:2", "ledger"], 3000);
        // The library returns a lock even if its time has run out while a command waited for a leader.
        if (lock.expiration > Date.now() + 1000) number = await hold();
        await lock.unlock().catch(onError);
      }
    };
    await Promise.all([compete(), compete()]);
    if (!works) process.exit(0);
  },
};

// Returns the number of the job that it has done.
async function hold() {
  try {
    mkdirSync("held");
  } catch {
    report("overlap");
    return 0;
  }
  const number = readFileSync(process.env.REPORT, "utf8").match(/^done /gm)?.length ?? 0;
  await sleep(2);
  if (number < jobs) report(`acknowledged ${number}\ndone ${number}`);
  rmdirSync("held");
  return number;
}

await applications[process.argv[2]](process.argv[3] === "work");
