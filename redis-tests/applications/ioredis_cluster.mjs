// ioredis's cluster client, with its defaults. It scans, writes until a file appears, and scans.
//   node ioredis_cluster.mjs END_FILE KEYS PORT...
import {existsSync} from 'node:fs';
import {setTimeout as sleep} from 'node:timers/promises';
import {Cluster} from 'ioredis';

const [endFile, count, ...ports] = process.argv.slice(2);
const cluster = new Cluster(ports.map(port => ({host: '127.0.0.1', port: Number(port)})));
const names = Array.from({length: Number(count)}, (_, number) => `key:${number}`);
const errors = [];

async function setEach(value) {
  for (let at = 0; at < names.length;) {
    await cluster.set(names[at], value).then(() => at++, error => {
      errors.push(error.message);
      return sleep(100);
    });
  }
}
// The client asks for a new map only after a failure.
async function scanMasters() {
  await new Promise(resolve => cluster.refreshSlotsCache(resolve));
  const pages = cluster.nodes('master').map(master => master.scanStream({count: 20}).toArray());
  const found = (await Promise.all(pages)).flat(2);
  return [found.length, new Set(found).size];
}

await setEach('first');
const before = await scanMasters();
console.log('half');
while (!existsSync(endFile)) await setEach('between');
await setEach('last');
const values = await Promise.all(names.map(name => cluster.get(name)));
const right = values.filter(value => value === 'last').length;
console.log(JSON.stringify({before, after: await scanMasters(), right, errors}));
cluster.disconnect();
