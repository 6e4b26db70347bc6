"""Puts many mutants into one text, so that one build serves them all.

The body of a function becomes a choice between its mutated copies and the original. The variable
CARTWHEEL_MUTANT of the environment names the copy that runs."""

import collections
import os
import re

HEADER_NAME = "mutant_switch.h"
HEADER = """#pragma once
#include <cstdlib>
inline int ChosenMutant() {
  static const int chosen = std::atoi(std::getenv("CARTWHEEL_MUTANT"));
  return chosen;
}
"""
# Comments and literals are tokens, so that their braces do not count.
TOKEN = re.compile(r"""//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\])*"|(?<!\w)'(?:\\.|[^'\\])+'|[{}]""", re.S)
FUNCTION_HEAD_END = re.compile(r"\)( const)?( override)? $")


def function_bodies(source: str) -> list[range]:
    """The outermost ones, with their braces."""
    bodies, depth, start = [], 0, 0
    for token in TOKEN.finditer(source):
        at = token.start()
        if token[0] == "{" and depth > 0:
            depth += 1
        elif token[0] == "{" and FUNCTION_HEAD_END.search(source, max(at - 20, 0), at):
            depth, start = 1, at
        elif token[0] == "}" and depth > 0:
            depth -= 1
            if depth == 0:
                bodies.append(range(start, at + 1))
    return bodies


def mutated_body(source: str, text: str, becomes: str) -> tuple[range, str]:
    """Raises ValueError unless the mutant changes only the body of one function."""
    if source.count(text) != 1:
        raise ValueError(f"its text stands {source.count(text)} times")
    mutated = source.replace(text, becomes)
    first = len(os.path.commonprefix([source, mutated]))
    for body in function_bodies(source):
        rest = source[body.stop - 1:]
        if first in body[1:] and mutated.endswith(rest):
            return body, mutated[body.start:len(mutated) - len(rest) + 1]
    raise ValueError("it changes more than the body of one function")


def with_switches(source: str, mutants: dict[int, tuple[str, str]]) -> str:
    """`mutants` has the text and its replacement for each number."""
    choices: dict[range, str] = collections.defaultdict(str)
    for number, (text, becomes) in mutants.items():
        body, copy = mutated_body(source, text, becomes)
        choices[body] += f"if (ChosenMutant() == {number}) {copy} else "
    for body in sorted(choices, key=lambda body: -body.start):
        original = source[body.start:body.stop]
        source = f"{source[:body.start]}{{ {choices[body]}{original} }}{source[body.stop:]}"
    return f'#include "{HEADER_NAME}"\n{source}'
