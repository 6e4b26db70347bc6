// Sends one change of a key. A change states what the page has shown, and the key's home compares
// and writes in one step. So a change never lands on another value. The console sends it once.
import { call, good, LoginError, ReplyError } from "./client.js";
import { typeName } from "./key_types.js";
import { sentenceOf } from "./problems.js";
import { areEqual, joinBytes, toBytes } from "./text.js";

// The node takes requests of 16 MiB.
const MOST_CHANGE_BYTES = 15 << 20;

// ARGV has commands. Each is its count of words, the reply that it must give or '', and its words.
const SCRIPT = `
local function flat(reply)
  if type(reply) == 'table' then
    if reply.ok then return flat(reply.ok) end
    local parts = {}
    for index, part in ipairs(reply) do parts[index] = flat(part) end
    return '(' .. table.concat(parts) .. ')'
  end
  if type(reply) == 'number' then reply = string.format('%.0f', reply) end
  return reply and #reply .. ':' .. reply or '-'
end
redis.setresp(2)
local at = 1
while ARGV[at] do
  local last = at + 1 + ARGV[at]
  local reply = redis.call(unpack(ARGV, at + 2, last))
  if ARGV[at + 1] ~= '' and flat(reply) ~= ARGV[at + 1] then return 0 end
  at = last + 1
end
return 1`;

// As the script's function of this name. It returns pieces.
function flat(reply) {
  if (Array.isArray(reply)) return ["(", ...reply.flatMap(flat), ")"];
  return reply === null ? ["-"] : [`${toBytes(reply).length}:`, reply];
}

export const weightOf = (reply) => flat(reply).reduce((sum, piece) => sum + toBytes(piece).length, 0);

// After this failure, the same change must not be sent again.
export class FinalError extends Error {}

// `checks` has pairs of a command and its reply in RESP2. The result is a command.
export function guarded({ key, type }, checks, ...writes) {
  const check = ([words, reply]) => [words.length, joinBytes(flat(reply).map(toBytes)), ...words];
  const steps = [
    ...[[["TYPE", key], type], ...checks].map(check),
    ...writes.map((words) => [words.length, "", ...words]),
  ];
  return ["EVAL", SCRIPT, 1, key, ...steps.flat()];
}

async function whatHasChanged({ key, db, type }) {
  const [now] = await call([["TYPE", key]], { db }).catch(() => []);
  if (now === "none") return "The key has expired, or was deleted.";
  return typeof now === "string" && now !== type
    ? `The key is now a ${typeName(now)}.`
    : "The key has changed since it was shown.";
}

const unchanged = (Kind, reason) => new Kind(`${reason} Nothing was changed.`);
const refuse = (problem) => Promise.reject(unchanged(Error, sentenceOf(problem)));

// A name that is taken needs its own sentence, so the console looks first. The change looks again.
export async function requireFreeName(key, db) {
  const [count] = await call([["EXISTS", key]], { db }).catch(refuse);
  if (count === 1) throw new Error("A key of this name exists already.");
}

// IFEQ and scripts see only the newest sibling, but their write replaces all. So an older sibling,
// which a repair has brought, needs its own check. A write with a context needs none.
async function checkBefore({ key, db, siblings }, [name]) {
  const [reply] = await call(siblings && !name.startsWith("DYN.") ? [["DYN.GET", key]] : [], { db }).catch(refuse);
  if (reply instanceof ReplyError && /^NOQUORUM/.test(reply.message)) return refuse(reply);
  const values = Array.isArray(reply) ? reply[1] : [];
  if (values.length > 1 && !values.every((value) => siblings.some((seen) => areEqual(seen, value))))
    throw unchanged(FinalError, "The key has got a sibling since it was shown.");
}

// The command answers 0 or null if its condition does not hold.
export async function change(opened, command) {
  const { db } = opened;
  if (weightOf(command) > MOST_CHANGE_BYTES)
    throw unchanged(Error, `The console sends changes of up to ${MOST_CHANGE_BYTES >> 20} MiB. Use redis-cli.`);
  // Up to here, a failure has certainly changed nothing.
  await checkBefore(opened, command);
  try {
    if (good((await call([command], { db }))[0])) return;
  } catch (problem) {
    const isRefusal =
      problem instanceof LoginError || (problem instanceof ReplyError && !/^NOQUORUM/.test(problem.message));
    const outcome =
      command[0] === "RENAMENX"
        ? "The key has the old name, the new one, or both: look at them."
        : "The change was made whole or not at all: look at the key.";
    if (!isRefusal) throw new FinalError(`${sentenceOf(problem)} ${outcome}`);
    if (!/^(WRONGTYPE|CONFLICT)/.test(problem.message)) return refuse(problem);
  }
  throw unchanged(FinalError, await whatHasChanged(opened));
}
