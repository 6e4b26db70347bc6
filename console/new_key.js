// Makes a key, with its value or its first element. It never replaces another key.
import { guarded, requireFreeName } from "./changes.js";
import { ask } from "./dialog.js";
import { bytesEditor, choiceEditor, documentEditor, nameEditor, numberEditor, scoreEditor } from "./editors.js";
import { DOCUMENT, FILTER, typeOptions } from "./key_types.js";

const ifMissing =
  (name, ...first) =>
  (key, ...words) =>
    guarded({ key, type: "none" }, [], [name, key, ...first, ...words]);
const bytes =
  (...titles) =>
  () =>
    titles.map((title) => bytesEditor(title));

// For each type: its editors, and the command for the key and their values.
const KINDS = {
  string: [bytes("Value"), (key, value) => ["SET", key, value, "NX"]],
  hash: [bytes("Field", "Value"), ifMissing("HSET")],
  list: [bytes("Element"), ifMissing("RPUSH")],
  set: [bytes("Member"), ifMissing("SADD")],
  zset: [() => [scoreEditor(), bytesEditor("Member")], ifMissing("ZADD")],
  stream: [bytes("Field", "Value"), ifMissing("XADD", "*")],
  [DOCUMENT]: [() => [documentEditor("{}")], (key, text) => ["JSON.SET", key, "$", text, "NX"]],
  [FILTER]: [
    () => [numberEditor("Error rate", "0.01"), numberEditor("Capacity", "1000")],
    (...words) => ["BF.RESERVE", ...words],
  ],
};

// `open` shows the key of a name.
export function askForNewKey(db, open) {
  const made = { db, type: "none", reload: () => open(made.key) };
  async function command(key, [type, ...values]) {
    made.key = key;
    await requireFreeName(key, db);
    return KINDS[type][1](key, ...values);
  }
  ask(made, {
    question: "Make this key?",
    subject: `in database ${db}`,
    editors: [nameEditor("Name"), choiceEditor("Type", typeOptions(), (type) => KINDS[type][0]())],
    command,
  });
}
