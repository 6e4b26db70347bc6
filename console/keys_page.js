// The page of keys: the search, and one key with its replicas side by side.
import { call, good, plain, ReplyError } from "./client.js";
import { withNames } from "./members.js";
import { byId, counted, duration, html, joinBytes, moment, shown, size, toBytes } from "./text.js";
import { valueView } from "./values.js";

const WANTED_KEYS = 100;
// A rare pattern could scan a large ring for hours. The user decides whether to go on.
const MOST_SCANS = 20;

// These tell a late reply that the user has moved on.
let search = null;
let opened = null;

function replicaBox(id, copy) {
  const name = html("strong", {}, withNames(id));
  if (!copy) return html("div", { class: "box replica" }, name, html("p", { class: "bad" }, "no answer"));
  const different = copy.get("different-elements");
  const state = copy.get("same") ? "current" : different ? `differs in ${counted(different, "element")}` : "differs";
  const written = copy.get("last-write") ? `written ${moment(copy.get("last-write"))}` : "never written";
  return html("div", { class: "box replica" }, name,
    html("p", { class: copy.get("same") ? "good" : "busy" }, state),
    copy.get("values").map(([length, start]) =>
      html("p", { class: "data" }, shown(start) + (length > start.length ? `… (${size(length)})` : ""))),
    html("p", { class: "hint" }, `${plain(copy.get("role"))}, ${written}, answered in ${duration(copy.get("answered-in"))}`));
}

function replicasView(explained) {
  if (explained instanceof ReplyError) return html("p", { class: "error" }, explained.message);
  const copies = new Map(explained.get("replicas").map((copy) => [plain(copy.get("node")), copy]));
  const ids = new Set([...plain(explained.get("preference-list")), ...copies.keys()]);
  return html("div", {},
    html("h3", {}, `Replicas of slot ${explained.get("slot")}, in partition ${explained.get("partition")}`),
    html("div", { class: "beside" }, [...ids].map((id) => replicaBox(id, copies.get(id)))));
}

async function openKey(key, db) {
  const own = (opened = {});
  const error = html("p", { class: "error", role: "alert" });
  const attempt = (action) => async (event) => {
    event.preventDefault();
    const button = event.submitter ?? event.currentTarget;
    button.disabled = true;
    await action().then(() => (error.textContent = ""), (problem) => (error.textContent = problem.message));
    button.disabled = false;
  };
  const facts = html("p", { class: "hint" });
  const parts = [html("div", {}, html("h2", { class: "data" }, shown(key, { most: 1000 })), facts), error];
  try {
    // DYN.EXPLAIN comes first, because any other read repairs what it would show.
    const [explained, type, ttl] = await call([["DYN.EXPLAIN", key], ["TYPE", key], ["PTTL", key]], { db });
    parts.push(replicasView(explained));
    const expiry = ttl >= 0 ? `, expires in ${counted(Math.ceil(ttl / 1000), "second")}` : "";
    facts.textContent = good(type) === "none" ? "This key does not exist." : `${type} in database ${db}${expiry}`;
    if (type !== "none") parts.splice(2, 0, await valueView(key, db, type, attempt, () => openKey(key, db)));
  } catch (problem) {
    error.textContent = problem.message;
  }
  if (opened !== own) return;
  byId("key").replaceChildren(...parts);
  byId("key").focus();
}

function keyItem(key, type, db) {
  function click({ currentTarget }) {
    byId("found").querySelector("[aria-current]")?.removeAttribute("aria-current");
    currentTarget.setAttribute("aria-current", "true");
    openKey(key, db);
  }
  return html("li", {}, html("button", { click },
    html("span", { class: "data" }, shown(key, { most: 200 })),
    html("span", { class: "hint" }, typeof type === "string" ? type : "")));
}

async function scanOn(own) {
  const { db, pattern, seen } = own;
  const keys = [];
  for (let scans = 0; own.cursor !== null && keys.length < WANTED_KEYS && scans < MOST_SCANS && search === own; scans++) {
    const count = scans === 0 ? WANTED_KEYS : 10 * WANTED_KEYS;
    const [, reply] = await call([["DYN.SCOPE", "RING"], ["SCAN", own.cursor, "MATCH", pattern, "COUNT", count]], { db });
    const [cursor, found] = good(reply);
    own.cursor = shown(cursor) === "0" ? null : cursor;
    keys.push(...found.filter((key) => !seen.has(key.join()) && seen.add(key.join())));
  }
  keys.sort((a, b) => shown(a).localeCompare(shown(b), "en", { numeric: true }));
  const types = await call(keys.map((key) => ["TYPE", key]), { db });
  return keys.map((key, index) => keyItem(key, types[index], db));
}

async function searchOn() {
  const own = search;
  const note = byId("search-note");
  note.className = "";
  note.textContent = "Searching…";
  byId("more-keys").disabled = true;
  const items = await scanOn(own).catch((problem) => problem);
  if (search !== own) return;
  const hasFailed = items instanceof Error;
  if (!hasFailed) byId("found").append(...items);
  note.className = hasFailed ? "error" : "";
  note.textContent = hasFailed ? items.message : `${counted(own.seen.size, "key")}${own.cursor === null ? "" : " so far"}`;
  Object.assign(byId("more-keys"), { hidden: hasFailed || own.cursor === null, disabled: false });
}

// Other backslashes belong to the pattern.
function patternBytes(text) {
  const pieces = text.split(/\\x([0-9a-fA-F]{2})/);
  return joinBytes(pieces.map((piece, index) => (index % 2 ? Uint8Array.of(0x5c, parseInt(piece, 16)) : toBytes(piece))));
}

function beginSearch() {
  const pattern = patternBytes(byId("pattern").value || "*");
  search = { pattern, db: Number(byId("database").value), cursor: 0, seen: new Set() };
  byId("found").replaceChildren();
  searchOn();
}

export function enterKeys() {
  if (search === null) beginSearch();
}

const NO_KEY = [...byId("key").children];

export function forgetKeys() {
  search = opened = null;
  byId("found").replaceChildren();
  byId("key").replaceChildren(...NO_KEY);
}

byId("search").addEventListener("submit", (event) => (event.preventDefault(), beginSearch()));
byId("more-keys").addEventListener("click", searchOn);
