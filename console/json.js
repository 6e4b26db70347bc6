// Lays JSON out. It changes only the blanks between tokens: parsing and printing would round large
// numbers, and drop repeated names.
import { html } from "./text.js";

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{[]\s*[}\]]|[{}[\],:]|[^\s"{}[\],:]+/g;
const MOST_DEPTH = 20;
const MOST_COLOURED = 50_000;

// The parser's complaint, or null.
export function faultOfJson(text) {
  try {
    JSON.parse(text);
    return null;
  } catch (problem) {
    return problem.message;
  }
}

// Only objects and arrays count.
export const isJson = (text) => /^\s*[{[]/.test(text) && !faultOfJson(text);

const tokensOf = (json) => json.match(TOKEN).map((token) => (/^[{[]/.test(token) ? token.replace(/\s/g, "") : token));
export const compact = (json) => tokensOf(json).join("");

export function indented(json) {
  let depth = 0;
  const newLine = (step) => `\n${"  ".repeat(Math.min(MOST_DEPTH, (depth += step)))}`;
  return tokensOf(json)
    .map((token) => {
      if (token === "{" || token === "[") return token + newLine(1);
      if (token === "}" || token === "]") return newLine(-1) + token;
      return token === "," ? token + newLine(0) : token === ":" ? ": " : token;
    })
    .join("");
}

// Returns the nodes that show the indented text, with its strings in colour.
export function jsonNodes(json) {
  const text = indented(json);
  if (text.length > MOST_COLOURED) return [text];
  const pieces = text.split(/("[^"\\]*(?:\\.[^"\\]*)*")/);
  const classOf = (index) => (pieces[index + 1].startsWith(":") ? "json-name" : "json-text");
  return pieces.map((piece, index) => (index % 2 ? html("span", { class: classOf(index) }, piece) : piece));
}
