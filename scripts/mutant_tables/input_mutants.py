"""The mutants of reading ahead, for mutant_table.py."""

INPUT_MUTANTS: list[tuple[str, str, str, str, tuple[str, ...]]] = [
    ("an input buffer keeps its size under a lower allowance", "protocol/input_buffer.cc",
     "wanted < kMaxReadBytes &&", "false &&", ("unit_protocol",)),
    ("clients borrow input that is lent already", "server/connections/input_budget.cc",
     "total / budget_.borrowers_, unlent}", "total / budget_.borrowers_, unlent + total}",
     ("unit_server",)),
]
