// Each JSON method of node-redis, in both protocols.
import assert from "node:assert/strict";
import { ports, require, story } from "./harness.mjs";

const { createClient } = require("redis");
const methods = Object.keys(require("@redis/json").default).filter((name) => /^[a-z]/.test(name));
const document = { n: 1, s: "é", t: true, l: [1] };

// The method, its arguments, and its result.
const calls = [
  ["set", ["doc", "$", document, { condition: "NX" }], "OK"],
  ["get", ["doc"], document],
  ["type", ["doc", { path: "$.n" }], ["integer"]],
  ["numIncrBy", ["doc", "$.*", 2], [3, null, null, null]],
  ["numMultBy", ["doc", "$.n", 0.5], [1.5]],
  ["toggle", ["doc", "$.t"], [0]],
  ["strAppend", ["doc", "x", { path: "$.s" }], [3]],
  ["strLen", ["doc", { path: ".s" }], 3],
  ["arrAppend", ["doc", "$.l", 2, { a: 3 }], [3]],
  ["arrInsert", ["doc", "$.l", 0, "x"], [4]],
  ["arrIndex", ["doc", "$.l", 2, { range: { start: 1, stop: 3 } }], [2]],
  ["arrPop", ["doc", { path: "$.l" }], [{ a: 3 }]],
  ["arrTrim", ["doc", "$.l", 1, 2], [2]],
  ["arrLen", ["doc", { path: "$.l" }], [2]],
  ["objKeys", ["doc"], Object.keys(document)],
  ["objLen", ["doc"], 4],
  ["debugMemory", ["doc", { path: ".l" }], 5],
  ["clear", ["doc", { path: "$.l" }], 1],
  ["del", ["doc", { path: "$.t" }], 1],
  ["merge", ["doc", "$", { s: null }], "OK"],
  ["mSet", [[{ key: "doc", path: "$.n", value: 7 }, { key: "doc2", path: "$", value: 8 }]], "OK"],
  ["mGet", [["doc", "doc2", "none"], "$"], [[{ n: 7, l: [] }], [8], null]],
  ["forget", ["doc"], 1],
];

for (const RESP of [2, 3]) {
  story(`JSON in RESP${RESP}`, async (t) => {
    const client = await createClient({ url: `redis://127.0.0.1:${ports[0]}`, RESP }).connect();
    t.after(() => client.destroy());
    for (const [name, words, right] of calls) {
      assert.deepEqual([name, await client.json[name](...words)], [name, right]);
    }
    assert.deepEqual(calls.map(([name]) => name).sort(), methods.sort());
  });
}
