// Shows one key: its facts, its replicas side by side, and its value.
import { guarded, requireFreeName } from "./changes.js";
import { call, good, plain, ReplyError } from "./client.js";
import { collectionView } from "./collection_view.js";
import { ask } from "./dialog.js";
import { documentView } from "./document_view.js";
import { expiryEditor, nameEditor } from "./editors.js";
import { filterView } from "./filter_view.js";
import { DOCUMENT, FILTER, typeName } from "./key_types.js";
import { withNames } from "./members.js";
import { sentenceOf } from "./problems.js";
import { stringView } from "./string_view.js";
import { button, byId, counted, duration, expiryInWords, html, moment, shown, size, timeSpan } from "./text.js";

const RANKS = ["first", "second", "third", "fourth", "fifth", "sixth", "seventh"];
const VIEWS = { string: stringView, [DOCUMENT]: documentView, [FILTER]: filterView };

// It tells a late reply that the user has moved on.
let newest = null;

// A copy shows its values only if the copies or the siblings differ.
function replicaBox(id, rank, copy, showsValues) {
  const name = html("strong", {}, withNames(id));
  // While the ring moves data, a replica may be missing from the preference list.
  const role = copy && plain(copy.get("role")) === "fallback" ? "fallback" : `${RANKS[rank] ?? "new"} replica`;
  const box = (...parts) => html("div", { class: "box replica" }, html("p", {}, name), ...parts);
  if (!copy) return box(html("p", {}, `${role}: `, html("span", { class: "bad" }, "no answer")));
  const different = copy.get("different-elements");
  const state = copy.get("same") ? "current" : different ? `differs in ${counted(different, "element")}` : "differs";
  const written = copy.get("last-write") ? `written ${moment(copy.get("last-write"))}` : "never written";
  return box(
    html("p", {}, `${role}: `, html("span", { class: copy.get("same") ? "good" : "busy" }, state)),
    (showsValues ? copy.get("values") : []).map(([length, start]) =>
      html("p", { class: "data" }, shown(start) + (length > start.length ? `… (${size(length)})` : "")),
    ),
    html("p", { class: "hint" }, written),
    html("p", { class: "hint" }, `answered in ${duration(copy.get("answered-in"))}`),
  );
}

const hasSeveralValues = (explained) =>
  explained.get("replicas").some((copy) => !copy.get("same") || copy.get("values").length > 1);

function replicasView(explained) {
  if (explained instanceof ReplyError)
    return html("p", { class: "hint" }, `No replicas show. ${sentenceOf(explained)}`);
  const copies = new Map(explained.get("replicas").map((copy) => [plain(copy.get("node")), copy]));
  const order = plain(explained.get("preference-list"));
  const differ = hasSeveralValues(explained);
  return html(
    "div",
    { id: "replicas" },
    html("h3", {}, `Replicas of slot ${explained.get("slot")}, in partition ${explained.get("partition")}`),
    html(
      "div",
      { class: "beside" },
      [...new Set([...order, ...copies.keys()])].map((id) => replicaBox(id, order.indexOf(id), copies.get(id), differ)),
    ),
  );
}

function keyButtons(opened, ttl, expiresAt) {
  const { key } = opened;
  const expire = () =>
    ask(opened, {
      question: "Set this key's expiry?",
      editors: [expiryEditor(ttl >= 0 ? timeSpan(ttl) : "")],
      command: (ms) =>
        guarded(
          opened,
          [[["PEXPIRETIME", key], good(expiresAt)]],
          ms === null ? ["PERSIST", key] : ["PEXPIRE", key, ms],
        ),
    });
  const rename = () =>
    ask(opened, {
      question: "Rename this key?",
      verb: "Rename",
      editors: [nameEditor("New name", key)],
      command: (name) => requireFreeName(name, opened.db).then(() => ["RENAMENX", key, name]),
      done: (name) => opened.reload().then(() => opened.openOther(name)),
    });
  const remove = () =>
    ask(opened, {
      // If the value did not load, the page has shown only its type.
      question: `Delete this ${typeName(opened.type)}${opened.deletion ? "" : ", whatever it holds"}?`,
      verb: "Delete",
      command: opened.deletion ?? (() => guarded(opened, [], ["DEL", key])),
    });
  return [button("Rename", rename), button("Set expiry", expire), button("Delete", remove, "quiet bad")];
}

// `earlier` is the same key as it was shown before. Its page stays, unless the type has changed.
async function load(opened, earlier) {
  const { key, db } = opened;
  const facts = html("p", { id: "facts", class: "hint" });
  const buttons = html(
    "div",
    { class: "actions" },
    button("Reload", () => opened.reload()),
  );
  const parts = [
    html(
      "div",
      { class: "bar" },
      html("div", {}, html("h2", { class: "data" }, shown(key, { most: 1000 })), facts),
      buttons,
    ),
  ];
  try {
    // DYN.EXPLAIN comes first, because any other read repairs what it would show.
    const [explained, type, ttl, expiresAt] = await call(
      [
        ["DYN.EXPLAIN", key],
        ["TYPE", key],
        ["PTTL", key],
        ["PEXPIRETIME", key],
      ],
      { db },
    );
    Object.assign(opened, { type: good(type), ttl, pages: type === earlier?.type ? earlier.pages : undefined });
    opened.mayHaveSiblings = explained instanceof ReplyError || hasSeveralValues(explained);
    parts.push(replicasView(explained));
    if (type === "none") {
      facts.textContent = earlier ? "This key has expired, or was deleted." : "This key does not exist.";
      return parts;
    }
    const expiry = ttl >= -1 ? `, ${expiryInWords(ttl)}` : "";
    const wasOther = earlier?.type && ![type, "none"].includes(earlier.type);
    const before = wasOther ? `. Until now it was a ${typeName(earlier.type)}.` : "";
    facts.textContent = `${typeName(type)} in database ${db}${expiry}${before}`;
    buttons.append(...keyButtons(opened, ttl, expiresAt));
    const value = await (VIEWS[type] ?? collectionView)(opened);
    // Siblings come first, because each replica repeats them all.
    parts.splice(opened.siblings?.length > 1 ? 1 : 2, 0, value);
  } catch (problem) {
    opened.problem = problem;
    parts.push(html("p", { class: "error", role: "alert" }, sentenceOf(problem)));
  }
  return parts;
}

// Returns the opened key: its `key`, `db`, `type` and `ttl`, `reload`, and `deletion`, which makes
// the command for what shows. `onRead` hears of each reading. With `ifThere`, a missing key leaves the
// page alone. `openOther` shows a key that the list may lack. A string has the `siblings` that show.
export async function openKey(key, db, { onRead, openOther, ifThere = false, earlier } = {}) {
  const opened = { key, db, openOther };
  opened.reload = (pages = opened.pages) =>
    openKey(key, db, { onRead, openOther, earlier: { type: opened.type, pages } });
  newest = opened;
  const parts = await load(opened, earlier);
  if (newest !== opened || (ifThere && opened.type === "none")) return opened;
  if (opened.type) onRead(opened);
  byId("key").replaceChildren(...parts);
  if (!byId("dialog").open) byId("key").focus({ preventScroll: true });
  if (!earlier && !ifThere) byId("key").scrollIntoView({ block: "nearest" });
  return opened;
}
