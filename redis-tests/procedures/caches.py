"""Procedures on a ring that may evict keys, and has room for all: docs/cache.md."""

from cluster import PATIENT_SECONDS
from procedures.backups import start_a_new_ring_from_a_backup
from procedures.members import add_by_join, retire
from procedures.procedure import procedure
from procedures.trial import Trial


def let_evict(trial: Trial) -> None:
    trial.give_options(maxmemory="200mb", maxmemory_policy="allkeys-lru")


@procedure(let_evict, engine="memory", nodes="3 4")
def restart_a_cache(trial: Trial) -> None:
    trial.restart_each()
    trial.ctl("wait", "--timeout", PATIENT_SECONDS)


@procedure(let_evict, engine="memory")
def grow_and_shrink_a_cache(trial: Trial) -> None:
    add_by_join(trial)
    trial.wait_ready()
    retire(trial)


@procedure(let_evict, engine="memory")
def start_a_cache_from_a_backup(trial: Trial) -> None:
    start_a_new_ring_from_a_backup(trial)
