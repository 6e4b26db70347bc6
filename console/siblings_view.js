// Shows a string's siblings side by side, with the buttons that settle them.
import { areInConflict } from "./conflicts.js";
import { ask } from "./dialog.js";
import { bytesEditor, MOST_STRING_BYTES, stringBox } from "./editors.js";
import { withNames } from "./members.js";
import { sentenceOf } from "./problems.js";
import { detailsOf, hasResolver, keeping, merging } from "./siblings.js";
import { areEqual, button, expiryInWords, html, joinBytes, moment, size, toBytes } from "./text.js";

function siblingBox(opened, index, detail) {
  const value = opened.siblings[index];
  const keep = () =>
    ask(opened, { question: "Drop the other siblings?", verb: "Drop them", command: () => keeping(opened, index) });
  return html(
    "div",
    { class: "box sibling" },
    detail ? html("p", { class: "hint" }, `${withNames(detail.node)}, ${moment(detail.time)}`) : null,
    html("p", { class: "hint" }, size(value.length), detail ? `, ${expiryInWords(detail.ttl)}` : null),
    stringBox(value),
    button("Keep only this", keep, "small"),
  );
}

function resolvedBox(resolved) {
  const parts =
    resolved instanceof Error
      ? [html("p", { class: "error" }, `GET fails. ${sentenceOf(resolved)}`)]
      : [html("p", { class: "hint" }, "GET shows this, and Merge offers it"), stringBox(resolved)];
  return html("div", { id: "resolved", class: "box" }, parts);
}

// It offers the `result` of a resolver, or else all values, each on its own line.
function mergeButton(opened, context, result) {
  const { siblings } = opened;
  const isEditable = (result ? [result] : siblings).every((value) => value.length <= MOST_STRING_BYTES);
  if (!isEditable && !result) return null;
  const editor = () =>
    result
      ? bytesEditor("Value, as GET shows it", result, siblings)
      : bytesEditor("Value", joinBytes(siblings.flatMap((value) => [toBytes("\n"), value]).slice(1)), siblings);
  const merge = () =>
    ask(opened, {
      question: `Replace all siblings by ${isEditable ? "this" : "what GET shows"}?`,
      editors: isEditable ? [editor()] : [],
      command: (value = result) => merging(opened, context, value),
    });
  return button("Merge", merge, "small");
}

// `ofGet` is the value that GET has given, or its error.
export async function siblingsView(opened, context, ofGet) {
  const { siblings } = opened;
  const details = await detailsOf(opened, siblings);
  const result = ofGet instanceof Error ? null : ofGet;
  // A resolver's result may equal the newest value.
  const showsFirst =
    result && areEqual(result, siblings[0]) && !(areInConflict(siblings) && (await hasResolver(opened)));
  const title = `${siblings.length} siblings: none of these writes has seen the others.`;
  return html(
    "div",
    { id: "value" },
    html(
      "div",
      { class: "bar" },
      html("h3", { class: "busy" }, title, showsFirst ? " GET shows the first." : null),
      mergeButton(opened, context, showsFirst ? null : result),
    ),
    html("div", { class: "beside" }, siblings.map((_, index) => siblingBox(opened, index, details?.[index]))),
    showsFirst ? null : resolvedBox(ofGet),
  );
}
