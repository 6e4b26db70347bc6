// Shows stored bytes, and makes the dialog's inputs. An editor has a `label` to show, its `input`,
// and `read`, which returns what was typed or throws a sentence. `draft` returns what `restore` takes.
import { compact, faultOfJson, indented, isJson, jsonNodes } from "./json.js";
import { button, escaped, html, isPlain, parseTimeSpan, shown, toBytes, unescaped } from "./text.js";

// Of a longer string, only the beginning shows, and it cannot be edited.
export const MOST_STRING_BYTES = 1 << 20;
export const BEGINNING_BYTES = 20_000;

const NO_BYTES = new Uint8Array();
const BYTES_NOTE = " (\\xNN is a byte)";
// A table must not squeeze an id or a short name into several lines.
const MOST_UNBROKEN_BYTES = 20;
const LONGEST_EXPIRY_MS = parseTimeSpan("1000 years");

const textOf = (bytes) => (isPlain(bytes, true) ? shown(bytes, { lines: true, most: Infinity }) : null);

export function bytesView(bytes, most) {
  const text = bytes.length <= most ? shown(bytes, { lines: true, most }) : "";
  const nodes = isJson(text) && isPlain(bytes, true) ? jsonNodes(text) : [text || shown(bytes, { lines: true, most })];
  return html("pre", { class: bytes.length <= MOST_UNBROKEN_BYTES ? "data short" : "data" }, nodes);
}

export function stringBox(bytes) {
  const most = bytes.length > MOST_STRING_BYTES ? BEGINNING_BYTES : MOST_STRING_BYTES;
  return Object.assign(bytesView(bytes, most), { tabIndex: 0 });
}

function editor(title, input, text, read) {
  input.value = text;
  Object.assign(input, { spellcheck: false, autocapitalize: "off", autocomplete: "off" });
  return {
    label: html("label", {}, title, input),
    input,
    read: () => read(input.value),
    draft: () => input.value,
    restore: (typed) => (input.value = typed),
  };
}

function strictlyUnescaped(text) {
  if (!text.replace(/\\x[0-9a-fA-F]{2}|\\\\/g, "").includes("\\")) return unescaped(text);
  throw new Error("A backslash must begin a byte such as \\x0a. Write \\\\ for the backslash itself.");
}

// If the new value replaces JSON and is none, the user must save it twice.
function warningOfBrokenJson(replaced, read) {
  const decode = (bytes) => new TextDecoder().decode(bytes);
  const texts = replaced.map(decode);
  // A single number is seldom meant as JSON. But a merge must not join two numbers unasked.
  if (!texts.some(isJson) && (texts.length === 1 || texts.some(faultOfJson))) return read;
  let warnedOf = null;
  return () => {
    const bytes = read();
    const typed = decode(bytes);
    if (typed === warnedOf || (texts.every(isJson) ? isJson(typed) : !faultOfJson(typed))) return bytes;
    warnedOf = typed;
    throw new Error("This is no longer JSON. Correct it, or save again to store it as it is.");
  };
}

// A text editor with a button that makes it one of bytes.
function withBytes(title, plain) {
  const { input } = plain;
  let isBytes = false;
  const change = () => {
    isBytes = true;
    input.value = escaped(toBytes(input.value), true);
    plain.label.firstChild.replaceWith(title + BYTES_NOTE);
    offer.remove();
    input.focus();
  };
  const offer = button("Type bytes", change, "small");
  return {
    label: html("div", { class: "editor" }, plain.label, offer),
    input,
    read: () => (isBytes ? strictlyUnescaped(input.value) : plain.read()),
    draft: () => ({ wasBytes: isBytes, typed: input.value }),
    restore({ wasBytes, typed }) {
      if (wasBytes && !isBytes) change();
      input.value = isBytes && !wasBytes ? escaped(toBytes(typed), true) : typed;
    },
  };
}

const areaFor = (text) => html("textarea", { rows: Math.min(14, text.split("\n").length + 1 + (text.length >> 8)) });

// JSON that was stored without blanks is indented for the edit, and stored without blanks again.
export function bytesEditor(title, bytes = NO_BYTES, replaced = [bytes]) {
  const text = textOf(bytes) ?? "";
  const isCompact = isJson(text) && compact(text) === text;
  const first = isCompact ? indented(text) : text;
  const read = (typed) => toBytes(isCompact && isJson(typed) ? compact(typed) : typed);
  const made = withBytes(title, editor(isJson(text) ? `${title} (JSON)` : title, areaFor(first), first, read));
  if (textOf(bytes) === null) {
    made.restore({ wasBytes: true, typed: escaped(bytes, true) });
    made.input.rows = areaFor(made.input.value).rows;
  }
  return { ...made, read: warningOfBrokenJson(replaced, made.read) };
}

export const nameEditor = (title, name = NO_BYTES) =>
  editor(title + BYTES_NOTE, html("input", { required: "" }), escaped(name), strictlyUnescaped);

export const scoreEditor = (score = "") =>
  editor("Score", html("input"), score, (typed) => {
    if (/^[+-]?(inf|(\d+\.?\d*|\.\d+)(e[+-]?\d+)?)$/i.test(typed.trim())) return typed.trim();
    throw new Error("A score is a number, such as 1.5.");
  });

// It reads ms, or null for no expiry.
export const expiryEditor = (text) =>
  editor("Expires in (empty: never)", html("input", { placeholder: "1 day 12 hours" }), text, (typed) => {
    if (typed.trim() === "") return null;
    const ms = parseTimeSpan(typed.trim());
    if (ms >= 1000 && ms <= LONGEST_EXPIRY_MS) return ms;
    throw new Error("Write a time between a second and 1000 years, such as 90s, 15m or 1 day 12 hours.");
  });

// The node checks the range.
export const numberEditor = (title, text) =>
  editor(title, html("input", { required: "" }), text, (typed) => typed.trim());

export function documentEditor(json) {
  const text = indented(json);
  return editor("Value (JSON)", areaFor(text), text, (typed) => {
    const fault = faultOfJson(typed);
    if (fault) throw new Error(`This is not JSON: ${fault}.`);
    return compact(typed);
  });
}

// A choice, and below it the editors for the chosen option. It reads the option, and their values.
export function choiceEditor(title, options, editorsOf) {
  const below = html("div", { class: "editors" });
  const made = {};
  const chosen = () => (made[input.value] ??= editorsOf(input.value));
  const change = () => below.replaceChildren(...chosen().map(({ label }) => label));
  const input = html("select", { change }, options);
  change();
  return {
    label: html("div", { class: "editors" }, html("label", {}, title, input), below),
    input,
    read: () => [input.value, ...chosen().map((each) => each.read())],
    draft: () => [input.value, ...chosen().map((each) => each.draft())],
    restore([option, ...drafts]) {
      input.value = option;
      change();
      chosen().forEach((each, index) => each.restore(drafts[index]));
    },
  };
}
