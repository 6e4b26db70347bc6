// @langchain/redis: both vector stores, with the filters of its README.
import assert from 'node:assert/strict';
import {FluentRedisVectorStore, Geo, Num, RedisVectorStore, Tag, Text} from '@langchain/redis';
import {acrossAKill, connect, embeddings} from './story.mjs';

const clients = await connect();

const part = (pageContent, kind, price, about, shop) => ({pageContent, metadata: {kind, price, about, shop}});
// Each is further from "wheel" than the one before.
const PARTS = [
  part('wheel', 'spare', 80, 'light alloy rims', '13.4,52.52'),
  part('wheel lamp', 'electric', 30, 'alloy case, light beam', '13.4,52.52'),
  part('wheel lamp bell', 'electric', 120, 'a gift set', '2.35,48.86'),
  part('rain cape', 'clothing', 45, 'waxed cotton', '2.35,48.86'),
];

async function open(Store, indexName, customSchema) {
  const [writing, reading] = clients.map(redisClient => ({redisClient, indexName, customSchema}));
  return {writer: await Store.fromDocuments(PARTS, embeddings, writing), reader: new Store(embeddings, reading)};
}

const plain = await open(RedisVectorStore, 'plain', {
  kind: {type: 'TAG', required: true},
  price: {type: 'NUMERIC', SORTABLE: true},
  about: {type: 'TEXT'},
  shop: {type: 'GEO'},
});
const fluent = await open(FluentRedisVectorStore, 'fluent', [
  {name: 'kind', type: 'tag'},
  {name: 'price', type: 'numeric', options: {sortable: true}},
  {name: 'about', type: 'text'},
  {name: 'shop', type: 'geo'},
]);

const wheel = await embeddings.embedQuery('wheel');
const pricesOf = hits => hits.map(([document]) => Number(document.metadata.price));

async function finds({reader}, prices, filter) {
  assert.deepEqual(pricesOf(await reader.similaritySearchVectorWithScore(wheel, 9, filter)), prices, String(filter));
}

async function read() {
  for (const {reader} of [plain, fluent]) {
    const hits = await reader.similaritySearchWithScore('wheel', 2);
    assert.deepEqual(hits.map(([document, distance]) => [document.pageContent, distance.toFixed(4)]),
      [['wheel', '0.0000'], ['wheel lamp', (1 - Math.SQRT1_2).toFixed(4)]]);
  }
  await finds(plain, [80, 45], ['spare', 'clothing']);
  for (const [prices, filter] of [
    [[120], {kind: 'electric', price: {min: 100, max: 200}}],
    [[80, 45], {kind: ['spare', 'clothing']}],
  ]) {
    assert.deepEqual(pricesOf(await plain.reader.similaritySearchVectorWithScoreAndMetadata(wheel, 9, filter)), prices);
  }
  await finds(fluent, [120], Tag('kind').eq('electric').and(Num('price').between(100, 200)));
  await finds(fluent, [80, 30, 45], Tag('kind').ne('electric').or(Num('price').lt(45)));
  await finds(fluent, [80, 45], Tag('kind').eq(['spare', 'clothing']));
  await finds(fluent, [80], Text('about').eq('light alloy'));
  await finds(fluent, [80, 30], Text('about').match('light alloy'));
  await finds(fluent, [120, 45], Geo('shop').within(2.3, 48.9, 20, 'km'));
}

async function change() {
  // RedisVectorStore numbers its keys by FT.INFO's count. A low count would overwrite a document.
  for (const store of [plain, fluent]) {
    await store.writer.addDocuments([part('wheel lamp bell rain', 'spare', 7, 'a sticker', '0,0')]);
    await finds(store, [80, 30, 120, 7, 45]);
  }
  await plain.writer.delete({ids: ['4']});
  await finds(plain, [80, 30, 120, 45]);

  for (const {writer} of [plain, fluent]) await writer.delete({deleteAll: true});
  assert.deepEqual(await clients[1].ft._list(), []);
  assert.deepEqual(await clients[1].keys('*'), []);
}

await acrossAKill(read, change);
