// BullMQ: one node gets the jobs, another one serves the workers.
//   node bullmq.mjs PRODUCER_PORT WORKER_PORT JOBS
import {Queue, Worker} from 'bullmq';

const [producerPort, workerPort, jobs] = process.argv.slice(2).map(Number);
// BullMQ was not written for a cluster: database 1 stays together.
const connection = port => ({host: '127.0.0.1', port, db: Number(process.env.DB ?? 1), maxRetriesPerRequest: null});
const runs = new Map();

// If the answer that brings a job is lost, the job stalls. The defaults find that after a minute.
const stalls = {lockDuration: 5000, stalledInterval: 2000, maxStalledCount: 5};

// A job counts as failed if the outcome of its last step is unknown: it needs another attempt.
const queue = new Queue('mails', {connection: connection(producerPort), defaultJobOptions: {attempts: 3}});
const worker = new Worker('mails', async job => {
  runs.set(job.id, (runs.get(job.id) ?? 0) + 1);
  if (runs.size === Math.floor(jobs / 2)) console.log('half');
}, {connection: connection(workerPort), concurrency: 10, ...stalls});
for (const part of [queue, worker]) part.on('error', error => console.log(error.message));

const optionsOf = number => {
  if (number % 10 === 1) return {delay: 200};
  return number % 10 === 2 ? {priority: 1 + number % 5} : {};
};
const began = Date.now();
for (let number = 0; number < jobs; ++number) {
  // An answer may be lost. The same id makes no second job.
  const add = () => queue.add('mail', {number}, {jobId: `mail-${number}`, ...optionsOf(number)})
    .catch(() => new Promise(again => setTimeout(again, 100)).then(add));
  await add();
}
while ((await queue.getJobCounts('completed').catch(() => ({}))).completed !== jobs) {
  await new Promise(later => setTimeout(later, 100));
}
const twice = [...runs.values()].filter(count => count > 1).length;
console.log(JSON.stringify({done: runs.size, twice, seconds: (Date.now() - began) / 1000}));
process.exit(0);
