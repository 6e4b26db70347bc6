// Turns bytes and numbers into text, and text into elements. Nothing in the console parses HTML, so
// whatever a user has stored stays text.

const encoder = new TextEncoder();
const strict = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
// Characters that hide, or that reorder their neighbours. The joiner of emoji may stay.
const UNSEEN = /(?!\u200d)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u;

export const byId = (id) => document.getElementById(id);
export const toBytes = (word) => (word instanceof Uint8Array ? word : encoder.encode(String(word)));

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

export function unescaped(text) {
  const pieces = text.split(/(\\x[0-9a-fA-F]{2}|\\\\)/);
  const byteOf = (escape) => (escape === "\\\\" ? 0x5c : parseInt(escape.slice(2), 16));
  return joinBytes(pieces.map((piece, index) => (index % 2 ? Uint8Array.of(byteOf(piece)) : toBytes(piece))));
}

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
export const counted = (count, noun) => `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
export const clock = (ms) => new Date(ms).toLocaleTimeString([], { hourCycle: "h23" });
export const moment = (ms) => `${new Date(ms).toLocaleDateString()} ${clock(ms)}`;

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

export const tableRow = (cells, tag = "td", attributes = {}) =>
  html("tr", {}, cells.map((cell) => html(tag, attributes, cell)));
