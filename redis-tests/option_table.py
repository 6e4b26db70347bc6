"""Makes the table of docs/reference/options.md from `cartwheel --help`."""

import re
from collections.abc import Callable

BEGIN = "<!-- The table of options, by `make compatibility` -->"
END = "<!-- end of the options -->"


def table(usage: str, is_fixed: Callable[[str], bool]) -> str:
    """`is_fixed` says whether CONFIG SET refuses to change an option."""
    lines = ["| option | default | CONFIG SET | meaning |", "|---|---|---|---|"]
    for name, meaning, default in re.findall(r"^  --(\S+) +(.*) \(default: (.*)\)$", usage, re.M):
        cells = (f"`{name}`", default, "no" if is_fixed(name) else "yes", meaning)
        lines.append("| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |")
    return "\n".join(lines)
