// valkey-glide's cluster client. It scans, writes until a file appears, and scans.
//   node glide.mjs END_FILE KEYS PORT...
import {existsSync} from 'node:fs';
import {setTimeout as sleep} from 'node:timers/promises';
import glide from '@valkey/valkey-glide';

const [endFile, count, ...ports] = process.argv.slice(2);
// The default timeouts are too short for a busy machine.
const client = await glide.GlideClusterClient.createClient({
  addresses: ports.map(port => ({host: '127.0.0.1', port: Number(port)})),
  requestTimeout: 10000,
  advancedConfiguration: {connectionTimeout: 10000},
});
const keys = Array.from({length: Number(count)}, (_, number) => `key:${number}`);
const errors = [];

const repeated = request => request().catch(async error => {
  errors.push(error.message);
  await sleep(500);
  return repeated(request);
});
async function writeAll(value) {
  for (const key of keys) await repeated(() => client.set(key, value));
}
async function scan() {
  const found = [];
  for (let cursor = new glide.ClusterScanCursor(); !cursor.isFinished();) {
    const [next, some] = await client.scan(cursor, {count: 20});
    found.push(...some);
    cursor = next;
  }
  return [found.length, new Set(found).size];
}

await writeAll('first');
const before = await scan();
console.log('half');
while (!existsSync(endFile)) await writeAll('between');
await writeAll('last');
// This needs the new map, and glide loads one at most every 15 to 30 seconds.
const right = (await repeated(() => client.mget(keys))).filter(value => value === 'last').length;
console.log(JSON.stringify({before, after: await scan(), right, errors}));
process.exit(0);
