// node bullmq_load.js PORT JOBS CONCURRENCY: each producer adds a job and waits until the worker has completed it.
const {Queue, Worker} = require("bullmq");

const [port, jobs, concurrency] = process.argv.slice(2).map(Number);
const connection = {host: "127.0.0.1", port};
const queue = new Queue("bench", {connection, defaultJobOptions: {removeOnComplete: 1000}});
const worker = new Worker("bench", async () => null, {connection, concurrency});
const waiting = new Map();
const latencies = [];
let left = jobs;

worker.on("completed", job => waiting.get(job.data.producer)());

async function produce(producer) {
  while (left-- > 0) {
    const start = performance.now();
    await Promise.all([new Promise(resolve => waiting.set(producer, resolve)), queue.add("empty", {producer})]);
    latencies.push(performance.now() - start);
  }
}

async function main() {
  await worker.waitUntilReady();
  const start = performance.now();
  await Promise.all(Array.from({length: concurrency}, (_, i) => produce(i)));
  const throughput = 1000 * jobs / (performance.now() - start);
  console.log(JSON.stringify({throughput, p50_ms: Float64Array.from(latencies).sort()[Math.floor(jobs / 2)]}));
  await Promise.all([worker.close(), queue.close()]);
}

main();
