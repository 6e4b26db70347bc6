// Shows a string: its value, its beginning, or its siblings.
import { guarded } from "./changes.js";
import { call, good, ReplyError, TooLargeError } from "./client.js";
import { ask } from "./dialog.js";
import { BEGINNING_BYTES, bytesEditor, MOST_STRING_BYTES, stringBox } from "./editors.js";
import { deleting, versionsOf } from "./siblings.js";
import { siblingsView } from "./siblings_view.js";
import { button, html, size } from "./text.js";

const view = (title, action, bytes) =>
  html(
    "div",
    { id: "value" },
    html("div", { class: "bar" }, html("h3", {}, title), action),
    html("div", { class: "box" }, stringBox(bytes)),
  );

// A resolver can fail a read, while DYN.GET still shows the siblings. These errors have other causes.
const mayBeOfResolver = (reply) => reply instanceof ReplyError && !/^(NOPERM|WRONGTYPE|NOQUORUM)/.test(reply.message);

const ifTooLarge = (problem) => (problem instanceof TooLargeError ? problem : Promise.reject(problem));

export async function stringView(opened) {
  const { key, db } = opened;
  const reads = [
    ["STRLEN", key],
    ["GETRANGE", key, 0, BEGINNING_BYTES - 1],
  ];
  const replies = await call(reads, { db });
  const [length, start] = replies.some(mayBeOfResolver) ? [] : replies.map(good);
  function beginningView(reason = `The console edits up to ${size(MOST_STRING_BYTES)}.`) {
    opened.deletion = () => guarded(opened, reads.map((read, index) => [read, replies[index]]), ["DEL", key]);
    return view(`The beginning of ${size(length)}. ${reason}`, null, start);
  }
  const isLarge = length > MOST_STRING_BYTES;
  if (isLarge && !opened.mayHaveSiblings) return beginningView();

  // GET comes second, so that a resolver has seen all that a merge will replace.
  const versions = await versionsOf(opened).catch(ifTooLarge);
  if (versions instanceof TooLargeError) {
    const reason = `No siblings show. ${versions.message}`;
    if (!start) throw new Error(reason);
    return beginningView(reason);
  }
  const hasSiblings = versions.values.length > 1;
  if (isLarge && !hasSiblings) return beginningView();
  const value = await call([["GET", key]], { db }).then(([reply]) => reply, ifTooLarge);
  if (value === null) throw new Error("The key has expired, or was deleted.");
  const showsBesideSiblings = hasSiblings && (mayBeOfResolver(value) || value instanceof TooLargeError);
  if (value instanceof Error && !showsBesideSiblings) throw value;

  opened.siblings = hasSiblings ? versions.values : [value];
  opened.deletion = () => (hasSiblings ? deleting(opened) : ["DELIFEQ", key, value]);
  if (hasSiblings) return siblingsView(opened, versions.context, value);
  const edit = () =>
    ask(opened, {
      question: "Change this value?",
      editors: [bytesEditor("Value", value)],
      command: (typed) => ["SET", key, typed, "IFEQ", value, "KEEPTTL"],
    });
  return view(size(value.length), button("Edit", edit, "small"), value);
}
