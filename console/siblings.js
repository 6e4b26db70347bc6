// Reads a string's siblings, and makes the commands that settle them. It holds no element. No command
// carries an expiry from the page, because somebody may have changed that since.
import { FinalError } from "./changes.js";
import { call, good, plain, ReplyError } from "./client.js";
import { lacksRight } from "./problems.js";
import { areEqual } from "./text.js";

// Each reply has the console's bound for itself.
const read = async (name, { key, db }) => (await call([[name, key]], { db }))[0];
const changed = () => new FinalError("The siblings have changed since they were shown. Nothing was changed.");

// Returns the values, newest first, or none if the node refuses. The `context` names exactly these.
export async function versionsOf(opened) {
  const reply = await read("DYN.GET", opened);
  return reply instanceof ReplyError ? { values: [] } : { context: reply[0], values: reply[1] };
}

// Returns the `node`, `time` and `ttl` of each value, or null for one that has gone meanwhile.
// Without the right to them, it returns nothing.
export async function detailsOf(opened, values) {
  const reply = await read("DYN.SIBLINGS", opened);
  if (lacksRight(reply)) return undefined;
  const left = good(reply).filter((detail) => detail.get("value"));
  return values.map((value) => {
    const at = left.findIndex((detail) => areEqual(detail.get("value"), value));
    if (at < 0) return null;
    const [detail] = left.splice(at, 1);
    return { node: plain(detail.get("node")), time: detail.get("time"), ttl: detail.get("ttl") };
  });
}

// The console does not ask again after a refusal, or ACL LOG would fill.
let mayListResolvers = true;

// False also if the user may not know.
export async function hasResolver({ key, db }) {
  const [reply] = mayListResolvers ? await call([["DYN.RESOLVER", "LIST"]]) : [];
  if (lacksRight(reply)) mayListResolvers = false;
  const beginsKey = (prefix) => areEqual(prefix, key.subarray(0, prefix.length));
  return Array.isArray(reply) && reply.some((row) => row.get("db") === db && beginsKey(row.get("prefix")));
}

// A write that came since stays beside the merge. The node takes the expiry when it writes.
export async function merging(opened, context, value) {
  // DYN.PUT alone would bring a deleted key back.
  const [, now] = good(await read("DYN.GET", opened));
  if (!opened.siblings.every((shown) => now.some((each) => areEqual(each, shown)))) throw changed();
  return ["DYN.PUT", opened.key, context, value, "KEEPTTL"];
}

// The key must have exactly the values that show. IFCURRENT then refuses any later change.
async function currentContext(opened) {
  const [context, now] = good(await read("DYN.GET", opened));
  const { siblings } = opened;
  if (now.length !== siblings.length || !now.every((value, at) => areEqual(value, siblings[at]))) throw changed();
  return context;
}

// KEEPTTL would give the sibling the latest expiry of all, so it serves only if its own is unknown.
export async function keeping(opened, index) {
  const context = await currentContext(opened);
  const detail = (await detailsOf(opened, opened.siblings))?.[index];
  if (detail === null) throw changed();
  const expiry = !detail ? ["KEEPTTL"] : detail.ttl < 0 ? [] : ["PX", Math.max(1, detail.ttl)];
  return ["DYN.PUT", opened.key, context, opened.siblings[index], ...expiry, "IFCURRENT"];
}

// Unlike DELIFEQ, it compares all siblings, and needs no resolver.
export const deleting = async (opened) => ["DYN.DEL", opened.key, await currentContext(opened), "IFCURRENT"];
