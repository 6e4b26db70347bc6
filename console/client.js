// Talks to the node. Each call posts RESP to `commands`, and is a connection of its own there. The
// password stays in this module's memory: there is no cookie, and no session.
import { joinBytes, shown, toBinary, toBytes } from "./text.js";

const MOST_REPLY_BYTES = 32 << 20;
const PATIENCE_MS = 15_000;

export class ReplyError extends Error {}
export class LoginError extends Error {}
export class TooLargeError extends Error {}
// The node does not answer the browser, or its proxy.
export class GoneError extends Error {}
const SILENT = "This node does not answer.";
// Bulk strings are Uint8Arrays, and simple ones are strings.
export class ReplyMap {
  constructor(pairs) {
    this.pairs = pairs;
  }
  get(name) {
    return this.pairs.find(([key]) => shown(key) === name)?.[1];
  }
}

let login = null;
export const setLogin = (user, password) => (login = user === null ? null : [user, password]);
export const isLoggedIn = () => login !== null;

// What HELLO tells the console (server/commands/console_greeting.h).
let greeting = null;
let openDatabase;
// It settles when the node first lets this page in.
export const firstDatabase = new Promise((resolve) => (openDatabase = resolve));
export const wasLetIn = () => greeting !== null;
export const otherConsoles = () => greeting?.others ?? [];

function noteGreeting({ database, others }) {
  // A node that is cut off, or that ends, sees no live member.
  greeting = { others: others.length > 0 ? others : otherConsoles() };
  openDatabase(database);
}

function encoded(words) {
  const bulks = words.map(toBytes).flatMap((bytes) => [toBytes(`$${bytes.length}\r\n`), bytes, toBytes("\r\n")]);
  return joinBytes([toBytes(`*${words.length}\r\n`), ...bulks]);
}

const INCOMPLETE = Symbol("incomplete");

function readReply(input) {
  const { bytes } = input;
  const end = bytes.indexOf(10, input.at);
  if (end < 0) throw INCOMPLETE;
  const kind = String.fromCharCode(bytes[input.at]);
  const line = shown(bytes.subarray(input.at + 1, end - 1));
  input.at = end + 1;
  const count = Number(line);
  const several = (each) => Array.from({ length: count }, each);
  if (kind === "_" || ("$*".includes(kind) && count < 0)) return null;
  if ("$=".includes(kind)) {
    if (input.at + count + 2 > bytes.length) throw INCOMPLETE;
    const data = bytes.subarray(input.at, input.at + count);
    input.at += count + 2;
    return kind === "$" ? data : shown(data.subarray(4).filter((byte) => byte !== 13), { lines: true, most: Infinity });
  }
  if ("*~>".includes(kind)) return several(() => readReply(input));
  if (kind === "%") return new ReplyMap(several(() => [readReply(input), readReply(input)]));
  if (kind === "-") return new ReplyError(line);
  if (kind === "#") return line === "t";
  if (":(".includes(kind)) return Number.isSafeInteger(count) ? count : BigInt(line);
  return line;
}

const isSilence = (problem) => problem instanceof TypeError || problem.name === "TimeoutError";

async function post(commands, signal, path = "commands", moreHeaders = {}) {
  const body = joinBytes(commands.map(encoded));
  const headers = { "Content-Type": "application/x-resp", ...moreHeaders };
  const response = await fetch(path, { method: "POST", headers, body, signal });
  if (response.ok) return response.body.getReader();
  const isOfNode = response.headers.get("Content-Type")?.startsWith("text/plain");
  if (isOfNode) throw new Error((await response.text()).trim());
  throw new (response.status >= 502 ? GoneError : Error)(`The proxy answers with status ${response.status}.`);
}

async function* repliesOf(reader, eagerly) {
  let chunks = [];
  let size = 0;
  for (let done = false; !done; ) {
    const chunk = await reader.read();
    done = chunk.done;
    if (!done) chunks.push(chunk.value);
    size += chunk.value?.length ?? 0;
    if (size > MOST_REPLY_BYTES) {
      reader.cancel();
      throw new TooLargeError(`The console reads replies of up to ${MOST_REPLY_BYTES >> 20} MiB. Use redis-cli.`);
    }
    if (!done && !eagerly) continue;
    const input = { bytes: joinBytes(chunks), at: 0 };
    let whole = 0;
    try {
      for (; whole < input.bytes.length; whole = input.at) yield readReply(input);
    } catch (problem) {
      if (problem !== INCOMPLETE) throw problem;
    }
    chunks = [input.bytes.subarray(whole)];
    size = chunks[0].length;
  }
}

// Yields the replies. With `listens`, the connection stays open for messages.
export async function* stream(commands, { db = 0, listens = false, signal } = {}) {
  // After a failed SELECT, the commands would run in database 0.
  const opening = [["HELLO", 3, ...(login ? ["AUTH", ...login] : [])], ...(db ? [["SELECT", db]] : [])];
  if (db && commands.length > 0) await call([], { db, signal });
  let skipped = 0;
  try {
    const reader = await post([...opening, ...commands, ...(listens ? [] : [["QUIT"]])], signal);
    for await (const reply of repliesOf(reader, listens)) {
      if (skipped++ >= opening.length) yield reply;
      else if (reply instanceof ReplyError) throw /^(NOAUTH|WRONGPASS)/.test(reply.message) ? new LoginError(reply.message) : reply;
      else if (reply instanceof ReplyMap && reply.get("console")) noteGreeting(plain(reply.get("console")));
    }
  } catch (problem) {
    if (problem instanceof LoginError) dispatchEvent(new CustomEvent("loginneeded", { detail: problem.message }));
    throw isSilence(problem) ? new GoneError(SILENT) : problem;
  }
}

// Returns a reply for each command. Some may be ReplyErrors.
export async function call(commands, options = {}) {
  const replies = [];
  const signal = options.signal ?? AbortSignal.timeout(PATIENCE_MS);
  for await (const reply of stream(commands, { ...options, signal })) replies.push(reply);
  if (replies.length < commands.length) throw new Error("The node has closed the connection.");
  return replies.slice(0, commands.length);
}

// Returns another member's replies to SLOWLOG GET and CLIENT LIST. This node fetches them.
export async function troubleOf(id, query = "") {
  const Login = (login ?? ["default", ""]).map((word) => btoa(toBinary(toBytes(word)))).join(":");
  const replies = [];
  try {
    const reader = await post([], AbortSignal.timeout(PATIENCE_MS), `trouble/${id}${query}`, { Login });
    for await (const reply of repliesOf(reader, false)) replies.push(reply);
  } catch (problem) {
    throw isSilence(problem) ? new Error(SILENT) : problem;
  }
  good(replies[0]);
  return replies.slice(1);
}

// The same, and the replies to INFO, HOTKEYS GET and HOTKEYS START.
export const loadOf = (id) => troubleOf(id, "?load");

// Throws an error reply.
export function good(reply) {
  if (reply instanceof ReplyError) throw reply;
  return reply;
}

// Makes objects of maps, and text of bytes.
export function plain(reply) {
  if (good(reply) instanceof ReplyMap) return Object.fromEntries(reply.pairs.map((pair) => pair.map(plain)));
  if (reply instanceof Uint8Array) return shown(reply);
  return Array.isArray(reply) ? reply.map(plain) : reply;
}
