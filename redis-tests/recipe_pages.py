"""Reads a recipe's page as its user does: the options of the nodes, and the client's code."""

import pathlib
import re

from cluster import ROOT, Node

RECIPES = ("cache", "queue", "store")
PASSWORD = "the-password-of-a-recipe"


def block_of(recipe: str, language: str) -> str:
    """The page's only fenced block in that language."""
    page = pathlib.Path(ROOT, f"docs/recipe-{recipe}.md").read_text(encoding="utf-8")
    block, = re.findall(rf"^```{language}\n(.*?)^```", page, re.M | re.S)
    return str(block)


def options_in(config: str) -> dict[str, str]:
    lines = (line.split(" ", 1) for line in config.splitlines() if line and line[0] != "#")
    return {name.replace("-", "_"): value for name, value in lines}


def options_of(recipe: str) -> dict[str, str]:
    return options_in(block_of(recipe, "conf"))


def client_of(recipe: str, language: str, nodes: list[Node]) -> str:
    """The page's code, with the addresses of these nodes and with the password."""
    code, found = re.subn(r'"node(\d)", (port: )?6379',
                          lambda at: f'"127.0.0.1", {at[2] or ""}{nodes[int(at[1]) - 1].port}',
                          block_of(recipe, language))
    assert found == 3, code
    return code.replace('"secret"', f'"{PASSWORD}"')


def interpolated(text: str, secret: str, recipe: str = "") -> str:
    """What Compose makes of a text of deploy/compose.yaml. It reads $$ as $, ${RECIPE:+LINE} as
    LINE if a recipe is chosen, and any other ${...} as a secret. No other $ may occur."""
    text = re.sub(r"\$\{RECIPE:\+(.*)\}",
                  lambda found: found[1].replace("$RECIPE", recipe) if recipe else "", text)
    return re.sub(r"\$(.)(?:(?<=\{).*\})?", lambda found: {"$": "$", "{": secret}[found[1]], text)
