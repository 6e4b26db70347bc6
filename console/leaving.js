// The warning before DYN.LEAVE or DYN.REMOVE leaves a site with fewer nodes than copies.
// ctl/members/copies_warning.cc has the same rule.
import { call, plain, ReplyError } from "./client.js";
import { counted, shown } from "./text.js";

// Returns "" if the command needs no warning, or if the user may not see the ring.
export async function warningOfFewerCopies(words, signal) {
  const [command, ...ids] = words.map((word) => shown(word).toLowerCase());
  if (command !== "dyn.leave" && command !== "dyn.remove") return "";
  const replies = await call([["DYN.HEALTH"], ["DYN.NODES"]], { signal });
  if (replies.some((reply) => reply instanceof ReplyError)) return "";
  const [health, nodes] = replies.map(plain);
  const leavers = command === "dyn.leave" ? [health.id] : ids;
  const warningOf = ({ name, copies }) => {
    const site = nodes.filter((node) => node.site === name);
    const left = site.filter(({ id, status }) => status !== "leaving" && !leavers.includes(id)).length;
    if (left === 0 || left >= copies || !site.some(({ id }) => leavers.includes(id))) return [];
    return (
      `${health.sites.length > 1 ? `Site ${name}` : "The ring"} would have only ${counted(left, "node")}, ` +
      `so each key would have ${counted(left, "copy", "copies")} instead of ${copies}, ` +
      "and one more failure may stop commands."
    );
  };
  return health.sites.flatMap(warningOf).join(" ");
}
