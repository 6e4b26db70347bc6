// Turns bytes and numbers into text, and text into elements. Nothing in the console parses HTML, so
// whatever a user has stored stays text.

const encoder = new TextEncoder();
const strict = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
// Characters that hide, or that reorder their neighbours. The joiner of emoji may stay.
const UNSEEN = /(?!\u200d)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u;

export const byId = (id) => document.getElementById(id);
export const toBytes = (word) => (word instanceof Uint8Array ? word : encoder.encode(String(word)));

export const areEqual = (a, b) => a.length === b.length && a.every((byte, index) => byte === b[index]);

export function joinBytes(parts) {
  const all = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  parts.reduce((at, part) => (all.set(part, at), at + part.length), 0);
  return all;
}

function decoded(bytes) {
  try {
    return strict.decode(bytes);
  } catch {
    return null;
  }
}

// Whether the bytes can be shown as they are. With `lines`, they may have line ends and tabs.
export function isPlain(bytes, lines) {
  const text = decoded(bytes);
  return text !== null && !UNSEEN.test(lines ? text.replace(/[\n\t]/g, "") : text);
}

// Writes \xNN for each byte that is no visible character, and doubles backslashes.
export function escaped(bytes, lines) {
  let text = "";
  for (let at = 0; at < bytes.length; ) {
    const first = bytes[at];
    const character = bytes.subarray(at, at + (first < 0xc0 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4));
    const isSeen = first < 0x7f && first >= 0x20 ? true : isPlain(character, lines);
    text += !isSeen ? `\\x${first.toString(16).padStart(2, "0")}` : first === 0x5c ? "\\\\" : strict.decode(character);
    at += isSeen ? character.length : 1;
  }
  return text;
}

// Compact JSON has unseen characters only in its strings, where \uNNNN means the same.
export function visibleJson(bytes) {
  const escape = (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return strict.decode(bytes).replace(new RegExp(UNSEEN, "gu"), (character) => character.split("").map(escape).join(""));
}

export function unescaped(text) {
  const pieces = text.split(/(\\x[0-9a-fA-F]{2}|\\\\)/);
  const byteOf = (escape) => (escape === "\\\\" ? 0x5c : parseInt(escape.slice(2), 16));
  return joinBytes(pieces.map((piece, index) => (index % 2 ? Uint8Array.of(byteOf(piece)) : toBytes(piece))));
}

// One character for each byte: such a string can be sliced, and be a key of a Map.
export const toBinary = (bytes) => bytes.reduce((text, byte) => text + String.fromCharCode(byte), "");
export const fromBinary = (text) => Uint8Array.from(text, (character) => character.charCodeAt(0));

// For the page. Long data is cut.
export function shown(word, { lines = false, most = 20_000 } = {}) {
  const bytes = toBytes(word);
  let end = Math.min(most, bytes.length);
  for (let step = 0; step < 3 && (bytes[end] & 0xc0) === 0x80; step++) end--;
  const part = bytes.subarray(0, end);
  const text = isPlain(part, lines) ? strict.decode(part) : escaped(part, lines);
  return end < bytes.length ? `${text}… (${size(bytes.length)})` : text;
}

function scaled(value, units) {
  let unit = 0;
  for (; value >= 999.5 && unit < units.length - 1; unit++) value /= 1000;
  return `${Number(value.toPrecision(3))}${units[unit]}`;
}

export const size = (bytes) => scaled(bytes, [" B", " kB", " MB", " GB", " TB", " PB"]);
export const amount = (count) => scaled(count, ["", " k", " M", " G"]);
export const duration = (us) => scaled(us, [" µs", " ms", " s"]);
export const counted = (count, noun, many = `${noun}s`) => `${count.toLocaleString("en")} ${count === 1 ? noun : many}`;
export const clock = (ms) => new Date(ms).toLocaleTimeString([], { hourCycle: "h23" });
export const moment = (ms) => `${new Date(ms).toLocaleDateString()} ${clock(ms)}`;

const SPANS = [["year", 31_536_000], ["day", 86_400], ["hour", 3600], ["minute", 60], ["second", 1]];

// Such as "1 day 43 minutes", or "1d 43m" if `brief`. It has the two largest units that occur.
export function timeSpan(ms, brief = false) {
  let left = Math.ceil(Number(ms) / 1000);
  const parts = SPANS.flatMap(([unit, seconds]) => {
    const count = Math.floor(left / seconds);
    left %= seconds;
    return count === 0 ? [] : [brief ? count + unit[0] : counted(count, unit)];
  });
  return parts.slice(0, 2).join(" ") || (brief ? "0s" : "0 seconds");
}

// Takes a reply of PTTL for a key that exists.
export const expiryInWords = (ttl) => (ttl < 0 ? "never expires" : `expires in ${timeSpan(ttl)}`);

// Reads such as "90", "15m" or "1 day 12 hours". Returns ms, or NaN.
export function parseTimeSpan(text) {
  if (!/^(\s*\d+(\.\d+)?\s*[a-z]+)+$/i.test(text)) return /^\d+$/.test(text) ? 1000 * Number(text) : NaN;
  const secondsOf = (word) => SPANS.find(([unit]) => `${unit}s`.startsWith(word.toLowerCase()))?.[1];
  const parts = [...text.matchAll(/([\d.]+)\s*([a-z]+)/gi)];
  return Math.round(parts.reduce((ms, [, count, word]) => ms + 1000 * count * secondsOf(word), 0));
}

function filled(node, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") node.addEventListener(name, value);
    else node.setAttribute(name, value);
  }
  node.append(...children.flat().filter((child) => child !== null));
  return node;
}

// A function among the attributes listens to the event of that name. Strings become text.
export const html = (tag, attributes = {}, ...children) => filled(document.createElement(tag), attributes, children);
export const svg = (tag, attributes = {}, ...children) =>
  filled(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

export const button = (label, click, kind = "quiet") => html("button", { type: "button", class: kind, click }, label);

// On a phone, each row becomes a block in which each cell has its title.
export function dataTable(titles, rows) {
  const cells = (row) => row.map((cell, index) => html("td", { "data-title": titles[index] }, cell));
  return html("table", { class: "stacks" }, tableRow(titles, "th", { scope: "col" }), rows.map((row) => html("tr", {}, cells(row))));
}

export const tableRow = (cells, tag = "td", attributes = {}) =>
  html("tr", {}, cells.map((cell) => html(tag, attributes, cell)));
