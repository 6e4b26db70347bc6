// Shows one page of a collection, with the buttons that change its elements.
import { guarded, weightOf } from "./changes.js";
import { call, good, plain, ReplyError } from "./client.js";
import { COLLECTIONS, inPairs } from "./collections.js";
import { ask } from "./dialog.js";
import { bytesView } from "./editors.js";
import { lacksRight, sentenceOf } from "./problems.js";
import { button, counted, dataTable, html, shown, timeSpan } from "./text.js";

const MOST_CELL_BYTES = 4000;
const MOST_EDITED_BYTES = 1 << 20;
const MOST_GROUPS = 100;

function cellOf(item) {
  if (!Array.isArray(item))
    return item instanceof Uint8Array
      ? bytesView(item, MOST_CELL_BYTES)
      : html("pre", { class: "data short" }, String(item));
  return html(
    "dl",
    { class: "fields" },
    inPairs(item).flatMap(([field, value]) => [
      html("dt", { class: "data" }, shown(field, { most: 200 })),
      html("dd", {}, cellOf(value)),
    ]),
  );
}

// Gives each row of a hash its `ttl` and `expiresAt`.
async function addExpiries({ key, db }, rows) {
  const fields = ["FIELDS", rows.length, ...rows.map(([field]) => field)];
  const [ttls, times] = await call(
    [
      ["HPTTL", key, ...fields],
      ["HPEXPIRETIME", key, ...fields],
    ],
    { db },
  );
  if (!lacksRight(times)) good(times);
  // Without the right, an edit fails in its check. It must not drop an expiry unseen.
  rows.forEach((row, index) => Object.assign(row, { ttl: ttls[index], expiresAt: times[index] ?? -1 }));
}

async function groupsView({ key, db }) {
  const [reply] = await call([["XINFO", "GROUPS", key]], { db });
  if (reply instanceof ReplyError) return html("p", { id: "groups", class: "hint" }, sentenceOf(reply));
  const rows = plain(reply.slice(0, MOST_GROUPS)).map((group) =>
    [group.name, group.consumers, group.pending, group.lag ?? "unknown", group["last-delivered-id"]].map(cellOf),
  );
  return html(
    "div",
    { id: "groups" },
    html(
      "h3",
      {},
      counted(reply.length, "consumer group") + (reply.length > rows.length ? `, of which ${rows.length} show` : ""),
    ),
    rows.length > 0 ? dataTable(["Group", "Consumers", "Pending", "Not delivered", "Last delivered"], rows) : null,
  );
}

// A name that is taken needs its own sentence, so the console looks first. The script looks again.
function askWith(opened, question, about, same, [editors, stepsOf]) {
  async function command(...values) {
    const [checks, ...writes] = stepsOf(...values);
    for (const [words, wanted, sentence] of checks.filter((check) => check[2])) {
      const [reply] = await call([words], opened);
      if (reply !== wanted && !(reply instanceof ReplyError)) throw new Error(sentence);
    }
    return guarded(opened, [...same, ...checks], ...writes);
  }
  ask(opened, { question, about, editors, command });
}

function rowButtons(opened, kind, row, count) {
  const { key } = opened;
  const same = kind.same(key, row, count);
  const edit = () => askWith(opened, `Change this ${kind.noun}?`, row[0], same, kind.edit(key, row));
  const remove = () =>
    ask(opened, {
      question: `Remove this ${kind.noun}?`,
      about: row[0],
      verb: "Remove",
      command: () => guarded(opened, same, ...kind.remove(key, row)),
    });
  const mayEdit = kind.edit && weightOf(row) <= MOST_EDITED_BYTES;
  return html(
    "div",
    { class: "actions" },
    mayEdit ? button("Edit", edit, "small") : null,
    button("Remove", remove, "small"),
  );
}

// `opened.pages` has the place of each page up to the one that shows.
function pager(opened, next) {
  const { pages } = opened;
  if (pages.length === 1 && next === null) return [];
  const turn = (label, to) =>
    Object.assign(
      button(label, () => opened.reload(to), "small"),
      { disabled: !to },
    );
  return [
    turn("Previous", pages.length > 1 && pages.slice(0, -1)),
    html("span", { class: "hint" }, `Page ${pages.length}`),
    turn("Next", next !== null && [...pages, next]),
  ];
}

export async function collectionView(opened) {
  const { key, db, type } = opened;
  const kind = COLLECTIONS[type];
  opened.pages ??= [kind.first];
  const words = kind.ask(key, opened.pages.at(-1));
  const [count, reply] = (await call([[kind.count, key], words], { db })).map(good);
  const [rows, next] = kind.page(reply, opened.pages.at(-1));
  if (type === "hash" && rows.length > 0) await addExpiries(opened, rows);
  const pageCheck = weightOf(reply) <= MOST_EDITED_BYTES ? [[words, kind.inResp2?.(reply) ?? reply]] : [];
  opened.deletion = () => guarded(opened, [[[kind.count, key], count], ...pageCheck], ["DEL", key]);

  const hasExpiries = rows.some(({ ttl }) => ttl >= 0);
  const expiry = ({ ttl }) => (hasExpiries ? [ttl >= 0 ? timeSpan(ttl) : "never"] : []);
  const add = () => askWith(opened, `Add this ${kind.noun}?`, null, [], kind.add(key, count));
  return html(
    "div",
    { id: "value" },
    type === "stream" ? await groupsView(opened) : null,
    html(
      "div",
      { class: "bar" },
      html("h3", {}, counted(count, kind.noun, kind.nouns)),
      pager(opened, next),
      kind.add ? button("Add", add, "small") : null,
    ),
    dataTable(
      [...kind.titles, ...(hasExpiries ? ["Expires in"] : []), ""],
      rows.map((row) => [...row.map(cellOf), ...expiry(row), rowButtons(opened, kind, row, count)]),
    ),
  );
}
