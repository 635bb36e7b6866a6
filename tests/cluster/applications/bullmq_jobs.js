// BullMQ, in the version of examples/bullmq. test_job_queues.py describes the jobs. The argument `work` starts a worker.
const {appendFileSync} = require('fs');
const {createInterface} = require('readline');
const {Queue, Worker} = require('bullmq');

const connection = {url: process.env.REDIS_URL};
const log = line => appendFileSync(process.env.JOB_LOG, `${line}\n`);

async function perform({data: number, attemptsMade}) {
  if (number % 10 === 0 && attemptsMade === 0) {
    log(`failed ${number}`);
    throw new Error('the first attempt fails');
  }
  log(`finished ${number}`);
}

async function produce() {
  const queue = new Queue('jobs', {connection, defaultJobOptions: {attempts: 3, backoff: {type: 'fixed', delay: 200}}});
  for await (const line of createInterface({input: process.stdin}))
    await queue.add('job', Number(line), {delay: line % 7 === 0 ? 500 : 0});
  await queue.close();
}

if (process.argv[2] === 'work')
  new Worker('jobs', perform, {connection, concurrency: 8}).on('error', console.error);
else
  produce();
