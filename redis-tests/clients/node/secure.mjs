// Both clients connect by TLS with a user, plain and as cluster clients. CERTIFICATES names the
// directory of ca.crt, client.crt and client.key.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";

import { ports, require, setAndGet, story } from "./harness.mjs";

const { createClient, createCluster } = require("redis");
const Redis = require("ioredis");

const read = (name) => readFileSync(path.join(process.env.CERTIFICATES, name));
const tls = { ca: read("ca.crt"), cert: read("client.crt"), key: read("client.key") };
const user = { username: "app", password: "pw" };
const node = { host: "127.0.0.1", port: ports[0] };

const clients = {
  "node-redis": () => createClient({ socket: { ...node, tls: true, ...tls }, ...user }).connect(),
  "node-redis as a cluster client": async () => {
    const defaults = { socket: { tls: true, ...tls }, ...user };
    const client = createCluster({ rootNodes: [{ socket: node }], defaults });
    await client.connect();
    return client;
  },
  ioredis: () => new Redis({ ...node, tls, ...user }),
  "ioredis as a cluster client": () => new Redis.Cluster([node], { redisOptions: { tls, ...user } }),
};

for (const [name, connect] of Object.entries(clients)) {
  story(name, async () => {
    const client = await connect();
    await setAndGet(client, client, "app:" + name);
    await assert.rejects(client.get("other"), /NOPERM/);
    await client.quit();
  });
}
