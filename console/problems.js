// Turns the node's error replies into plain sentences.
import { ReplyError } from "./client.js";
import { withNames } from "./members.js";

export const lacksRight = (problem) => problem instanceof ReplyError && problem.message.startsWith("NOPERM");

const SENTENCES = [
  [/^NOPERM .* run the '(.*)' command/, (name) => `This user may not run ${name.toUpperCase().replace("|", " ")}.`],
  [/^NOPERM .* key/, () => "This user may not do that with this key."],
  [/^NOPERM .* database/, () => "This user may not use this database."],
  [/ACL failure in script/, () => "This user may not make this change."],
  [/^WRONGTYPE/, () => "The key has changed its type."],
  [/^WRONGPASS/, () => "The node does not accept this user's password."],
  [/^NOQUORUM/, () => "Too few nodes have answered."],
];

export function sentenceOf(problem) {
  if (!(problem instanceof ReplyError)) return problem.message;
  const [pattern, say] = SENTENCES.find(([each]) => each.test(problem.message)) ?? [];
  if (say) return say(pattern.exec(problem.message)[1]);
  return `The node refuses: ${withNames(problem.message).replace(/^[A-Z]+ |\.$/g, "")}.`;
}

// Takes a node's replies for the page Top or Trouble. The first is that to SLOWLOG GET.
export function refusalsIn(replies) {
  const [slow] = replies;
  const refusals = replies.filter((reply) => reply instanceof ReplyError);
  const reasonOf = (reply) =>
    reply === slow && /^NOPERM .* database/.test(reply.message)
      ? "SLOWLOG GET needs the right to all databases."
      : sentenceOf(reply);
  const reasons = [...new Set(refusals.map(reasonOf))];
  return refusals.length === 1 && refusals[0] === slow ? ["Only the slow log is refused.", ...reasons] : reasons;
}
