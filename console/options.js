// Options that differ between members although they should be equal, in the words of `cartwheelctl status`.
const REDACTED = "(redacted)";

function groupInWords({ value, members }, index) {
  const secret = index === 0 ? "one value" : "another";
  // The advice takes a backtick for the start of a command.
  return `${value === REDACTED ? secret : value.replaceAll("`", "\\x60")} on ${members.join(", ")}`;
}

export const optionAdvice = (health) =>
  health["options-differ"].map(({ name, values }) => [
    `The option \`${name}\` differs: ${values.map(groupInWords).join("; ")}. ` +
      "Make it equal with `cartwheelctl config set`, or in the nodes' files with a restart.",
  ]);

export function optionVerdict(health) {
  const [first] = health["options-differ"];
  return first && [`The option ${first.name} differs between nodes`, "bad"];
}
