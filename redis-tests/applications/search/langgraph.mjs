// LangGraph: a graph on each of the two checkpointers, and the store with and without vectors.
import assert from 'node:assert/strict';
import {Annotation, START, StateGraph} from '@langchain/langgraph';
import {RedisSaver} from '@langchain/langgraph-checkpoint-redis';
import {ShallowRedisSaver} from '@langchain/langgraph-checkpoint-redis/shallow';
import {RedisStore} from '@langchain/langgraph-checkpoint-redis/store';
import {DIMENSIONS, acrossAKill, connect, embeddings, urls} from './story.mjs';

const ttl = {defaultTTL: 60, refreshOnRead: true};
const State = Annotation.Root({total: Annotation({reducer: (a, b) => a + b, default: () => 0})});

async function startThread(Saver, id) {
  const savers = await Promise.all(urls.map(url => Saver.fromUrl(url, ttl)));
  const graphs = savers.map(checkpointer => new StateGraph(State)
    .addNode('count', () => ({total: 1})).addEdge(START, 'count').compile({checkpointer}));
  const config = {configurable: {thread_id: id}};
  assert.deepEqual(await graphs[0].invoke({total: 10}, config), {total: 11});
  return {saver: savers[1], graph: graphs[1], config};
}

async function steps({saver, config}, options) {
  const checkpoints = await Array.fromAsync(saver.list(config, options));
  return checkpoints.map(({metadata}) => metadata.step).sort((a, b) => a - b);
}

const full = await startThread(RedisSaver, 'ride-1');
const shallow = await startThread(ShallowRedisSaver, 'ride-2');

const index = {dims: DIMENSIONS, embed: embeddings, distanceType: 'cosine', fields: ['text']};
const [writer, reader] = await Promise.all(urls.map(url => RedisStore.fromConnString(url, {index, ttl})));
const ADA = ['riders', 'user-17'];
const BOB = ['riders', 'user-18'];
await writer.put(ADA, 'note:1', {text: 'a bent wheel', kind: 'repair'});
await writer.put(ADA, 'note 2', {text: 'a wheel lamp', kind: 'wish'});
await writer.put(BOB, 'note:1', {text: 'a loud bell', kind: 'wish'});
await writer.put(['shops'], 'north', {text: 'any wheel', kind: 'repair'});

const texts = async (...search) => (await reader.search(...search)).map(item => item.value.text);
const [, client] = await connect();

async function read() {
  assert.deepEqual(await steps(full), [-1, 0, 1]);
  assert.deepEqual(await steps(full, {filter: {source: 'loop'}}), [0, 1]);
  assert.deepEqual(await steps(full, {filter: {step: -1}}), [-1]);
  await assert.rejects(steps(full, {filter: {rider: 'ada'}}), /Unknown field/);
  // Without an index, the checkpointer would have given the same answers by KEYS.
  assert.equal((await client.ft.search('checkpoints', '@thread_id:{ride\\-1}')).total, 3);

  assert.equal((await reader.get(BOB, 'note:1')).value.text, 'a loud bell');
  assert.equal(await reader.get(BOB, 'note 2'), null);
  assert.deepEqual(await texts(['riders'], {filter: {kind: 'wish'}}), ['a loud bell', 'a wheel lamp']);
  assert.deepEqual(await texts(['riders'], {query: 'wheel', limit: 2}), ['a bent wheel', 'a wheel lamp']);
  assert.deepEqual((await reader.search([], {query: 'bell', limit: 2})).map(item => item.score), [1, 0.5]);
  assert.deepEqual(await reader.listNamespaces(), [ADA, BOB, ['shops']]);
}

async function change() {
  for (const {graph, config} of [full, shallow]) {
    assert.deepEqual(await graph.invoke({total: 100}, config), {total: 112});
  }
  assert.deepEqual(await steps(full), [-1, 0, 1, 2, 3, 4]);
  assert.deepEqual(await steps(shallow), [4]);
  await full.saver.deleteThread('ride-1');
  assert.deepEqual(await steps(full), []);

  // A put searches for the key's old document. If it missed that, the store would keep both.
  for (let day = 0; day < 20; ++day) {
    await [writer, reader][day % 2].put(BOB, 'note:1', {text: `rain on day ${day}`});
    assert.deepEqual(await texts(BOB), [`rain on day ${day}`]);
  }
  await writer.delete(ADA, 'note:1');
  const [deleted, , found, namespaces] = await reader.batch([
    {namespace: ADA, key: 'note:1'},
    {namespace: ['shops'], key: 'south', value: {open: true}},
    {namespacePrefix: ['shops'], limit: 10},
    {matchConditions: [{matchType: 'prefix', path: ['riders']}], limit: 10},
  ]);
  assert.deepEqual([deleted, found.map(item => item.key), namespaces], [null, ['south', 'north'], [ADA, BOB]]);
}

await acrossAKill(read, change);
