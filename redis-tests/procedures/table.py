"""The table: a row is one procedure with one value of each setting."""

import dataclasses
import importlib
import random
import time
import traceback

from procedures.covering import cover
from procedures.procedure import PROCEDURES
from procedures.settings import SETTINGS
from procedures.trial import Trial

for family in ("restarts", "members", "backups", "damage", "access", "releases", "caches",
               "recipes"):
    importlib.import_module("procedures." + family)  # it enters its procedures


@dataclasses.dataclass
class Row:
    procedure: str
    settings: dict[str, str]

    def __str__(self) -> str:
        return self.procedure + ":" + ",".join(map("=".join, self.settings.items()))

    def is_possible(self) -> bool:
        return PROCEDURES[self.procedure].fits(self.settings) and all(
            SETTINGS[name][value].fits(self.settings) for name, value in self.settings.items())


def rows_of(procedure: str) -> list[Row]:
    """In these rows the procedure meets each possible pair of values."""
    chosen = cover(SETTINGS, lambda settings: Row(procedure, settings).is_possible(), procedure)
    return [Row(procedure, settings) for settings in chosen]


def sample(seed: int) -> list[Row]:
    """One row of each procedure."""
    return [random.Random(f"{seed} {name}").choice(rows_of(name)) for name in PROCEDURES]


def rows_named(name: str) -> list[Row]:
    """Takes a row's name, or a procedure's for all its rows. Raises ValueError for other names."""
    procedure, _, given = name.partition(":")
    if procedure not in PROCEDURES:
        raise ValueError(f"'{procedure}' is none of the procedures {', '.join(PROCEDURES)}")
    if not given:
        return rows_of(procedure)
    row = Row(procedure, {setting: next(iter(values)) for setting, values in SETTINGS.items()})
    for word in given.split(","):
        setting, _, value = word.partition("=")
        if value not in SETTINGS.get(setting, ()):
            raise ValueError(f"'{word}' is no setting with one of its values: see settings.py")
        row.settings[setting] = value
    if not row.is_possible():
        raise ValueError(f"the procedure does not apply to {row}")
    return [row]


@dataclasses.dataclass
class Outcome:
    row: Row
    seconds: float
    failure: str  # empty if the row holds


def play(row: Row) -> Outcome:
    began = time.monotonic()
    procedure = PROCEDURES[row.procedure]
    trial = Trial(row.settings, [SETTINGS[name][value] for name, value in row.settings.items()])
    failure = ""
    try:
        trial.begin(procedure.prepare)
        procedure.play(trial)
        trial.check()
        trial.stop_cleanly(*trial.nodes)
    except Exception:
        failure = traceback.format_exc()[:6000] + "\n" + trial.logs()
    finally:
        trial.stop()
    return Outcome(row, time.monotonic() - began, failure)
