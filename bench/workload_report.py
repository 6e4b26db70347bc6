"""The figures of bench/run_workloads: their ratios, their means and their file."""

import itertools
import json
import statistics
from collections.abc import Mapping
from typing import NamedTuple

import servers
from workload_costs import LATER, Costs
from workloads import DEPTHS, SETUPS

Method = dict[str, object]  # the options that two runs must share to be compared
Ratios = dict[tuple[str, str, str], float]  # by set-up, mode and workload


class Row(NamedTuple):
    """One workload on one set-up. Each side has the costs of each of its processes."""
    setup: str
    workload: str
    theirs_us: list[Costs]
    cartwheel_us: list[Costs]


class Run(NamedTuple):
    method: Method
    rows: list[Row]

    def save(self, path: str) -> None:
        with open(path, "w", encoding="utf-8") as file:
            json.dump({"method": self.method, "rows": [row._asdict() for row in self.rows]}, file,
                      indent=1)


def load_run(path: str) -> Run:
    with open(path, encoding="utf-8") as file:
        try:
            saved = json.load(file)
            return Run(dict(saved["method"]), [Row(**row) for row in saved["rows"]])
        except (ValueError, TypeError, KeyError):
            raise servers.Failure(f"{path} is no file of --json") from None


def require_same_method(new: Mapping[str, object], old: Mapping[str, object]) -> None:
    for name, value in new.items():
        if value != old.get(name):
            raise servers.Failure(f"the runs differ in {name}: {value} against {old.get(name)}")


def counted(processes: list[Costs], busiest: bool) -> Costs:
    if busiest:
        return max(processes, key=lambda costs: sum(costs.values()))
    return {mode: sum(costs[mode] for costs in processes) for mode in processes[0]}


def ratios_of(theirs: Costs, ours: Costs) -> dict[str, float]:
    return {mode: (theirs[mode] + theirs[LATER]) / (ours[mode] + ours[LATER])
            for mode in ours if mode != LATER}


def line_of(row: Row, busiest: bool) -> str:
    theirs, ours = counted(row.theirs_us, busiest), counted(row.cartwheel_us, busiest)
    cells = [f"{mode}: {ratio:.2f} ({theirs[mode]:5.1f} /{ours[mode]:6.1f} = "
             f"{theirs[mode] / ours[mode]:.2f})" for mode, ratio in ratios_of(theirs, ours).items()]
    return "   ".join([f"{row.setup:10} {row.workload:11} later {theirs[LATER]:3.1f} /"
                       f"{ours[LATER]:5.1f}", *cells])


def all_ratios(rows: list[Row], busiest: bool) -> Ratios:
    return {(row.setup, mode, row.workload): ratio for row in rows
            for mode, ratio in ratios_of(counted(row.theirs_us, busiest),
                                         counted(row.cartwheel_us, busiest)).items()}


def gains_of(new: Ratios, old: Ratios) -> Ratios:
    return {cell: new[cell] / old[cell] for cell in new if cell in old}


def lines_of_cells(ratios: Ratios) -> list[str]:
    lines: dict[tuple[str, str], str] = {}
    for (setup, mode, workload), ratio in ratios.items():
        start = lines.get((setup, workload), f"{setup:10} {workload:11}")
        lines[setup, workload] = f"{start}   {mode}: {ratio:.2f}"
    return list(lines.values())


def lines_of_means(ratios: Ratios) -> list[str]:
    lines = []
    for setup, depth in itertools.product(SETUPS, reversed(DEPTHS)):
        own = {cell[2]: ratio for cell, ratio in ratios.items() if cell[:2] == (setup, depth)}
        if len(own) > 1:
            mean, worst = statistics.geometric_mean(own.values()), min(own, key=own.__getitem__)
            lines.append(f"{setup:10} depth {depth:2}: geometric mean of {len(own):2} loads "
                         f"{mean:.2f}, worst {own[worst]:.2f} ({worst})")
    return lines
