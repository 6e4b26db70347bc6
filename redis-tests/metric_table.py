"""Makes the tables of docs/reference/metrics.md from a node's /metrics."""

import re

BEGIN = "<!-- The table of metrics, by `make compatibility` -->"
END = "<!-- end of the metrics -->"


def table(page: str) -> str:
    lines = []
    for topic, name, meaning, kind in re.findall(
            r"^# (?:([A-Z][a-z].*)|HELP (\S+) (.*)\n# TYPE \S+ (\w+))$", page, re.M):
        if topic:
            lines += ["", "## " + topic, "", "| in /metrics | field | type | meaning |",
                      "|---|---|---|---|"]
            continue
        meaning, _, field = re.sub(r" \((DYN\.STATUS|INFO) (\S+)\)$", r"\t\1 `\2`",
                                   meaning).partition("\t")
        lines.append(f"| `{name}` | {field} | {kind} | {meaning} |")
    return "\n".join(lines[1:])
