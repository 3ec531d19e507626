// BullMQ jobs behind a constant backlog, as tools/bench drives them.
//   bullmq_cost.mjs fill QUEUE DATABASE WAITING PORT
//   bullmq_cost.mjs work QUEUE DATABASE WAITING JOBS PORT...
// "work" gives each port a turn with the worker, and the next port the producer. It prints "start" and "end" around
// the JOBS that count in each turn.
import assert from "node:assert/strict";
import { Queue, Worker } from "bullmq";
import Redis from "ioredis";

const [action, name, ...rest] = process.argv.slice(2);
const [db, waiting, ...numbers] = rest.map(Number);
const warmUpJobs = 20;
const eventsKept = 10_000; // BullMQ's default.
const data = { to: "someone@example.com", text: "x".repeat(100) };
const connectionTo = (port) => ({ host: "127.0.0.1", port, db });

// Adding each job would take longer than the measurement, so the backlog consists of copies of a real job.
async function fill(port) {
  const client = new Redis(connectionTo(port));
  const queue = new Queue(name, { connection: client });
  const fields = await client.hgetall(queue.toKey((await queue.add("mail", data)).id));
  for (let first = 2; first <= Math.max(waiting, eventsKept); first += 1000) {
    const ids = Array.from({ length: 1000 }, (_, index) => first + index);
    const added = ids.filter((id) => id <= waiting);
    const pipeline = client.pipeline();
    for (const id of added) pipeline.hset(queue.toKey(id), fields);
    if (added.length) pipeline.lpush(queue.toKey("wait"), added);
    if (first < eventsKept) for (const id of ids) pipeline.xadd(queue.toKey("events"), "*", "event", "waiting", "jobId", id);
    for (const [error] of await pipeline.exec()) assert.ifError(error);
  }
  await client.set(queue.toKey("id"), waiting);
  assert.equal(await queue.getWaitingCount(), waiting);
}

// Each job adds another one, so the backlog keeps its length.
async function work(jobs, workerPort, producerPort) {
  const queue = new Queue(name, { connection: connectionTo(producerPort) });
  const worker = new Worker(name, async (job) => {
    assert.deepEqual(job.data, data);
    await queue.add("mail", data);
  }, { connection: connectionTo(workerPort) });
  let completed = 0;
  await new Promise((resolve, reject) => {
    worker.on("error", reject).on("failed", (_, error) => reject(error)).on("completed", () => {
      if (++completed === warmUpJobs) console.log("start");
      if (completed === warmUpJobs + jobs) resolve();
    });
  });
  console.log("end");
  await worker.close();
  assert.equal(await queue.getWaitingCount(), waiting);
  await queue.close();
}

if (action === "fill") {
  await fill(numbers[0]);
} else {
  const [jobs, ...ports] = numbers;
  for (const [index, port] of ports.entries()) await work(jobs, port, ports[(index + 1) % ports.length]);
}
process.exit(0);
