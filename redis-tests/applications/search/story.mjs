// What the programs of this folder share. Each writes through one node, and reads through another.
//   node PROGRAM WRITER_URL READER_URL KILLED_FILE
import assert from 'node:assert/strict';
import {existsSync} from 'node:fs';
import {createClient} from 'redis';

export const urls = process.argv.slice(2, 4);
const killedFile = process.argv[4];

// LangGraph only logs a failed FT.CREATE, and then falls back on KEYS.
const logged = [];
console.error = (...words) => logged.push(words.join(' '));

export const connect = () => Promise.all(urls.map(url => createClient({url}).connect()));

// A made-up model: a text's vector says which of these topics it mentions.
const TOPICS = ['wheel', 'lamp', 'bell', 'rain'];
export const DIMENSIONS = 1536;
const embed = text => Array.from(
  {length: DIMENSIONS}, (_, at) => Number(at < TOPICS.length && text.includes(TOPICS[at])));
export const embeddings = {
  embedQuery: async text => embed(text),
  embedDocuments: async texts => texts.map(embed),
};

// Runs `read` before, while and after the test kills a node. Then runs `change`, and exits.
export async function acrossAKill(read, change) {
  await read();
  console.log('half');
  while (!existsSync(killedFile)) await read();
  await read();
  await change();
  assert.deepEqual(logged, []);
  console.log(JSON.stringify({passed: true}));
  process.exit(0);
}
