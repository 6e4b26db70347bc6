// Tests each BF method of node-redis in both protocols. The arguments are the nodes' client ports.
import assert from "node:assert/strict";
import { names, ports, require, story } from "./harness.mjs";

const { createClient, RESP_TYPES } = require("redis");

for (const RESP of [2, 3]) {
  story(`Bloom filters in RESP${RESP}`, async (t) => {
    const url = `redis://127.0.0.1:${ports[RESP - 2]}`;
    const client = await createClient({ url, RESP }).connect();
    t.after(() => client.destroy());
    const { bf } = client;
    const [key, fixed, copy] = names(`filter${RESP}`, 3);
    assert.equal(await bf.reserve(key, 0.001, 2, { EXPANSION: 4 }), "OK");
    assert.equal(await bf.add(key, "a"), true);
    assert.deepEqual(await bf.mAdd(key, ["a", "b", "c"]), [false, true, true]);
    assert.equal(await bf.exists(key, "d"), false);
    assert.equal(await bf.card(key), 3);
    assert.deepEqual({ ...(await bf.info(key)) }, {
      Capacity: 10, Size: 192, "Number of filters": 2, "Number of items inserted": 3,
      "Expansion rate": 4,
    });
    await assert.rejects(bf.insert(fixed, "a", { NOCREATE: true }), /not found/);
    const options = { CAPACITY: 1, ERROR: 0.01, NONSCALING: true };
    assert.deepEqual(await bf.insert(fixed, "a", options), [true]);
    await assert.rejects(bf.add(fixed, "b"), /is full/);

    const commandOptions = { typeMapping: { [RESP_TYPES.BLOB_STRING]: Buffer } };
    const binary = await client.duplicate({ commandOptions }).connect();
    t.after(() => binary.destroy());
    let part = await binary.bf.scanDump(key, 0);
    for (; part.iterator !== 0; part = await binary.bf.scanDump(key, part.iterator)) {
      assert.equal(await bf.loadChunk(copy, part.iterator, part.chunk), "OK");
    }
    assert.deepEqual(await bf.mExists(copy, ["a", "c", "d"]), [true, true, false]);
  });
}
