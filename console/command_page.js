// The command line. Each line is a connection of its own, so this page keeps the state that a
// connection would: the database, and an open MULTI.
import { call, firstDatabase, ReplyError, ReplyMap, stream } from "./client.js";
import { warningOfFewerCopies } from "./leaving.js";
import { byId, escaped, html, joinBytes, shown, toBytes } from "./text.js";

const MOST_ENTRIES = 500;
const MOST_ELEMENTS = 2000;
const ESCAPES = { n: "\n", r: "\r", t: "\t", b: "\b", a: "\x07" };
const LISTENS = /^([PS]?SUBSCRIBE|MONITOR)$/;
// These would seem to work, and end with their line.
const NEEDS_CONNECTION = /^(WATCH|HELLO|DYN\.SCOPE|DYN\.QUORUM \S+|CLIENT (REPLY|TRACKING|SETNAME|NO-TOUCH|NO-EVICT))( |$)/;

const earlier = [];
let recalled = 0;
let db = 0;
let queued = null;
let running = null;
// The warning that the previous line has got in place of a reply.
let warned = "";

function inDoubleQuotes(text) {
  const escape = (code) => (code.length === 3 ? Uint8Array.of(parseInt(code.slice(1), 16)) : toBytes(ESCAPES[code] ?? code));
  return joinBytes(text.split(/\\(x[0-9a-fA-F]{2}|.)/u).map((piece, index) => (index % 2 ? escape(piece) : toBytes(piece))));
}

function splitLine(line) {
  const word = /\s*(?:"((?:\\.|[^"\\])*)"|'((?:\\'|[^'])*)'|([^\s"']\S*))(?=\s|$)/uy;
  const words = [];
  while (word.lastIndex < line.length) {
    const match = word.exec(line);
    if (!match) throw new Error("A quote is not closed, or no blank follows it.");
    const [, double, single, bare] = match;
    words.push(double !== undefined ? inDoubleQuotes(double) : toBytes(bare ?? single.replaceAll("\\'", "'")));
  }
  return words;
}

// As redis-cli prints it.
function linesOf(reply) {
  if (reply === null) return ["(nil)"];
  if (reply instanceof ReplyError) return [`(error) ${reply.message}`];
  if (reply instanceof Uint8Array) {
    const most = 100_000;
    return [`"${escaped(reply.subarray(0, most)).replaceAll('"', '\\"')}"${reply.length > most ? "…" : ""}`];
  }
  if (typeof reply === "string") return reply.split("\n");
  if (typeof reply !== "object") return [typeof reply === "boolean" ? `(${reply})` : `(integer) ${reply}`];
  const isMap = reply instanceof ReplyMap;
  const items = isMap ? reply.pairs : reply;
  if (items.length === 0) return [isMap ? "(empty map)" : "(empty array)"];
  const lines = items.slice(0, MOST_ELEMENTS).flatMap((item, index) => {
    const number = String(index + 1).padStart(String(items.length).length);
    const lead = isMap ? `${number}# ${linesOf(item[0]).join(" ")} => ` : `${number}) `;
    return linesOf(isMap ? item[1] : item).map((line, row) => (row === 0 ? lead : " ".repeat(lead.length)) + line);
  });
  return items.length > MOST_ELEMENTS ? [...lines, `… and ${items.length - MOST_ELEMENTS} more`] : lines;
}

function print(text, kind = "") {
  const transcript = byId("transcript");
  transcript.append(html("div", { class: kind }, text));
  if (transcript.childElementCount > MOST_ENTRIES) transcript.firstChild.remove();
  transcript.scrollTop = transcript.scrollHeight;
}

const printReply = (reply) => print(linesOf(reply).join("\n"), reply instanceof ReplyError ? "error" : "");

async function execute(words, name, signal) {
  const commands = [["MULTI"], ...queued, words];
  queued = null;
  if (name === "DISCARD") return print("OK");
  const replies = await call(commands, { db, signal });
  replies.slice(0, -1).filter((reply) => reply instanceof ReplyError).forEach(printReply);
  printReply(replies.at(-1));
}

async function run(words, signal) {
  const start = words.slice(0, 2).map((word) => shown(word).toUpperCase());
  const [name] = start;
  if (name === "AUTH") throw new Error("Use the button at the top to log in.");
  if (NEEDS_CONNECTION.test(start.join(" ")) || (queued && /^(SELECT|MULTI)$/.test(name))) {
    throw new Error("This needs a lasting connection. Use redis-cli.");
  }
  const warning = await warningOfFewerCopies(words, signal);
  const isConfirmed = warning === warned;
  warned = isConfirmed ? "" : warning;
  if (warned) return print(`Warning: ${warning} Nothing has changed. Add a node first, or send the command again.`, "busy");
  if (queued && (name === "EXEC" || name === "DISCARD")) return execute(words, name, signal);
  if (queued || (name === "MULTI" && words.length === 1)) {
    print(queued ? "QUEUED" : "OK");
    queued = queued ? [...queued, words] : [];
  } else if (LISTENS.test(name)) {
    for await (const reply of stream([words], { db, signal, listens: true })) {
      printReply(reply);
      if (reply instanceof ReplyError) return;
    }
  } else {
    const [reply] = await call([words], { db, signal });
    if (name === "SELECT" && reply === "OK") db = Number(start[1]);
    printReply(reply);
  }
}

const showPrompt = () => (byId("prompt-text").textContent = running ? "…" : `db${db}${queued ? "(TX)" : ""}>`);

async function submit(event) {
  event.preventDefault();
  const line = byId("line").value.trim();
  if (running || line === "") return;
  byId("line").value = "";
  const hasPassword = /^(AUTH|HELLO)\s/i.test(line);
  if (!hasPassword) recalled = earlier.push(line);
  print(`${byId("prompt-text").textContent} ${hasPassword ? line.split(/\s/)[0] : shown(line)}`, "asked");
  running = new AbortController();
  showPrompt();
  try {
    await run(splitLine(line), running.signal);
  } catch (problem) {
    print(problem.name === "AbortError" ? "Stopped waiting." : problem.message, "error");
  }
  running?.abort();
  running = null;
  showPrompt();
}

function onKey(event) {
  if (event.key === "Escape") running?.abort();
  const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
  if (!step) return;
  event.preventDefault();
  recalled = Math.max(0, Math.min(earlier.length, recalled + step));
  byId("line").value = earlier[recalled] ?? "";
}

firstDatabase.then((first) => ((db = first), showPrompt()));
byId("prompt").addEventListener("submit", submit);
byId("line").addEventListener("keydown", onKey);
