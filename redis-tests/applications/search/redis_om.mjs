// redis-om: each kind of schema and search in its README, on JSON documents and on hashes.
import assert from 'node:assert/strict';
import {EntityId, Repository, Schema} from 'redis-om';
import {acrossAKill, connect} from './story.mjs';

const clients = await connect();

async function open(name, fields, options, entities) {
  const schema = new Schema(name, fields, options);
  const [writer, reader] = clients.map(client => new Repository(schema, client));
  await writer.createIndex();
  for (const [id, entity] of Object.entries(entities)) await writer.save(id, entity);
  return {writer, reader};
}

const idsOf = async search => (await search.return.all()).map(entity => entity[EntityId]);

async function finds({reader}, ids, narrow) {
  assert.equal((await idsOf(narrow(reader.search()))).sort().join(''), ids, String(narrow));
}

const FIELDS = {
  maker: {type: 'string'},
  title: {type: 'text', sortable: true},
  price: {type: 'number', sortable: true},
  uses: {type: 'string[]'},
  sold: {type: 'boolean'},
  built: {type: 'date'},
  shop: {type: 'point'},
};
const BERLIN = {longitude: 13.4, latitude: 52.52};
const BIKES = {
  a: {maker: 'Spokeworks', title: 'Folding bikes for narrow streets', price: 400, sold: true,
    uses: ['city', 'train'], built: new Date('2019-05-01'), shop: BERLIN},
  b: {maker: 'Spokeworks', title: 'Streets & the narrow racer', price: 900, sold: false,
    uses: ['road'], built: new Date('2021-05-01'), shop: {longitude: 13.06, latitude: 52.4}},
  c: {maker: 'Hub & Rim, Ltd.', title: 'Cargo carrier', price: 2500,
    uses: ['city', 'off-road'], built: new Date('2023-05-01'), shop: {longitude: 2.35, latitude: 48.86}},
};
const SEARCHES = [
  ['abc', s => s],
  ['ab', s => s.where('maker').eq('spokeworks')],
  ['c', s => s.where('maker').eq('Hub & Rim, Ltd.')],
  ['c', s => s.where('maker').not.eq('Spokeworks')],
  ['ab', s => s.where('maker').eq('Spoke*')],
  ['ab', s => s.where('maker').eq('*works')],
  ['c', s => s.where('maker').eq('*rim*')],
  ['b', s => s.where('price').eq(900)],
  ['c', s => s.where('price').gt(900)],
  ['bc', s => s.where('price').gte(900)],
  ['a', s => s.where('price').lt(900)],
  ['ab', s => s.where('price').lte(900)],
  ['c', s => s.where('price').not.between(400, 900)],
  ['a', s => s.where('sold').true()],
  ['b', s => s.where('sold').false()],
  ['bc', s => s.where('sold').not.true()],
  ['b', s => s.where('built').on('2021-05-01')],
  ['a', s => s.where('built').before(BIKES.b.built)],
  ['bc', s => s.where('built').onOrAfter(BIKES.b.built)],
  ['ac', s => s.where('uses').contain('city')],
  ['ac', s => s.where('uses').containOneOf('train', 'off-road')],
  ['bc', s => s.where('uses').contain('*road*')],
  ['a', s => s.where('title').match('folded')],
  ['ab', s => s.where('title').match('narrow street')],
  ['a', s => s.where('title').matchExact('narrow streets')],
  ['bc', s => s.where('title').not.matchExact('narrow streets')],
  ['c', s => s.where('title').match('carr*')],
  ['ab', s => s.where('title').match('*arro*')],
  ['a', s => s.where('title').match('foulting', {fuzzyMatching: true, levenshteinDistance: 3})],
  ['ab', s => s.where('shop').inRadius(circle => circle.origin(BERLIN).radius(20).miles)],
  ['a', s => s.where('shop').inRadius(circle => circle.origin(BERLIN).radius(20).km)],
  ['a', s => s.where('shop').inRadius(circle => circle.origin(BERLIN).radius(40000).feet)],
  ['bc', s => s.where('shop').not.inRadius(circle => circle.origin(BERLIN))],
  ['bc', s => s.where('maker').eq('Spokeworks').or('title').match('cargo').and('price').gt(400)],
  ['ac', s => s.where('title').match('cargo').or(t => t.where('sold').true().and('price').lt(500))],
];

const shops = [
  await open('document', FIELDS, {dataStructure: 'JSON'}, BIKES),
  await open('hash', {...FIELDS, maker: {type: 'string', field: 'made_by'}}, {dataStructure: 'HASH'}, BIKES),
];
const gears = await open('gear', {
  teeth: {type: 'number[]', path: '$.rear.teeth[*]'},
  code: {type: 'string', caseSensitive: true},
  name: {type: 'text', stemming: false, weight: 2, sortable: true, normalized: false},
  note: {type: 'string', indexed: false},
}, {}, {
  a: {rear: {teeth: [11, 28]}, code: 'xT', name: 'climbing', note: 'worn'},
  b: {rear: {teeth: [16]}, code: 'Xt', name: 'climb'},
});
const numbers = [...Array(35).keys()];
const tickets = await open('ticket', {number: {type: 'number'}}, {}, {});
for (const number of numbers) await tickets.writer.save({number});

await assert.rejects(open('sound', {name: {type: 'text', matcher: 'dm:en'}}, {}, {}), /PHONETIC/);

async function read() {
  for (const shop of shops) {
    for (const [ids, narrow] of SEARCHES) await finds(shop, ids, narrow);
    const {reader} = shop;
    assert.deepEqual(await idsOf(reader.searchRaw('@maker:{Spokeworks} @title:narrow @price:[500 +inf]')), ['b']);
    assert.deepEqual(await idsOf(reader.search().sortBy('title', 'DESC')), ['b', 'a', 'c']);
    assert.deepEqual(await reader.search().sortDescending('price').return.allIds(), ['c', 'b', 'a']);
    const cheapest = await reader.search().sortAscending('price').return.first();
    for (const name in FIELDS) assert.deepEqual(cheapest[name], BIKES.a[name]);
  }
  await finds(gears, 'a', s => s.where('teeth').gte(20));
  await finds(gears, 'b', s => s.where('teeth').between(12, 27));
  await finds(gears, 'a', s => s.where('code').eq('xT'));
  await finds(gears, 'b', s => s.where('name').match('climb'));

  const all = await tickets.reader.search().return.all();  // in pages of ten
  assert.deepEqual(all.map(ticket => ticket.number).sort((a, b) => a - b), numbers);
  assert.deepEqual(await tickets.reader.search().return.page(8, 5), all.slice(8, 13));
  assert.equal(await tickets.reader.search().return.count(), numbers.length);
}

async function change() {
  for (const shop of shops) {
    const {writer, reader} = shop;
    await writer.save({...await writer.fetch('c'), price: 100});
    await finds(shop, 'ac', s => s.where('price').lt(900));
    await writer.remove('a');
    await writer.expire('b', 1);
    await new Promise(later => setTimeout(later, 1100));
    await finds(shop, 'c', s => s);

    await writer.dropIndex();
    await assert.rejects(reader.search().return.all(), /no such index/);
    await writer.createIndex();
    await finds(shop, 'c', s => s);
  }
}

await acrossAKill(read, change);
