// BullMQ's jobs from addBulk, as tools/bench drives them: bullmq_bulk_cost.mjs QUEUE COUNT PORT...
// Each port has a producer and a worker. tests/harness/loomtools/bench/real_programs.py describes the interface.
import assert from "node:assert/strict";
import { Queue, Worker } from "bullmq";

const [name, ...numbers] = process.argv.slice(2);
const [count, ...ports] = numbers.map(Number);
const warmUpJobs = 10;
const data = { to: "someone@example.com", text: "x".repeat(100) };
const settings = ports.map((port) => ({ connection: { host: "127.0.0.1", port } }));
const queues = settings.map((each) => new Queue(name, each));
const workers = settings.map((each) => new Worker(name, async (job) => assert.deepEqual(job.data, data), each));

/**
 * Adds `jobs` through each port, and returns when all are completed.
 *
 * @type {(jobs: number) => Promise<void>}
 */
async function complete(jobs) {
  const completed = new Set();
  const done = new Promise((resolve, reject) => {
    for (const worker of workers) {
      worker.on("error", reject).on("failed", (_, error) => reject(error)).on("completed", ({ id }) => {
        if (completed.add(id).size === jobs * queues.length) resolve(undefined);
      });
    }
  });
  await Promise.all([done, ...queues.map((queue) => queue.addBulk(Array(jobs).fill({ name: "mail", data })))]);
}

await Promise.all([...queues, ...workers].map((each) => each.waitUntilReady()));
await complete(warmUpJobs);
console.log("start");
await complete(count);
console.log("end");
process.exit(0);
