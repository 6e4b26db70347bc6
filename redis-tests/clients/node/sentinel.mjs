// ioredis as a client of Sentinel: it writes, kills its master, and writes on. VICTIM holds the
// master's process id. It prints the master's ports, and the longest time between two writes.
import assert from "node:assert/strict";
import { ports, require } from "./harness.mjs";

const { Redis } = require("ioredis");

const client = new Redis({ sentinels: ports.map((port) => ({ host: "127.0.0.1", port })), name: "mymaster" });
client.on("error", () => {});
await client.ping();
const before = client.stream.remotePort;
let gap = 0;
for (let count = 0, last = performance.now(); count < 200; count++) {
  if (count === 100) process.kill(Number(process.env.VICTIM), "SIGKILL");
  await client.set(`key:${count}`, count);
  gap = Math.max(gap, performance.now() - last);
  last = performance.now();
}
assert.equal(await client.dbsize(), 200);
console.log(JSON.stringify({ before, after: client.stream.remotePort, gap }));
client.disconnect();
