// The databases that DYN.HEALTH names as not serving: their advice and their verdict.
export const outagesOf = (health) => health["not-serving"];

const sentence = (rows) =>
  rows.length === 1
    ? `Database ${rows[0].db} does not serve`
    : `Databases ${rows.map((row) => row.db).join(", ")} do not serve`;

// Only the clients of these members meet an outage.
const othersWithOutage = (members, health) =>
  outagesOf(health).length > 0 ? [] : members.filter((member) => member.alive && member.vitals["has-outage"]);

// Returns a text and a tone, or nothing if all is well.
export function outageVerdict(members, health) {
  if (outagesOf(health).length > 0) return [sentence(outagesOf(health)), "bad"];
  const [other] = othersWithOutage(members, health);
  return other && [`A database does not serve the clients of ${other.name}`, "bad"];
}

export function outageAdvice(members, health) {
  const rows = outagesOf(health);
  const reasons = [...new Set(rows.map((row) => row.reason))];
  return [
    ...reasons.map((reason) => `${sentence(rows.filter((row) => row.reason === reason))}: ${reason}.`),
    ...othersWithOutage(members, health).map(
      ({ name }) => `A database does not serve the clients of ${name}: run \`cartwheelctl status\` there.`,
    ),
  ].map((text) => [text, "bad"]);
}
