// Shows a key's value: a page of a collection, or a string with its siblings and their merge.
import { call, good, plain, ReplyError } from "./client.js";
import { withNames } from "./members.js";
import { counted, escaped, html, isPlain, moment, shown, size, tableRow, toBytes, unescaped } from "./text.js";

const PAGE = 100;
const MOST_STRING_BYTES = 1 << 20;

const inPairs = (flat) => flat.flatMap((first, index) => (index % 2 ? [] : [[first, flat[index + 1]]]));
const nextCursor = (cursor) => (shown(cursor) === "0" ? null : cursor);
const nextIndex = (from, rows) => (rows.length < PAGE ? null : from + PAGE);

// `page` turns a reply into rows, and the place at which to go on.
const COLLECTIONS = {
  hash: {
    titles: ["Field", "Value"], count: "HLEN", noun: "field", first: 0,
    ask: (key, from) => ["HSCAN", key, from, "COUNT", PAGE],
    page: ([cursor, flat]) => [inPairs(flat), nextCursor(cursor)],
  },
  set: {
    titles: ["Member"], count: "SCARD", noun: "member", first: 0,
    ask: (key, from) => ["SSCAN", key, from, "COUNT", PAGE],
    page: ([cursor, all]) => [all.map((member) => [member]), nextCursor(cursor)],
  },
  list: {
    titles: ["Index", "Element"], count: "LLEN", noun: "element", first: 0,
    ask: (key, from) => ["LRANGE", key, from, from + PAGE - 1],
    page: (all, from) => [all.map((element, index) => [from + index, element]), nextIndex(from, all)],
  },
  zset: {
    titles: ["Member", "Score"], count: "ZCARD", noun: "member", first: 0,
    ask: (key, from) => ["ZRANGE", key, from, from + PAGE - 1, "WITHSCORES"],
    page: (all, from) => [all, nextIndex(from, all)],
  },
  stream: {
    titles: ["Id", "Fields"], count: "XLEN", noun: "record", first: "-",
    ask: (key, from) => ["XRANGE", key, from, "+", "COUNT", PAGE],
    page: (all) => [
      all.map(([id, flat]) => [id, inPairs(flat).map((pair) => pair.map((word) => shown(word)).join(": ")).join("\n")]),
      all.length < PAGE ? null : `(${shown(all.at(-1)[0])}`,
    ],
  },
};

async function collectionView(key, db, kind, attempt) {
  const table = html("table", {}, tableRow(kind.titles, "th", { scope: "col" }));
  const more = html("button", { class: "quiet", click: attempt(addPage) }, "Show more");
  const title = html("h3");
  let from = kind.first;
  async function addPage() {
    const [count, reply] = (await call([[kind.count, key], kind.ask(key, from)], { db })).map(good);
    const [rows, next] = kind.page(reply, from);
    const cells = (row) => row.map((cell) => shown(cell, { lines: true, most: 2000 }));
    table.append(...rows.map((row) => tableRow(cells(row), "td", { class: "data" })));
    title.textContent = counted(count, kind.noun);
    from = next;
    more.hidden = next === null;
  }
  await addPage();
  return html("div", { id: "value" }, title, table, more);
}

const valueBox = (bytes) => html("pre", { class: "data", tabindex: 0 }, shown(bytes, { lines: true }));
const areEqual = (a, b) => a.length === b.length && a.every((byte, index) => byte === b[index]);

// The context names exactly the versions on the page. So a merge replaces no write that came since.
function siblingsView({ key, db, context, siblings, attempt, reload }) {
  const readAt = performance.now();
  const merge = (value, ttl) =>
    attempt(async () => {
      const expiry = ttl < 0 ? [] : ["PX", Math.max(1, Math.round(ttl - (performance.now() - readAt)))];
      good((await call([["DYN.PUT", key, context, value(), ...expiry]], { db }))[0]);
      await reload();
    });
  const boxes = siblings.map(({ value, ttl, origin }) =>
    html("div", { class: "box sibling" }, html("p", { class: "hint" }, origin), valueBox(value),
      html("button", { class: "quiet", click: merge(() => value, ttl) }, "Keep only this")));
  const arePlain = siblings.every(({ value }) => isPlain(value, true));
  const editor = html("textarea", { id: "merged", rows: 3, spellcheck: "false" });
  editor.value = siblings.map(({ value }) => (arePlain ? shown(value, { lines: true, most: Infinity }) : escaped(value, true))).join("\n");
  const ttls = siblings.map(({ ttl }) => ttl);
  const submit = merge(() => (arePlain ? toBytes : unescaped)(editor.value), ttls.includes(-1) ? -1 : Math.max(...ttls));
  return html("div", { id: "value" },
    html("h3", { class: "busy" }, `${siblings.length} siblings: none of these writes has seen the others. GET shows the first.`),
    html("div", { class: "beside" }, boxes),
    html("form", { submit },
      html("label", {}, `Or replace them all by this${arePlain ? "" : " (\\xNN is a byte)"}`, editor),
      html("button", { id: "merge" }, "Merge")));
}

async function stringView(key, db, attempt, reload) {
  const [length, start] = (await call([["STRLEN", key], ["GETRANGE", key, 0, 19_999]], { db })).map(good);
  const single = (title) => html("div", { id: "value" }, html("h3", {}, title), html("div", { class: "box" }, valueBox(start)));
  if (length > MOST_STRING_BYTES) return single(`The beginning of ${size(length)}`);
  const [versions, details, ttl] = await call([["DYN.GET", key], ["DYN.SIBLINGS", key], ["PTTL", key]], { db });
  if (versions instanceof ReplyError || versions[1].length < 2) {
    return single(length > start.length ? `The beginning of ${size(length)}` : size(length));
  }
  const [context, values] = versions;
  const siblings = values.map((value) => {
    const detail = Array.isArray(details) && details.find((one) => one.get("value") && areEqual(one.get("value"), value));
    if (!detail) return { value, ttl: Math.max(-1, good(ttl)), origin: "" };
    return { value, ttl: detail.get("ttl"), origin: `${withNames(plain(detail.get("node")))}, ${moment(detail.get("time"))}` };
  });
  return siblingsView({ key, db, context, siblings, attempt, reload });
}

// `attempt` makes an event's listener that shows its failure. `reload` shows the key anew.
export function valueView(key, db, type, attempt, reload) {
  return type === "string" ? stringView(key, db, attempt, reload) : collectionView(key, db, COLLECTIONS[type], attempt);
}
