// rate-limiter-flexible and redlock: counts and locks made through one node hold on another.
//   node limits.mjs PORT PORT
import {Redis} from 'ioredis';
import {RateLimiterRedis} from 'rate-limiter-flexible';
import Redlock from 'redlock';

const [first, second] = process.argv.slice(2).map(port => new Redis({port: Number(port), db: Number(process.env.DB ?? 1)}));

const limiters = [first, second].map(
  storeClient => new RateLimiterRedis({storeClient, points: 5, duration: 60}));
let allowed = 0;
async function consume(times) {
  for (let number = 0; number < times; ++number) {
    await limiters[number % 2].consume('a client').then(() => ++allowed, () => {});
  }
}
await consume(3);

const locks = [first, second].map(client => new Redlock([client], {retryCount: 0}));
const lock = await locks[0].acquire(['a door'], 30000);
console.log('half');
await new Promise(later => setTimeout(later, 1000));
await consume(7);
const refused = await locks[1].acquire(['a door'], 5000).then(() => false, () => true);
const extended = await lock.extend(5000);
await extended.release();
const free = await locks[1].acquire(['a door'], 5000).then(() => true, () => false);

console.log(JSON.stringify({allowed, refused, free}));
process.exit(0);
