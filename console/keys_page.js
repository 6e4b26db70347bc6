// The page of keys: the search, which fills the tree.
import { call, firstDatabase, good } from "./client.js";
import { typeOptions } from "./key_types.js";
import { askForNewKey } from "./new_key.js";
import { sentenceOf } from "./problems.js";
import { byId, counted, escaped, fromBinary, joinBytes, shown, toBinary, toBytes, unescaped } from "./text.js";
import { TreeView } from "./tree_view.js";

const SCAN_COUNT = 1000;
// A large ring takes long to scan. After either bound, the user decides whether to go on.
const FIRST_KEYS = 10_000;
const FIRST_SCANS = 100;

// It tells a late reply that the user has moved on.
let search = null;

function showProgress({ view, cursor, runs, total, problem }) {
  const keys = counted(view.tree.root.count, "key") + (view.onlyConflicts ? " in conflict" : "");
  const among = total ? `, among ${total.toLocaleString("en")} in the database` : "";
  byId("search-note").className = problem ? "error" : "";
  byId("search-note").textContent =
    problem ?? (cursor === null ? keys : `${runs ? "Searching: " : ""}${keys} so far${among}`);
  Object.assign(byId("more-keys"), { hidden: cursor === null, textContent: runs ? "Stop" : "Search the rest" });
}

function draw(own) {
  if (search !== own) return;
  own.view.isWhole = own.cursor === null;
  own.view.draw();
  showProgress(own);
}

async function scanOnce(own) {
  const { type, onlyConflicts, tree, dropped } = own.view;
  dropped.clear();
  const name = onlyConflicts ? "DYN.CONFLICTS" : "SCAN";
  const scan = [name, own.cursor, "MATCH", own.pattern, "COUNT", SCAN_COUNT, ...(type ? ["TYPE", type] : [])];
  const [reply, total] = await call([scan, ...(own.cursor === 0 ? [["DBSIZE"]] : [])], { db: own.view.db });
  const [cursor, found] = good(reply);
  if (typeof total === "number") own.total = total;
  own.cursor = shown(cursor) === "0" ? null : cursor;
  for (const key of found.map(toBinary)) if (!dropped.has(key)) tree.add(key);
}

// Marks the first conflicts that match. Unlike a look at each key, this loads no values.
async function markConflicts(own) {
  const { conflicts, db } = own.view;
  let cursor = "0";
  for (let scans = 0; scans < FIRST_SCANS && conflicts.size < FIRST_KEYS && search === own; scans++) {
    const scan = ["DYN.CONFLICTS", cursor, "MATCH", own.pattern, "COUNT", SCAN_COUNT];
    // The tree is of use without marks. "Only conflicts" tells what is wrong.
    const [reply] = await call([scan], { db }).catch(() => []);
    if (!Array.isArray(reply)) break;
    reply[1].forEach((key) => conflicts.set(toBinary(key), true));
    cursor = shown(reply[0]);
    if (cursor === "0") break;
  }
  if (conflicts.size > 0) draw(own);
}

async function scanOn(own, isFirst) {
  const { root } = own.view.tree;
  Object.assign(own, { runs: true, stops: false, problem: null });
  try {
    for (let scans = 0, drawn = 0; own.cursor !== null && !own.stops && search === own; scans++) {
      if (isFirst && (root.count >= FIRST_KEYS || scans >= FIRST_SCANS)) break;
      showProgress(own);
      await scanOnce(own);
      // Rows that move are hard to hit. So the tree is drawn only when its keys have doubled.
      if (root.count <= 2 * drawn) continue;
      drawn = root.count;
      draw(own);
    }
  } catch (problem) {
    own.problem = sentenceOf(problem);
  }
  own.runs = false;
  draw(own);
}

// Other backslashes belong to the pattern.
function patternBytes(text) {
  const pieces = text.split(/\\x([0-9a-fA-F]{2})/);
  return joinBytes(
    pieces.map((piece, index) => (index % 2 ? Uint8Array.of(0x5c, parseInt(piece, 16)) : toBytes(piece))),
  );
}

function narrow(prefix) {
  byId("pattern").value = escaped(fromBinary(prefix)).replaceAll("*", "\\x2a");
  beginSearch();
}

// A text with a star is a pattern. Any other is a key's name, and the beginning of further names.
async function beginSearch() {
  const text = byId("pattern").value || "*";
  const name = text.includes("*") ? null : unescaped(text);
  const pattern = name ? fromBinary(`${toBinary(name).replace(/[*?[\]\\]/g, "\\$&")}*`) : patternBytes(text);
  const own = (search = { pattern, cursor: 0, runs: true });
  const onlyConflicts = byId("only-conflicts").checked;
  // Only strings come into conflict.
  byId("type").disabled = onlyConflicts;
  const filter = { db: Number(byId("database").value), type: onlyConflicts ? "" : byId("type").value, onlyConflicts };
  own.view = new TreeView(filter, narrow, () => draw(own));
  draw(own);
  if (name) await own.view.open(name, true);
  await scanOn(own, true);
  if (own.view.hasMarks) await markConflicts(own);
}

export async function enterKeys() {
  // It leaves a number alone that the user has typed.
  byId("database").defaultValue = await firstDatabase;
  if (search === null) beginSearch();
}

function makeKey() {
  if (!byId("search").reportValidity()) return;
  if (Number(byId("database").value) !== search?.view.db) beginSearch();
  const { view } = search;
  askForNewKey(view.db, (key) => view.open(key, true));
}

byId("type").append(...typeOptions());
byId("type").addEventListener("change", () => byId("search").requestSubmit());
byId("only-conflicts").addEventListener("change", () => byId("search").requestSubmit());
byId("new-key").addEventListener("click", makeKey);
byId("search").addEventListener("submit", (event) => (event.preventDefault(), beginSearch()));
byId("more-keys").addEventListener("click", () => (search.runs ? (search.stops = true) : scanOn(search, false)));
