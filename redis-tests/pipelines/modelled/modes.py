"""The rings on which the load runs."""

import dataclasses

# With little memory, checkpoints come often.
ON_DISK = {"maxmemory": "24mb"}
STANDALONE = {**ON_DISK, "redis_mode": "standalone"}


@dataclasses.dataclass(frozen=True)
class Mode:
    options: dict
    nodes: int = 3
    evicts: bool = False  # a key may be missing at any time, but is never old or partial

    def is_strict(self, db):
        return "strict" in self.options and db < 2


MODES = {
    "default": Mode(ON_DISK),
    "standalone": Mode(STANDALONE),
    "strict": Mode({**STANDALONE, "strict": "0-1"}),
    "cache": Mode({"engine": "memory", "maxmemory": "256mb", "maxmemory_policy": "allkeys-lru"},
                  evicts=True),
    "lone": Mode(ON_DISK, nodes=1),
    "slow-repair": Mode({**ON_DISK, "repair_rate": "4kb"}),
    "four-nodes": Mode({**ON_DISK, "repair_rate": "4kb"}, nodes=4),
}
