// BullMQ on crema: 1,000 jobs, of which some are delayed and some fail once. Usage: node jobs.js [PORT]
const {Queue, Worker} = require('bullmq');

const connection = {host: '127.0.0.1', port: Number(process.argv[2] ?? 6401), db: 2}; // The strong bucket "shop".
const total = 1000;

async function sendMail(job) {
  if (job.data.user % 10 === 0 && job.attemptsMade === 0)
    throw new Error('the mail server is busy');
}

async function main() {
  const queue = new Queue('mail', {connection, defaultJobOptions: {attempts: 3, backoff: {type: 'fixed', delay: 200}}});
  await queue.obliterate({force: true}); // Removes the jobs of an earlier run.
  await queue.addBulk(Array.from({length: total}, (_, user) => ({name: 'welcome', data: {user}, opts: {delay: user % 7 ? 0 : 500}})));
  console.log(`added ${total} jobs`);

  let retries = 0;
  const worker = new Worker('mail', sendMail, {connection, concurrency: 8});
  worker.on('failed', () => ++retries).on('error', error => console.error(error.message));
  while (await queue.getJobCountByTypes('completed', 'failed') < total)
    await new Promise(resolve => setTimeout(resolve, 100));
  await worker.close();

  const {completed, failed} = await queue.getJobCounts('completed', 'failed');
  console.log(`completed ${completed}, retried ${retries}, failed ${failed}`);
  await queue.close();
}

main();
