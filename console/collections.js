// How the console reads and changes each type of collection. A row's first item names its element.
//
//   ask(key, from)       the command for one page
//   page(reply, from)    its rows, and the place of the next page or null
//   same(key, row, n)    the checks (changes.js) that the row is still as shown, among n elements
//   edit, add            the editors, and a function from their values to further checks and writes
//   remove               the writes
import { bytesEditor, scoreEditor } from "./editors.js";
import { shown } from "./text.js";

const PAGE = 100;

export const inPairs = (flat) => flat.flatMap((first, index) => (index % 2 ? [] : [[first, flat[index + 1]]]));
const nextCursor = (cursor) => (shown(cursor) === "0" ? null : cursor);
const nextIndex = (from, rows) => (rows.length < PAGE ? null : from + PAGE);
// The check that the name is free. It also has the sentence for a name that is taken.
const absent = (words, reply, noun) => [words, reply, `This ${noun} exists already.`];

const hash = {
  titles: ["Field", "Value"],
  count: "HLEN",
  noun: "field",
  first: 0,
  ask: (key, from) => ["HSCAN", key, from, "COUNT", PAGE],
  page: ([cursor, flat]) => [inPairs(flat), nextCursor(cursor)],
  same: (key, [field, value]) => [[["HGET", key, field], value]],
  // HSET removes a field's expiry.
  edit: (key, { 0: field, 1: old, expiresAt }) => [
    [bytesEditor("Value", old)],
    (value) => [
      expiresAt === undefined ? [] : [[["HPEXPIRETIME", key, "FIELDS", 1, field], [expiresAt]]],
      ["HSET", key, field, value],
      ...(expiresAt > 0 ? [["HPEXPIREAT", key, expiresAt, "FIELDS", 1, field]] : []),
    ],
  ],
  add: (key) => [
    [bytesEditor("Field"), bytesEditor("Value")],
    (field, value) => [[absent(["HEXISTS", key, field], 0, "field")], ["HSET", key, field, value]],
  ],
  remove: (key, [field]) => [["HDEL", key, field]],
};

const addMember = (key, member) => [[absent(["SISMEMBER", key, member], 0, "member")], ["SADD", key, member]];

const set = {
  titles: ["Member"],
  count: "SCARD",
  noun: "member",
  first: 0,
  ask: (key, from) => ["SSCAN", key, from, "COUNT", PAGE],
  page: ([cursor, all]) => [all.map((member) => [member]), nextCursor(cursor)],
  same: (key, [member]) => [[["SISMEMBER", key, member], 1]],
  // In this order the set is never empty, so it keeps its expiry.
  edit: (key, [old]) => [[bytesEditor("Member", old)], (member) => [...addMember(key, member), ["SREM", key, old]]],
  add: (key) => [[bytesEditor("Member")], (member) => addMember(key, member)],
  remove: (key, [member]) => [["SREM", key, member]],
};

const list = {
  titles: ["Index", "Element"],
  count: "LLEN",
  noun: "element",
  first: 0,
  ask: (key, from) => ["LRANGE", key, from, from + PAGE - 1],
  page: (all, from) => [all.map((element, index) => [from + index, element]), nextIndex(from, all)],
  // After a push or a pop, an equal element may stand at the index.
  same: (key, [index, element], count) => [
    [["LLEN", key], count],
    [["LINDEX", key, index], element],
  ],
  edit: (key, [index, old]) => [[bytesEditor("Element", old)], (element) => [[], ["LSET", key, index, element]]],
  add: (key, count) => [
    [bytesEditor("Last element")],
    (element) => [[[["LLEN", key], count]], ["RPUSH", key, element]],
  ],
  remove(key, [index]) {
    const unique = crypto.getRandomValues(new Uint8Array(24));
    return [
      ["LSET", key, index, unique],
      ["LREM", key, 1, unique],
    ];
  },
};

const zset = {
  titles: ["Member", "Score"],
  count: "ZCARD",
  noun: "member",
  first: 0,
  ask: (key, from) => ["ZRANGE", key, from, from + PAGE - 1, "WITHSCORES"],
  page: (all, from) => [all, nextIndex(from, all)],
  inResp2: (all) => all.flat(),
  same: (key, [member, score]) => [[["ZSCORE", key, member], score]],
  edit: (key, [member, old]) => [[scoreEditor(old)], (score) => [[], ["ZADD", key, score, member]]],
  add: (key) => [
    [bytesEditor("Member"), scoreEditor()],
    (member, score) => [[absent(["ZSCORE", key, member], null, "member")], ["ZADD", key, score, member]],
  ],
  remove: (key, [member]) => [["ZREM", key, member]],
};

// A stream's entries cannot change.
const stream = {
  titles: ["Id", "Fields"],
  count: "XLEN",
  noun: "entry",
  nouns: "entries",
  first: "-",
  ask: (key, from) => ["XRANGE", key, from, "+", "COUNT", PAGE],
  page: (all) => [all, all.length < PAGE ? null : `(${shown(all.at(-1)[0])}`],
  same: (key, [id, fields]) => [[["XRANGE", key, id, id], [[id, fields]]]],
  remove: (key, [id]) => [["XDEL", key, id]],
};

export const COLLECTIONS = { hash, set, list, zset, stream };
