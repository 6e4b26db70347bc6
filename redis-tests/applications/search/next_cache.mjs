// @neshca/cache-handler: the calls that Next.js makes for its pages, revalidateTag and revalidatePath.
import assert from 'node:assert/strict';
import {CacheHandler} from '@neshca/cache-handler';
import createHandler from '@neshca/cache-handler/redis-stack';
import {acrossAKill, connect} from './story.mjs';

const clients = await connect();
const [writer, reader] = clients.map(client => createHandler({client, keyPrefix: 'next:', timeoutMs: 30000}));

// The cache hides its handlers' errors, so the test also calls a handler directly.
CacheHandler.onCreation(() => ({handlers: [writer]}));
const cache = new CacheHandler({serverDistDir: '.', dev: false});

// The handler fetches the keys of a tag in pages of 100.
const PRODUCTS = Array.from({length: 230}, (_, number) => `/products/${number}`);
const TAGS = {
  ...Object.fromEntries(PRODUCTS.map((path, number) => [path, `products,product-${number}`])),
  '/': 'news,product-1',
  '/about': '_N_T_/layout,_N_T_/about',
  '/catalogue': 'news',
};
// A rendered page can be far larger than its tags.
const htmlOf = path => `<p class="row">${path}</p>`.repeat(path === '/catalogue' ? 20000 : 1);

const render = path => cache.set(
  path, {kind: 'PAGE', html: htmlOf(path), pageData: {}, headers: {'x-next-cache-tags': TAGS[path]}}, {revalidate: 3600});
const get = path => reader.get(path, {implicitTags: []});

async function lacksOnly(paths) {
  const all = Object.keys(TAGS);
  const entries = await Promise.all(all.map(get));
  assert.deepEqual(all.filter((_, at) => entries[at] === null), paths);
}

// A handler makes its own index at its first revalidation.
for (const handler of [writer, reader]) await handler.revalidateTag('nothing');
await Promise.all(Object.keys(TAGS).map(render));

async function read() {
  await reader.revalidateTag('unused');
  await lacksOnly([]);
  assert.equal((await get('/catalogue')).value.html, htmlOf('/catalogue'));
}

async function change() {
  for (const [tag, paths] of [
    ['product-1', ['/products/1', '/']],
    ['news', ['/', '/catalogue']],
    ['_N_T_/about', ['/about']],
    ['products', PRODUCTS],
  ]) {
    for (const revalidator of [reader, cache]) {
      await revalidator.revalidateTag(tag);
      await lacksOnly(paths);
      assert.equal(await clients[1].exists(paths.map(path => `next:${path}`)), 0);
      await Promise.all(paths.map(render));
      await lacksOnly([]);
    }
  }
}

await acrossAKill(read, change);
